/** The facts that each end of a connection learns before the other one is a member, and which addresses get a handshake slot. */
import { describe, expect, it } from "vitest";
import { utf8Encode } from "../../base/bytes.ts";
import { keyBytes, type PeerKey } from "../../base/host-id.ts";
import type { RefusalCode } from "../../crypto/refusal.ts";
import { standInCrypto } from "../../crypto/testing/stand-in.ts";
import type { MeshMembers, MeshOutput } from "../mesh-types.ts";
import { type HostOptions, type ToyHost, ToyWorld } from "../testing/toy-world.ts";
import { type Control, decodeControl, encodeControl } from "../wire.ts";
import { frame } from "./framing.ts";
import { defaultHandshakeLimits } from "./handshake-limit.ts";
import { type HandshakeRole, secretProofOf } from "./secret-proof.ts";

const secret = new Uint8Array(32).fill(1);
const proofOfRefusal = utf8Encode("signed by an admin");

/** A host that knows no members. `verdict`: on a peer with credentials. `byKey`: on one without. */
function launch(
  world: ToyWorld,
  last: number,
  verdict: RefusalCode | undefined,
  more: Partial<HostOptions> & { byKey?: RefusalCode } = {},
) {
  const known = new Set<PeerKey>();
  const outputs: MeshOutput[] = [];
  const members: MeshMembers = {
    mayConnect: (peer) => known.has(peer),
    credentials: () => utf8Encode(`credentials of h${last}`),
    whyRefuse(peer, { length }) {
      if (known.has(peer)) return undefined;
      return length > 0 ? verdict : (more.byKey ?? "not-a-member");
    },
    expiryText: () => undefined,
    refusalProof: () => proofOfRefusal,
  };
  const onOutput = (output: MeshOutput) => void outputs.push(output);
  const host = world.launch({
    host: `10.0.0.${last}`,
    name: `h${last}`,
    secrets: [secret],
    members,
    onOutput,
    ...more,
  });
  const found = (fill: number) => host.step({ kind: "mesh-id", meshId: new Uint8Array(16).fill(fill) });
  const admit = (peer: { readonly host: ToyHost }) => {
    known.add(peer.host.key);
    host.step({ kind: "members-changed" });
  };
  const shown = () => outputs.flatMap((output) => (output.kind === "credentials" ? [output.credentials] : []));
  return { host, found, admit, shown, sent: () => controlsIn(outputs) };
}

function controlsIn(outputs: readonly MeshOutput[]): readonly Control[] {
  return outputs.flatMap((output) => {
    const decoded = output.kind === "write" ? decodeControl(output.bytes.subarray(4)) : undefined;
    return decoded?.ok ? [decoded.value] : [];
  });
}

const targets = ["10.0.0.1"];

describe("a listener", () => {
  it.each(["not-a-member", "invitation-expired", "removed", "admission-pending"] as const)(
    "sends a host that is %s only its proof and the reason",
    (code) => {
      const world = new ToyWorld(1);
      const listener = launch(world, 1, code);
      listener.found(1);
      const dialer = launch(world, 2, undefined, { targets });
      world.run(1_200);
      expect(listener.sent().slice(0, 2)).toEqual([
        expect.objectContaining({ kind: "proof" }),
        { kind: "close", code, message: expect.any(String), record: proofOfRefusal, alternatives: [] },
      ]);
      expect(dialer.shown()[0]).toEqual(proofOfRefusal);
      expect(dialer.host.mesh.targets().get("10.0.0.1")).toBe(listener.host.key);
    },
  );

  it("sends a host without the secret only the reason, and gets no hello from it", () => {
    const world = new ToyWorld(1);
    const listener = launch(world, 1, undefined);
    const dialer = launch(world, 2, undefined, { targets, secrets: [new Uint8Array(32)] });
    listener.admit(dialer);
    dialer.admit(listener);
    world.run(500);
    expect(listener.sent()).toMatchObject([{ kind: "close", code: "wrong-password" }]);
    expect(dialer.sent()).toMatchObject([{ kind: "proof" }]);
  });

  it.each(["admission-pending", undefined] as const)(
    "with the verdict %s makes a host a neighbour once it is a member, on its first connection",
    (verdict) => {
      const world = new ToyWorld(1);
      const [listener, dialer] = [launch(world, 1, verdict), launch(world, 2, verdict, { targets })];
      world.run(300);
      expect([listener.shown(), listener.host.connected.size]).toEqual([[utf8Encode("credentials of h2")], 0]);
      listener.admit(dialer);
      world.run(300);
      expect([dialer.shown(), dialer.host.connected.size]).toEqual([[utf8Encode("credentials of h1")], 0]);
      dialer.admit(listener);
      world.run(10);
      expect([listener, dialer].map(({ host }) => host.connected.size)).toEqual([1, 1]);
      expect(dialer.sent().filter(({ kind }) => kind === "proof")).toHaveLength(1);
    },
  );

  it("does not send the record with which it leaves to a host that waits", () => {
    const world = new ToyWorld(1);
    const listener = launch(world, 1, "admission-pending");
    launch(world, 2, undefined, { targets });
    world.run(300);
    listener.host.step({ kind: "stop", leave: true });
    expect(listener.sent().at(-1)).toMatchObject({ code: "stopping", record: new Uint8Array(0) });
  });
});

