/** A host whose router is handed policies by its API. Each change returns when it is in force in the kernel. */
import type { WeaveClient } from "../../../api/client.ts";
import type { PolicyRefusalsView } from "../../../api/policy.ts";
import type { PolicyObject, PolicyObjects } from "../../../api/policy-types.ts";

const nothing: PolicyObjects = { namespaces: [], pods: [], policies: [] };

export class PolicyHost {
  readonly netns: string;
  /** Its router's process id. */
  readonly pid: number;
  readonly client: WeaveClient;
  #policies: readonly PolicyObject[] = [];

  constructor(netns: string, pid: number, client: WeaveClient) {
    this.netns = netns;
    this.pid = pid;
    this.client = client;
  }

  async replace(objects: PolicyObjects): Promise<void> {
    this.#take(await this.client.call("PUT /v1/policy/kubernetes", objects));
    this.#policies = objects.policies;
  }

  /** New or changed ones. */
  set(objects: Partial<PolicyObjects>): Promise<void> {
    return this.#change({ ...nothing, ...objects }, {});
  }

  /** By `namespace/name`. */
  remove(kind: "pods" | "policies", name: string): Promise<void> {
    return this.#change(nothing, { [kind]: [name] });
  }

  /** These and no others from now on. */
  async keepPolicies(policies: readonly PolicyObject[]): Promise<void> {
    const others = (all: readonly PolicyObject[], of: readonly PolicyObject[]) => {
      const known = new Set(of);
      return all.filter((one) => !known.has(one));
    };
    const gone = others(this.#policies, policies).map(({ metadata: { namespace, name } }) => `${namespace}/${name}`);
    await this.#change({ ...nothing, policies: others(policies, this.#policies) }, { policies: gone });
    this.#policies = policies;
  }

  async #change(set: PolicyObjects, gone: Readonly<Record<string, readonly string[]>>): Promise<void> {
    const removed = { namespaces: [], pods: [], policies: [], ...gone };
    this.#take(await this.client.call("PATCH /v1/policy/kubernetes", { set, removed }));
  }

  #take({ refused = [] }: PolicyRefusalsView): void {
    if (refused.length > 0) throw new Error(`the router refused ${JSON.stringify(refused)}`);
  }
}
