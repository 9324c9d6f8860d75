/** The survey of survey.ts, with both firewall back ends of recent releases of Docker. */
import { bans, describeSurveys } from "../support/attacks/survey.ts";

const withNftables = { release: 29, flags: ["--firewall-backend", "nftables"] } as const;

describeSurveys([
  {
    name: "Docker 28 and firewalld",
    docker: { release: 28, flags: [] },
    firewall: "firewalld",
    bans: [bans.appended, bans.inserted],
  },
  { name: "Docker 29 with nftables", docker: withNftables, bans: [bans.nftables] },
  { name: "Docker 29 with nftables, and ufw", docker: withNftables, firewall: "ufw", bans: [bans.ufwRoute] },
]);