describe("a dialer", () => {
  it("sends an ejected host no hello", () => {
    const world = new ToyWorld(1);
    launch(world, 1, undefined);
    const [unknowing, knowing] = [
      launch(world, 2, "not-a-member", { targets }),
      launch(world, 3, "removed", { targets, byKey: "removed" }),
    ];
    for (const one of [unknowing, knowing]) one.found(1);
    world.run(300);
    expect(unknowing.sent()).toMatchObject([{ kind: "proof" }, { kind: "hello" }, { code: "not-a-member" }]);
    expect(knowing.sent()).toMatchObject([{ kind: "proof" }, { code: "removed", record: proofOfRefusal }]);
  });

  /** The reason that the dialer shows after a listener sent these messages. */
  function reasonAfter(
    messages: (proofOf: (role: HandshakeRole, exporter?: Uint8Array) => Control) => readonly Control[],
  ) {
    const world = new ToyWorld(1);
    const other = world.launch({ host: "10.0.0.9" });
    const { mesh } = launch(world, 2, undefined, { targets }).host;
    const [connection, endpoint, ours] = [1, { host: "10.0.0.1", port: 6783 }, new Uint8Array(32).fill(5)];
    mesh.step(world.now, { kind: "dialed", connection, remote: endpoint, local: endpoint });
    mesh.step(world.now, { kind: "secured", connection, channel: { publicKey: keyBytes(other.key), exporter: ours } });
    const proofOf = (role: HandshakeRole, exporter: Uint8Array = ours): Control => {
      const secrets = [secretProofOf(standInCrypto, secret, exporter, role)];
      return { kind: "proof", versionMin: 1, versionMax: 1, secrets, helloFollows: false };
    };
    const bytes = frame(...messages(proofOf).flatMap((one) => (one.kind === "unknown" ? [] : [encodeControl(one)])));
    mesh.step(world.now, { kind: "bytes", connection, bytes });
    return mesh.status().connections[0]?.reason?.code;
  }

  const close = (code: string): Control => ({
    kind: "close",
    code,
    message: "",
    record: new Uint8Array(),
    alternatives: [],
  });

  it("accepts neither its own proof nor that of another connection, and no message out of order", () => {
    expect(reasonAfter((proofOf) => [proofOf("listener")])).toBeUndefined();
    expect(reasonAfter((proofOf) => [proofOf("dialer")])).toBe("wrong-password");
    expect(reasonAfter((proofOf) => [proofOf("listener", new Uint8Array(32))])).toBe("wrong-password");
    expect(reasonAfter(() => [{ kind: "accept" }])).toBe("malformed");
    expect(reasonAfter((proofOf) => [proofOf("listener"), { kind: "accept" }])).toBe("malformed");
    const newer: Control = { kind: "proof", versionMin: 2, versionMax: 3, secrets: [], helloFollows: false };
    expect(reasonAfter(() => [newer])).toBe("no-common-version");
  });

  it("believes no other host that the address leads back to itself, and no stranger that it is ejected", () => {
    for (const code of ["self", "removed", "connection-limit"])
      expect(reasonAfter(() => [close(code)])).toBe("malformed");
    expect(reasonAfter((proofOf) => [proofOf("listener"), close("self")])).toBe("malformed");
    expect(reasonAfter((proofOf) => [proofOf("listener"), close("removed")])).toBe("removed");
  });
});

describe("two meshes with one secret", () => {
  it.each([undefined, "not-a-member"] as const)("keep their credentials apart; with the verdict %s", (verdict) => {
    const world = new ToyWorld(1);
    const ends = [launch(world, 1, verdict), launch(world, 2, verdict, { targets })];
    for (const [index, one] of ends.entries()) one.found(index + 1);
    world.run(300);
    for (const { host, shown } of ends) {
      expect(shown()).toEqual([]);
      expect(host.mesh.status().connections).toMatchObject([{ reason: { code: "other-mesh" } }]);
    }
  });
});

describe("handshake slots", () => {
  /** Opens more silent connections than there are slots, from many addresses. */
  function flood({ mesh, world, host }: ToyHost): void {
    for (let i = 0; i < 2 * defaultHandshakeLimits.halfOpenMax; i++) {
      const remote = { host: `192.0.2.${i % 100}`, port: 1_024 + i };
      mesh.step(world.now, { kind: "accepted", connection: 1_000 + 2 * i, remote, local: { host, port: 6783 } });
    }
  }

  it.each(["the member", "the flooded host"])(
    "are free for a member's address during a flood, after a restart of %s",
    (who) => {
      const world = new ToyWorld(1);
      const hosts = [world.launch({ host: "10.0.0.1" }), world.launch({ host: "10.0.0.2", targets })] as [
        ToyHost,
        ToyHost,
      ];
      world.run(3_000);
      const index = who === "the member" ? 1 : 0;
      world.kill(hosts[index]);
      hosts[index] = world.launch({ ...hosts[index].options, durable: hosts[index].durable });
      const newcomer = world.launch({ host: "10.0.0.3", targets });
      hosts[1].isBehindNat = newcomer.isBehindNat = true;
      flood(hosts[0]);
      world.run(5_000);
      expect([...hosts[0].connected]).toEqual([hosts[1].key]);
      // The silent connections time out.
      world.run(10_000);
      expect(hosts[0].connected.has(newcomer.key)).toBe(true);
    },
  );

  it("are freed without a warning when a stranger stays silent", () => {
    const world = new ToyWorld(1);
    const host = world.launch({ host: "10.0.0.1" });
    const [remote, local] = [
      { host: "192.0.2.1", port: 1_024 },
      { host: "10.0.0.1", port: 6783 },
    ];
    host.mesh.step(world.now, { kind: "accepted", connection: 1_000, remote, local });
    world.launch({ host: "10.0.0.2", targets });
    world.run(5_000);
    expect(host.mesh.status().connections).toHaveLength(2);
    world.run(10_000);
    expect(host.mesh.status().connections).toHaveLength(1);
    expect(host.events.filter(({ name }) => name === "connection-refused")).toEqual([]);
  });
});
