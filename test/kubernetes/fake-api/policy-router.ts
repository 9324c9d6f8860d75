/** The policy part of a router's API: stores the objects, and fails on demand. */
import type { WeaveClient } from "../../../api/client.ts";
import { objectKinds, type PolicyChanges, type PolicyObjects } from "../../../api/policy-types.ts";

/** `refusing`: an error, and nothing is done; `cut`: an error after all is done. */
type Mood = "well" | "refusing" | "cut";

type AnyObject = Required<PolicyObjects>[keyof PolicyObjects][number];

export class PolicyRouter {
  /** `PUT 12`: the method, and how many objects were set. */
  readonly requests: string[] = [];
  mood: Mood = "well";
  /** By `pods shop/web`. */
  readonly known = new Map<string, AnyObject>();

  readonly call: WeaveClient["call"] = async (route, ...[request]) => {
    if (this.mood === "refusing") throw new Error("not now");
    const body = JSON.parse(JSON.stringify(request)) as PolicyObjects | PolicyChanges;
    if ("removed" in body)
      for (const kind of objectKinds) for (const name of body.removed[kind] ?? []) this.known.delete(`${kind} ${name}`);
    else this.known.clear();
    const set = "set" in body ? body.set : body;
    for (const kind of objectKinds) for (const one of set[kind] ?? []) this.known.set(`${kind} ${nameOf(one)}`, one);
    this.requests.push(`${route.split(" ")[0]} ${Object.values(set).flat().length}`);
    if (this.mood === "cut") throw new Error("not enforced");
    return {} as never;
  };
}

function nameOf(object: AnyObject): string {
  const { namespace, name }: { namespace?: string; name: string } = "metadata" in object ? object.metadata : object;
  return namespace === undefined ? name : `${namespace}/${name}`;
}
