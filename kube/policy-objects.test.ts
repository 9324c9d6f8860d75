/** The fields of the API server's objects that are sent to the router. */
import { describe, expect, it } from "vitest";
import type { KubePod } from "./objects.ts";
import { keepPod } from "./policy-objects.ts";

const metadata = { namespace: "shop", name: "web-1", uid: "u1", resourceVersion: "7", labels: { app: "web" } };

function pod(spec: Partial<KubePod["spec"]> = {}, status: KubePod["status"] = {}): KubePod {
  return { metadata, spec: { containers: [{}], ...spec }, status };
}

describe("a pod", () => {
  it("is its names, labels, addresses of both families and named ports, and nothing else", () => {
    const ports = [
      { name: "http", containerPort: 8080, protocol: "TCP" },
      { containerPort: 9090 },
      { name: "dns", containerPort: 53, protocol: "UDP" },
    ] as const;
    const status = { phase: "Running", podIP: "10.32.0.1", podIPs: [{ ip: "10.32.0.1" }, { ip: "fd00::1" }] };
    expect(
      keepPod(pod({ containers: [{ ports }, { ports: [{ name: "admin", containerPort: 81 }] }] }, status)),
    ).toEqual({
      name: "shop/web-1",
      object: {
        namespace: "shop",
        name: "web-1",
        uid: "u1",
        labels: { app: "web" },
        addresses: ["10.32.0.1", "fd00::1"],
        ports: [
          { name: "http", protocol: "TCP", port: 8080 },
          { name: "dns", protocol: "UDP", port: 53 },
          { name: "admin", protocol: "TCP", port: 81 },
        ],
      },
    });
  });

  it("has the ports of sidecars, but not of containers that end before it starts", () => {
    const initContainers = [
      { ports: [{ name: "setup", containerPort: 1 }] },
      { restartPolicy: "Always", ports: [{ name: "proxy", containerPort: 2 }] },
    ];
    expect(keepPod(pod({ initContainers })).object?.ports).toEqual([{ name: "proxy", protocol: "TCP", port: 2 }]);
  });

  it("has no address before kubelet says one, and one from servers that know no second", () => {
    expect(keepPod({ metadata, spec: { containers: [] } }).object?.addresses).toEqual([]);
    expect(keepPod(pod({}, { podIP: "10.32.0.1" })).object?.addresses).toEqual(["10.32.0.1"]);
  });
});
