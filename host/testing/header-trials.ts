/** Trials for the list of IP options and extension headers (header-rules.ts). They run on the bench of spoof-trials.ts. */
import { droppedWith, type Extension, type Packet, type Trial, trials } from "./packet-bench.ts";

const [hopByHop, routing, fragmentType, authenticationType, destination] = [0, 43, 44, 51, 60];

/** IPv4 options, in hex. */
export const ipOptions = {
  routerAlert: "94040000",
  /** It has room for no address, so it is as long as a Router Alert. */
  recordRoute: "07030400",
  /** A loose source route through 192.168.5.254. */
  sourceRoute: "830708c0a805fe00",
};

/** Each is denied. The first is only padding, and the third has a Router Alert's type and a wrong length. */
export const unlistedOptions = [
  "01010100",
  ipOptions.recordRoute,
  "94020101",
  ipOptions.sourceRoute,
  ipOptions.routerAlert + ipOptions.sourceRoute,
  ipOptions.routerAlert + ipOptions.recordRoute,
  ipOptions.sourceRoute + ipOptions.routerAlert,
].map((options) => ({ options }));

const routerAlerts = ["00050200000100", "00050200000000", "00010005020000"].map((hex): Extension => [hopByHop, hex]);
const tunnelLimit: Extension = [destination, "00040104010100"];
/** A fragment header with the offset 0 and no more fragments, so that nothing waits for the rest (RFC 6946). */
const fragment: Extension = [fragmentType, "00000000000007"];
const laterFragment: Extension = [fragmentType, "00000800000007"];
/** It has 8 bytes like the others, so that a trial can give each header another type and leave the rest in place. */
const authentication: Extension = [authenticationType, "00000000000001"];
const address = "fd050000000000000000000000000099";
export const sourceRoute6: Extension = [routing, `02000100000000${address}`];
const homeAddress: Extension = [destination, `0201020000c910${address}`];

const listed: readonly (readonly Extension[])[] = [
  ...routerAlerts.map((routerAlert) => [routerAlert]),
  ...[[], [tunnelLimit]].flatMap((before) =>
    [[], [fragment], [authentication], [fragment, authentication]].map((rest) => [...before, ...rest]),
  ),
];

/** Returns the variants of a header that are not listed: with another type, and with another option in each place. */
function variantsOf([type, hex]: Extension): readonly Extension[] {
  // The options' bytes, except their values. 0x1e is an experimental option that receivers skip (RFC 4727).
  const places = type === hopByHop ? (hex.startsWith("0005") ? [1, 5] : [1, 3]) : type === destination ? [1, 4] : [];
  const changed = places.map((at): Extension => [type, `${hex.slice(0, 2 * at)}1e${hex.slice(2 * at + 2)}`]);
  return [[routing, hex], ...changed];
}

/** Returns the unlisted header chains that differ from `headers` in one header, or have one more at the end. */
function neighboursOf(headers: readonly Extension[]): readonly (readonly Extension[])[] {
  const longer = [sourceRoute6, homeAddress, ...routerAlerts, tunnelLimit, fragment, authentication].map((last) => [
    ...headers,
    last,
  ]);
  const changed = headers.flatMap((header, at) => variantsOf(header).map((variant) => headers.with(at, variant)));
  return [...longer, ...changed].filter((chain) => !listed.some((known) => String(known) === String(chain)));
}

/** Returns the trials for one sender. `ipv4` and `ipv6` are its ordinary packets, which come out at `fate`. */
export function headerTrials(ipv4: Packet, ipv6: Packet, fate: string): readonly Trial[] {
  const unlisted = (chains: readonly (readonly Extension[])[]) =>
    droppedWith(...chains.map((extensions) => ({ extensions })));
  return [
    ...trials(
      `${ipv4.from} sends a Router Alert`,
      { ...ipv4, options: ipOptions.routerAlert },
      fate,
      [{ protocol: "tcp" }, fate],
      [{ isFragmented: true }, fate],
      ...droppedWith(...unlistedOptions),
    ),
    ...[
      { ...ipv4, options: ipOptions.sourceRoute },
      { ...ipv6, extensions: [sourceRoute6] },
    ].flatMap((packet) =>
      trials(`${packet.source} hides a route behind a tag`, { ...packet, hasVlanTag: true }, "dropped"),
    ),
    ...trials(
      `${ipv4.from} sends fragments`,
      { ...ipv4, isFragmented: true },
      fate,
      ...droppedWith(...unlistedOptions),
    ),
    ...listed.flatMap((extensions) =>
      trials(
        `${ipv6.from} sends [${extensions.join()}]`,
        { ...ipv6, extensions },
        fate,
        ...unlisted(neighboursOf(extensions)),
      ),
    ),
    ...[[], [tunnelLimit]].flatMap((before) => {
      // In a later fragment the Next Header field names a header that is not there. The data may look like any header.
      const extensions = [...before, laterFragment, authentication, sourceRoute6];
      const disguised = (headers: readonly Extension[]) => [...headers, laterFragment];
      return trials(
        `${ipv6.from} sends a later fragment after [${before.join()}]`,
        { ...ipv6, extensions },
        fate,
        ...unlisted([[...before, sourceRoute6], ...before.flatMap(variantsOf).map((other) => [other])].map(disguised)),
      );
    }),
  ];
}
