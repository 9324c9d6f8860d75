/** Helpers for labs whose host h2 has the layout `two-uplinks`. */
import type { StatusView } from "../../../../api/status.ts";
import { counting, type MeshLab, until } from "../mesh-lab.ts";
import type { startEchoes } from "../traffic/tcp-echoes.ts";

/** The addresses at which others see h2's uplinks. */
export const seenAt = { first: "198.51.100.2", backup: "203.0.113.2" };

export const statusOf = (lab: MeshLab, host: string): Promise<StatusView> => lab.client(host).call("GET /v1/status");

/** Waits until h2's uplinks in the family have these states, best first. */
export function expectStates(lab: MeshLab, states: string, family = "IPv4"): Promise<boolean> {
  const statesNow = async () =>
    (await statusOf(lab, "h2")).uplinks.flatMap((uplink) => (uplink.family === family ? [uplink.state] : [])).join(" ");
  return until(async () => (await statesNow()) === states, { what: `the uplinks to be "${states}"`, everyMs: 200 });
}

/** The bytes that h2's backup has sent and received, with Ethernet headers and ARP. */
export async function backupBytes(lab: MeshLab): Promise<number> {
  const [{ stats64 }] = JSON.parse(await lab.ok("h2", "ip", "-s", "-j", "link", "show", "eth1"));
  return stats64.rx.bytes + stats64.tx.bytes;
}

/** Waits until the echoes continue while no datagram arrives on the backup. */
export async function expectQuietBackup(lab: MeshLab, echoes: Awaited<ReturnType<typeof startEchoes>>): Promise<void> {
  const arrived = await counting(lab, "h2", "on_backup", "input priority 0", "iifname eth1 meta l4proto udp");
  const isBackupQuiet = async () => {
    const before = await arrived();
    await echoes.continues();
    return (await arrived()) === before;
  };
  await until(isBackupQuiet, { what: "h1 to stop sending to the backup" });
}
