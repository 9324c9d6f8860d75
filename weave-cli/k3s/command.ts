/** `weave cluster k3s`: writes the files that the k3s server reads at its start, and makes this host a cluster node. */

import { createHash, randomBytes } from "node:crypto";
import { existsSync, mkdirSync, readFileSync } from "node:fs";
import { hostname } from "node:os";
import { dirname } from "node:path";
import { WeaveClient } from "../../api/client.ts";
import { apiError, invalidField } from "../../api/error.ts";
import type { MembersView, MemberView } from "../../api/members.ts";
import type { StatusView } from "../../api/status.ts";
import { parseIpv4 } from "../../base/address.ts";
import { ipOf, type Prefix, prefixContains } from "../../base/ip.ts";
import { placeFile } from "../../host/files/place-file.ts";
import { readText } from "../../host/files/text-file.ts";
import { installation } from "../../host/program.ts";
import { run } from "../../host/run.ts";
import { isMeantAsToken, tokenIn } from "../../kube/controller/secret.ts";
import { printEnforced, type WaitOptions } from "../enforcement.ts";
import { assertRoot, cliError } from "../error.ts";
import { requestNodeRole } from "../membership/cluster.ts";
import { warnOfDenials } from "../membership/members.ts";
import { note, print } from "../output.ts";
import { packChart } from "./chart.ts";
import { installerCommands, type K3sSettings, manifests, serverConfiguration, settingsIn } from "./files.ts";

export interface K3sOptions extends WaitOptions {
  readonly name?: string;
  readonly token?: string;
  readonly replaceToken?: boolean;
  readonly image?: string;
}

type Stored = ReturnType<typeof settingsIn>;

const serverDirectory = "/var/lib/rancher/k3s/server";
const files = {
  configuration: "/etc/rancher/k3s/config.yaml.d/50-weave.yaml",
  manifests: `${serverDirectory}/manifests/weave.yaml`,
  authority: `${serverDirectory}/tls/server-ca.crt`,
  authorityKey: `${serverDirectory}/tls/server-ca.key`,
};
const chartsDirectory = `${installation}/deploy/helm`;
const defaultName = "k3s";
/**
 * The candidates for the range of Services: k3s's default, then the /16 parts of kubeadm's default.
 * A cluster can offer these ranges to the mesh without an admin's approval.
 */
const serviceRanges = ["10.43.0.0/16", ...Array.from({ length: 16 }, (_, step) => `10.${96 + step}.0.0/16`)];

/**
 * @throws SETUP_NOT_POSSIBLE, API_REQUEST_INVALID, and the errors of an invitation and of a request for the node role
 */
export async function prepareK3s(given: string | undefined, options: K3sOptions): Promise<void> {
  assertRoot("cluster k3s");
  const client = new WeaveClient();
  const stored = readStored();
  if (options.replaceToken && stored === undefined)
    throw invalidField(
      "replace-token",
      "this host is not the k3s server. To replace a cluster's token from here, run weave invite --cluster NAME --replace",
    );
  const address = checkedAddress(given, stored);
  const status = await client.call("GET /v1/status");
  const members = await client.call("GET /v1/members");
  const mesh = { range: rangeOf(status), mtu: status.router.mtu, domain: (await client.call("GET /v1/names")).domain };
  const known = knownCluster(options, stored, members);
  const own = members.members.find(({ key }) => key === status.router.key);
  const cluster = known?.cluster ?? options.name ?? (stored && own?.nodeRole?.cluster) ?? defaultName;
  assertMayServe(cluster, status, own);
  const fixed = stored ?? (await firstSettings(client, cluster, mesh.range));
  const keptToken = options.replaceToken ? undefined : known?.token;
  if (keptToken === undefined) assertMayInvite(cluster, members, options, stored);
  const chart = await packChart(chartsDirectory);
  await ensureAuthority();

  const meshToken = keptToken ?? (await newToken(client, cluster, `${address}:${status.router.port}`, members));
  const settings: K3sSettings = { ...fixed, address, meshToken, image: options.image ?? stored?.image };
  const written = [
    write(files.configuration, serverConfiguration(settings, mesh)),
    write(files.manifests, manifests(settings, mesh, chart)),
  ];
  const { changed, approveCommand } = await requestNodeRole(client, cluster);
  if (settings.image === undefined) warnOfUnpublishedImage();

  const commands = installerCommands(
    settings,
    createHash("sha256").update(readFileSync(files.authority)).digest("hex"),
  );
  const result = {
    changed: changed || written.includes(true),
    cluster,
    approveCommand,
    commands,
    files: [files.configuration, files.manifests],
  };
  const render = (shown: typeof result) =>
    resultText(shown, status.router.port, stored !== undefined && stored.meshToken !== meshToken);
  if (options.replaceToken) await printEnforced(client, options, { kinds: ["invitations"] }, result, render);
  else print(options, result, render);
}

