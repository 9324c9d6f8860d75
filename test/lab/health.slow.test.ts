/**
 * Health means that packets arrive (lab of 3 hosts): readiness, `weave trace` and metrics, with UDP and without.
 */
import { describe, expect, test } from "vitest";
import type { TraceView } from "../../api/diagnosis.ts";
import type { DatapathView, ReadyView } from "../../api/status.ts";
import { meshLab, until } from "./mesh-lab.ts";

describe("a mesh of three hosts", () => {
  const lab = meshLab({ hosts: 3 });
  const ask = async <Answer>(...words: string[]) => {
    const { status, stdout } = await lab.exec("h1", "weave", ...words, "--json");
    return { status, answer: JSON.parse(stdout) as Answer };
  };
  const trace = async (...ends: string[]) => {
    const { status, answer } = await ask<{ readonly path: TraceView }>("trace", ...ends);
    return { status, answer: answer.path };
  };
  const nft = (...words: string[]) => lab.ok("h1", "nft", ...words);

  test("is ready, says why, and counts what passes", async () => {
    await lab.ok("h1", "weave", "status", "--wait", "20");
    await lab.ok("h1c1", "ping", "-c3", "-i0.1", lab.address("h2c1"));
    const { status, answer } = await trace("h2");
    expect(answer).toMatchObject({ reachable: true, path: "sleeve", to: { name: "h2" } });
    expect(answer.candidates.map(({ path }) => path)).toEqual(["fast", "sleeve", "relay"]);
    expect(status).toBe(0);
    const traffic = async () => {
      const { answer: datapath } = await ask<DatapathView>("status", "datapath");
      const h2 = datapath.peers.find(({ name }) => name === "h2");
      return (
        h2 !== undefined &&
        h2.framesIn >= 3 &&
        h2.framesOut > 0 &&
        h2.probes > 0 &&
        ![null, "none"].includes(h2.suite) &&
        h2.mtu === 1_500
      );
    };
    await until(traffic, { what: "frames and probes to be counted" });
    const text = await lab.ok("h1", "curl", "-sS", "--noproxy", "*", "http://127.0.0.1:6782/metrics");
    expect(text).toContain("weave_ready 1");
    expect(text).toMatch(/weave_peer_path\{[^}]*name="h2",path="direct"\} 1/);
    expect(text).toMatch(/weave_peer_bytes_total\{[^}]*name="h2",direction="out"\} [1-9]/);
  });

  const sleeveOf = ({ candidates }: TraceView) => candidates.find(({ path }) => path === "sleeve");
  const isByTcp = (answer: TraceView) => sleeveOf(answer)?.why.includes("control connection (TCP)") === true;

  test("tells UDP that leaves the host no more, and what carries the packets instead", async () => {
    await nft("add table inet site; add chain inet site out { type filter hook output priority 0; }");
    await nft("add rule inet site out udp dport 6783 drop");
    const why = await until(
      async () => {
        const { answer } = await trace("h2");
        return isByTcp(answer) && answer;
      },
      { what: "the control connection to carry the packets" },
    );
    expect(why).toMatchObject({ reachable: true });
    await nft("delete table inet site");
  });

  test("is ready and reachable where no datagram arrives", async () => {
    await until(async () => !isByTcp((await trace("h2")).answer), { what: "UDP to be back" });
    await nft("add table inet site; add chain inet site in { type filter hook input priority 0; }");
    await nft("add rule inet site in udp dport 6783 drop");
    await until(async () => isByTcp((await trace("h2")).answer), { what: "TCP to stand in" });
    expect(await ask<ReadyView>("status", "--ready")).toMatchObject({ status: 0 });
    await lab.ok("h1c1", "ping", "-c3", "-i0.2", lab.address("h2c1"));
  });
});
