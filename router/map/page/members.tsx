/** The mesh's admins, members and ejected hosts, and its open invitations. */
import { hostLabel } from "../../../api/host-label.ts";
import type { InvitationView, MembersView, MemberView } from "../../../api/members.ts";
import { count, formatAge } from "./format.ts";
import { mesh } from "./live.ts";
import type { Mesh } from "./mesh.ts";
import { addressOf, isFound } from "./place.ts";
import { Scroll } from "./scroll.tsx";
import { Table } from "./table.tsx";

const rowsMax = 500;
const outdatedMs = 60_000;

export function Members({ mesh: { members: view } }: { readonly mesh: Mesh }) {
  const found = view.members.filter(({ name, id, state }) => isFound(`${name} ${id} ${state}`));
  return (
    <section class="members" aria-label="Members">
      <Summary view={view} />
      <Scroll name="Invitations and hosts">
        {view.invitations.length > 0 && <Invitations invitations={view.invitations} />}
        <Table headings={["Host", "State", "Decision", "When"]} numbers={["When"]}>
          {found.slice(0, rowsMax).map((member) => (
            <Member key={member.key} member={member} hasPhrase={view.admission === "invitation"} />
          ))}
        </Table>
      </Scroll>
      {found.length > rowsMax && <p>And {found.length - rowsMax} more; search to find them.</p>}
    </section>
  );
}

function Summary({ view }: { readonly view: MembersView }) {
  const hosts = (wanted: MemberView["state"]) => view.members.filter(({ state }) => state === wanted).length;
  const { admin, adminHeardMs } = view;
  const silence = adminHeardMs === null ? "since the launch" : `for ${formatAge(adminHeardMs)}`;
  return (
    <>
      <p>
        {count(hosts("admin"), "admin")}, {count(hosts("member"), "other member")},{" "}
        {count(hosts("ejected"), "ejected host")}, {count(view.invitations.length, "open invitation")}.
      </p>
      {!admin && view.admission === "invitation" && (adminHeardMs === null || adminHeardMs > outdatedMs) && (
        <p class="grave">No admin was reachable {silence}: this list may be outdated.</p>
      )}
    </>
  );
}

const decisions = { admin: "appointed", member: "admitted", ejected: "ejected" };

function Member({
  member: { id, name, state, by, at, reachable, networks },
  hasPhrase,
}: {
  readonly member: MemberView;
  readonly hasPhrase: boolean;
}) {
  const title = <b>{hostLabel({ id, name })}</b>;
  return (
    <tr class={state === "ejected" ? "grave" : ""}>
      <td>{mesh.value?.hosts.has(id) ? <a href={addressOf({ host: id })}>{title}</a> : title}</td>
      <td>
        {state} <Confined networks={networks} /> {state !== "ejected" && !reachable && <small>not reachable</small>}
      </td>
      <td>
        {decisions[state]} by {by ?? (hasPhrase ? "the recovery phrase" : "itself")}
      </td>
      <td class="number">{formatAge(Date.now() - 1_000 * at)} ago</td>
    </tr>
  );
}

function Confined({ networks }: Pick<MemberView, "networks">) {
  return networks && <small>confined to {networks.map(({ name }) => name).join(", ") || "no network"}</small>;
}

/** The router knows only an invitation's public key, so the page cannot show a token. */
function Invitations({ invitations }: { readonly invitations: readonly InvitationView[] }) {
  return (
    <Table headings={["Invitation", "For", "Made by", "Expires"]} numbers={["Expires"]}>
      {invitations.map(({ id, uses, used, networks, by, expires }) => (
        <tr key={id}>
          <td>
            <code>{id}</code>
          </td>
          <td>
            {uses === 1 ? "one host" : `${uses} hosts, ${used} joined`} <Confined networks={networks} />
          </td>
          <td>{by}</td>
          <td class="number">in {formatAge(1_000 * expires - Date.now())}</td>
        </tr>
      ))}
    </Table>
  );
}
