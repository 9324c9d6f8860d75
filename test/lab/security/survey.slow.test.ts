/** The survey of survey.ts, with the runtimes and firewalls that Debian has. survey.nightly.test.ts has later releases of Docker. */
import { bans, describeSurveys } from "../support/attacks/survey.ts";

describeSurveys([
  {
    name: "Docker and ufw",
    docker: { release: 20, flags: [] },
    firewall: "ufw",
    bans: [bans.inserted, bans.ufwRoute, bans.ufwInput],
  },
  { name: "podman and firewalld", firewall: "firewalld", bans: [bans.firewalldDirect, bans.firewalldZone] },
  { name: "podman on a host that does not forward", isUnused: true, bans: [bans.nftables] },
]);
