/** The DNS server's answer to a container on any host, for `weave trace`. Pure, O(names). */
import type { NamesView } from "../../api/names.ts";
import { seededRandom } from "../../base/random.ts";
import { defaultNetworkName } from "../networks/network.ts";
import { answerTo } from "./answer.ts";
import { Directory } from "./directory.ts";

/** The addresses of a name, IPv4 first, for a container on these networks. */
export function lookUp(view: NamesView, name: string, networks: readonly string[]): readonly string[] {
  // A network's place in the list serves as its number.
  const directory = new Directory(() => false);
  directory.nameNetworks(networks.map((one, network) => ({ network, name: one })));
  for (const [isAway, names] of Map.groupBy(view.names, ({ away }) => away)) {
    const numbered = names.map((one) => ({
      owner: one.owner,
      name: one.name,
      addresses: one.addresses,
      services: one.services,
      unhealthy: one.unhealthy || undefined,
      network: networks.indexOf(one.network ?? defaultNetworkName),
    }));
    directory.set(String(isAway), numbered, isAway);
  }
  const seen = directory.seenFrom([...networks.keys()]);
  return (["A", "AAAA"] as const).flatMap((type) =>
    (answerTo({ name: name.replace(/\.$/, ""), type }, seen, view, seededRandom(0))?.answers ?? [])
      .flatMap((answer) => (answer.type === type ? answer.data : []))
      .toSorted(),
  );
}
