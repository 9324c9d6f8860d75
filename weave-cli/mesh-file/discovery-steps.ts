/** Plans the networks that a host serves through discovery, and the hosts that it trusts there. Pure. */
import type { HostSettings } from "../../api/mesh-file.ts";
import { usableNetworks } from "../../api/network-limit.ts";
import { call } from "../plan/call.ts";
import { type HostPlanning, stepsFor } from "./host-steps.ts";
import { findMember, memberWith, sameName } from "./mesh.ts";
import type { Step, Wait } from "./step.ts";

export function discoverySteps(planning: HostPlanning, { discovery }: HostSettings): readonly (Step | Wait)[] {
  const { name, host, member, prune } = planning;
  const { add, remove } = stepsFor(planning);
  const removed = discovery
    .filter(({ network }) => prune && !Object.hasOwn(host.discovery, network))
    .map(({ network }) =>
      remove(["discovery"], `discovery on ${network}`, call("DELETE /v1/discovery/{network}", { network })),
    );
  const wanted = Object.keys(host.discovery).flatMap((network): readonly (Step | Wait)[] => {
    const present = discovery.find((served) => served.network === network);
    if (present !== undefined) return approvalSteps(planning, network, present.approved);
    const setting = `discovery on ${network}`;
    if (usableNetworks(member)?.includes(network) === false)
      return [
        { waitsFor: null, text: `${name}: ${setting} is pending until ${name} is allowed to use network ${network}` },
      ];
    const step = add(["discovery", network], setting, call("PUT /v1/discovery/{network}", { network }));
    return [step, ...approvalSteps(planning, network, [])];
  });
  return [...removed, ...wanted];
}

/**
 * Plans the approvals of one network. A name in the file gains an approval only if its key is trusted. An approval
 * that the file lacks is revoked, even without `--prune`.
 * @param approved the keys that are approved now
 */
function approvalSteps(planning: HostPlanning, network: string, approved: readonly string[]): readonly (Step | Wait)[] {
  const { file, mesh, name, host } = planning;
  const { add, remove } = stepsFor(planning);
  const path = ["discovery", network, "approve"];
  const settingOf = (other: string) => `approval of ${other} for discovery on ${network}`;
  const named = [...new Set(host.discovery[network]?.approve)]
    .filter((other) => !sameName(other, name))
    .map((other) => ({ other, identity: findMember(file, mesh, other) }));
  const revoked = approved
    .filter((key) => !named.some(({ identity }) => identity.member?.key === key))
    .map((key) => {
      const request = call("DELETE /v1/discovery/{network}/hosts/{host}", { network, host: key });
      return remove(path, settingOf(memberWith(mesh, key)?.name ?? key), request);
    });
  const added = named.flatMap(({ other, identity }): readonly (Step | Wait)[] => {
    const setting = settingOf(other);
    const waits = (waitsFor: string | null, why: string) => [
      { waitsFor, text: `${name}: ${setting} is pending ${why}` },
    ];
    if (identity.member === undefined) return waits(other, `because ${identity.reason}`);
    if (approved.includes(identity.member.key)) return [];
    const again = `Then run weave apply on ${name} again`;
    if (!identity.isTrusted)
      return waits(null, `until an admin trusts ${other} with weave apply --trust ${other}. ${again}`);
    if (usableNetworks(identity.member)?.includes(network) === false)
      return waits(null, `until ${other} is allowed to use network ${network}. ${again}`);
    const risk = identity.member.networks === null ? "" : ", which lets this confined host configure the proxy";
    return [
      add(
        path,
        setting + risk,
        call("PUT /v1/discovery/{network}/hosts/{host}", { network, host: identity.member.key }),
      ),
    ];
  });
  return [...revoked, ...added];
}
