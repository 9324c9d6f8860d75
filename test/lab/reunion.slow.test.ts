/** Homes keep direct paths without traffic, and find each other again without their server. nat-survival.test.ts has all NATs. */
import { expect, test } from "vitest";
import { labRoam } from "../../weave-cli/lab/roam.ts";
import { type HomesLab, homesLab } from "./homes-lab.ts";

const storeEachOther = (lab: HomesLab) =>
  Promise.all([lab.stores("h2", lab.host("h3").address), lab.stores("h3", lab.host("h2").address)]);

/** Lets in only answers, as ufw and firewalld do. */
const firewall = `nft 'table inet wall { chain c { type filter hook input priority 0; iifname eth0 ct state new drop; }; }'`;

test.concurrent("idle homes have a direct path, and meet after a reboot, also at a new public address", async () => {
  await using lab = await homesLab(["full-cone", "port-restricted"], ["--port=7000"]);
  await storeEachOther(lab);
  await lab.off("h1");
  await lab.off("h3");
  const { to } = await labRoam(lab.name, "h3");
  await lab.reboot("h2", "h3");
  expect(await lab.talk("h2", "h3")).toBe(true);
  await lab.stores("h2", to);
  // Only h3's new address, stored by h2, opens this firewall.
  await lab.sh("h2", `weave stop; ${firewall}`);
  await lab.off("h3");
  await lab.sh("h2", "weave launch --port=7000");
  await lab.reboot("h3");
  expect(await lab.talk("h3", "h2")).toBe(true);
});

test.concurrent("two hosts on one LAN meet when one has a new address, although TCP does not pass", async () => {
  await using lab = await homesLab(["none", "none"]);
  await storeEachOther(lab);
  await lab.off("h1");
  const noTcp = `nft 'table inet wall { chain c { type filter hook input priority 0; iifname eth0 tcp dport 6783 drop; }; }'`;
  await Promise.all(["h2", "h3"].map((host) => lab.sh(host, `weave stop; ${noTcp}`)));
  await labRoam(lab.name, "h3");
  await Promise.all(["h2", "h3"].map((host) => lab.sh(host, "weave launch")));
  expect(await lab.talk("h2", "h3")).toBe(true);
});
