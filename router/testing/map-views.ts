/** A map and a flow with something of everything, for operations.ts. */
import type { FlowView, MapView } from "../../api/mesh-map.ts";

export const mapped: MapView = {
  self: "n",
  time: 1,
  hosts: [
    {
      name: "n",
      nickname: "h1",
      state: "self",
      underlay: null,
      describedMs: 0,
      version: "1",
      connections: [],
      containers: [{ id: "c", name: null, addresses: ["10.32.0.1"], names: ["c.weave.local"] }],
      paths: [
        {
          to: "n2",
          path: "sleeve",
          via: null,
          why: "it answers",
          rttMicros: 1,
          loss: null,
          bytesInPerSecond: null,
          bytesOutPerSecond: 1,
          encrypted: true,
        },
      ],
      more: { containers: 0, paths: 0 },
      warnings: [],
      events: [{ time: 1, level: "info", name: "connection-up", facts: { peer: "n2" } }],
    },
  ],
  ring: {
    range: "10.32.0.0/12",
    parts: [{ first: "10.32.0.0", last: "10.47.255.255", owner: "n", free: 9, disputed: false }],
  },
};

export const flow: FlowView = {
  from: { address: "10.32.0.1", name: "web.weave.local", host: "n" },
  to: { address: "192.0.2.1", name: null, host: null },
  protocol: "tcp",
  port: 80,
  bytesOut: 1,
  bytesIn: 2,
  packetsOut: 1,
  packetsIn: 1,
  firstMs: 2_000,
  lastMs: 1_000,
  verdict: "unjudged",
};