/**
 * Reads the settings that an earlier run wrote. Undefined if the command has not run here.
 * @throws SETUP_NOT_POSSIBLE
 */
function readStored(): Stored | undefined {
  const configuration = readText(files.configuration);
  if (configuration === undefined) {
    if (!hasK3sStarted()) return undefined;
    throw notPossible(
      "k3s has already run on this host with a different network, and a cluster's pod range cannot be changed. Remove k3s with its uninstall script first, or follow docs/guides/from-flannel.md",
    );
  }
  try {
    return settingsIn(configuration, readText(files.manifests) ?? "");
  } catch (error) {
    const reason = (error as Error).message.split("\n")[0];
    throw notPossible(
      `cannot read ${files.configuration} or ${files.manifests}: ${reason}. Undo your changes to these files`,
    );
  }
}

function hasK3sStarted(): boolean {
  return existsSync(`${serverDirectory}/cred`) || existsSync("/var/lib/rancher/k3s/agent/kubelet.kubeconfig");
}

/** @throws API_REQUEST_INVALID */
function checkedAddress(given: string | undefined, stored: Stored | undefined): string {
  const address = given ?? stored?.address;
  if (address === undefined || parseIpv4(address) === undefined || /^(0|127)\./.test(address))
    throw invalidField(
      "address",
      "specify the IPv4 address at which all nodes can reach this host, as in: weave cluster k3s 203.0.113.1",
    );
  if (stored && address !== stored.address && hasK3sStarted())
    note(
      `weave: warning: the agents still connect to ${stored.address}. Run the installers again, on this host and on each agent`,
    );
  return address;
}

/** @throws NOT_A_MEMBER */
function rangeOf({ ipam }: StatusView): string {
  if (ipam.range !== null) return ipam.range;
  throw apiError("NOT_A_MEMBER", "this host has not joined a mesh yet. Run weave status to see what it is waiting for");
}

/**
 * Finds the cluster to which the token belongs, which comes from `--token` or else from an earlier run.
 * Returns undefined if there is no token, or if the stored token is no longer valid.
 * @throws API_REQUEST_INVALID
 */
function knownCluster({ token, name }: K3sOptions, stored: Stored | undefined, members: MembersView) {
  const text = token === undefined ? stored?.meshToken : givenToken(token);
  if (text === undefined) return undefined;
  const { invitation } = tokenIn(text);
  const cluster = members.invitations.find(({ id }) => id === invitation)?.cluster;
  if (!cluster && token !== undefined)
    throw invalidField(
      "token",
      "the token is for a different mesh, or its invitation was removed or has not reached this host yet. On an admin host, run weave invite --cluster NAME",
    );
  if (cluster && name !== undefined && name !== cluster)
    throw invalidField("name", `the cluster is already named ${cluster}, and cannot be renamed`);
  return cluster ? { cluster, token: text } : undefined;
}

/** @throws API_REQUEST_INVALID */
function givenToken(value: string): string {
  const text = readText(value)?.trim() ?? (isMeantAsToken(value) ? value : undefined);
  if (text === undefined) throw invalidField("token", "--token is neither a token nor the name of a file");
  return text;
}

/**
 * Checks that this host may take the node role. The router makes the same checks, but only after the files are written.
 * @throws NODE_ROLE_REFUSED
 */
function assertMayServe(cluster: string, { ipam }: StatusView, own: MemberView | undefined): void {
  const refusal = (reason: string) => apiError("NODE_ROLE_REFUSED", `this host cannot be the server: ${reason}`);
  if (ipam.mode === "routed")
    throw refusal("its mesh is routed, and a cluster that spans several sites requires a bridged mesh");
  if (own?.cluster) throw refusal(`its router is managed by cluster ${own.cluster}`);
  if (own?.networks) throw refusal(`it is confined. On an admin host, run weave host unconfine ${own.name}`);
  if (own?.nodeRole && own.nodeRole.state !== "ended" && own.nodeRole.cluster !== cluster)
    throw refusal(
      `it is a node of ${own.nodeRole.cluster}. Use --name ${own.nodeRole.cluster}, or run weave cluster leave`,
    );
}

/**
 * Chooses the settings of a new cluster. Avoids k3s's default range and domain if another cluster of the mesh has them.
 * @throws SETUP_NOT_POSSIBLE
 */
async function firstSettings(client: WeaveClient, cluster: string, range: string) {
  const { routes } = await client.call("GET /v1/routes");
  const others = routes.filter(({ network, services }) => network !== "default" && services?.cluster !== cluster);
  const taken = [range, ...others.map(({ network }) => network)] as Prefix[];
  const overlap = (a: Prefix, b: Prefix) => prefixContains(a, ipOf(b)) || prefixContains(b, ipOf(a));
  const services = serviceRanges.find((free) => !taken.some((used) => overlap(free as Prefix, used)));
  if (services === undefined)
    throw notPossible("the mesh's range and routes leave no room for Services in 10.43.0.0/16 or 10.96.0.0/12");
  const isDomainTaken = others.some((route) => route.services?.domain === "cluster.local");
  return {
    nodeName: hostname().toLowerCase(),
    services,
    domain: isDomainTaken ? `${cluster}.local` : "cluster.local",
    serverToken: randomBytes(32).toString("hex"),
    agentToken: randomBytes(32).toString("hex"),
  };
}

/**
 * Creates the CA of k3s's API server, as k3s would at its first start. The agents' token contains the CA's hash, so
 * with the CA the command can print that token before k3s is installed.
 * @throws SETUP_NOT_POSSIBLE
 */
async function ensureAuthority(): Promise<void> {
  if (existsSync(files.authority)) return;
  const words = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 3650 -keyout - -out -".split(" ");
  const usage = ["-addext", "keyUsage=critical,digitalSignature,keyEncipherment,keyCertSign"];
  const { stdout } = await run("openssl", [...words, ...usage, "-subj", "/CN=k3s-server-ca"]).catch((cause: Error) => {
    throw notPossible(`cannot create the k3s CA: ${cause.message}. Install the openssl package`);
  });
  const [key = "", certificate = ""] = stdout.split(/^(?=-----BEGIN CERTIFICATE)/m);
  write(files.authorityKey, key);
  write(files.authority, certificate);
}

function hasInvitation({ invitations }: MembersView, cluster: string): boolean {
  return invitations.some((invitation) => invitation.cluster === cluster);
}

/** @throws NOT_AN_ADMIN, CLUSTER_NAME_TAKEN */
function assertMayInvite(
  cluster: string,
  members: MembersView,
  { replaceToken }: K3sOptions,
  stored: Stored | undefined,
): void {
  const isTaken = hasInvitation(members, cluster);
  const invite = `weave invite --cluster ${cluster}${isTaken ? " --replace" : ""}`;
  const giveToken = `pass its current token with --token. If you do not have one, run ${invite} on an admin host`;
  const isCancelled = stored?.meshToken !== undefined && !replaceToken;
  const situation = isCancelled ? "the token in the k3s manifests is no longer valid" : "this host is not an admin";
  if (!members.admin && members.admission === "invitation")
    throw apiError("NOT_AN_ADMIN", `${situation}. For cluster ${cluster}, ${giveToken}`);
  if (isTaken && !replaceToken)
    throw apiError(
      "CLUSTER_NAME_TAKEN",
      isCancelled
        ? `${situation}. Pass the current token with --token, or use --replace-token`
        : `the mesh already has a cluster named ${cluster}. To add a second cluster, choose a different --name. If this is the same cluster, ${giveToken}`,
    );
}

/** Creates a token for the cluster's nodes, and cancels the cluster's present token if it has one. */
async function newToken(client: WeaveClient, cluster: string, target: string, members: MembersView): Promise<string> {
  const { token } = await client.call("POST /v1/members/invitations", {
    cluster,
    addresses: [target],
    replace: hasInvitation(members, cluster),
  });
  await warnOfDenials(client, cluster);
  return token;
}

/** Writes a file that only root can read, because the files hold secrets. @returns whether the file has changed */
function write(file: string, text: string): boolean {
  const isSame = readText(file) === text;
  mkdirSync(dirname(file), { recursive: true, mode: 0o755 });
  placeFile(file, 0o600, text);
  return !isSame;
}

function warnOfUnpublishedImage(): void {
  if (/^image: weave:latest$/m.test(readFileSync(`${chartsDirectory}/weave/values.yaml`, "utf8")))
    note(
      "weave: warning: this is not a release build, so each node needs the weave:latest image. To use a different image, pass --image",
    );
}

interface Result {
  readonly cluster: string;
  readonly approveCommand: string | null;
  readonly commands: ReturnType<typeof installerCommands>;
  readonly files: readonly string[];
}

function resultText({ cluster, approveCommand, commands, files: written }: Result, port: number, hasNewToken: boolean) {
  const approval =
    approveCommand === null ? [] : [`On an admin host, approve this host as a node:\n\n  ${approveCommand}`];
  if (hasNewToken && hasK3sStarted())
    return [
      `cluster ${cluster} has a new token. Its controller will start using it within two minutes`,
      ...approval,
    ].join("\n\n");
  const server = `Open TCP port 6443, and TCP and UDP port ${port}. With ufw, also allow traffic from the mesh to the kubelet on each node:

  ufw allow in on weave to any port 10250 proto tcp

Install the server on this host:

  ${commands.server}`;
  return [
    `wrote ${written.join(" and ")} for cluster ${cluster}`,
    ...approval,
    ...(hasK3sStarted() ? [] : [server]),
    `Install each agent. Keep this line secret, because it lets any machine join the cluster:\n\n  ${commands.agent}`,
    `If an agent is already a member of the mesh, first run this on it: weave cluster join ${cluster}`,
  ].join("\n\n");
}

function notPossible(text: string): Error {
  return cliError("SETUP_NOT_POSSIBLE", text);
}
