/** The policy part of a router's API: stores the objects, restarts from an older copy, and fails on demand. */
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { problemOf } from "../../api/error.ts";
import type { PolicyRevisionView } from "../../api/policy.ts";
import { objectKinds, type PolicyChanges, type PolicyObjects, type RefusedObject } from "../../api/policy-types.ts";
import { WeaveError } from "../../base/error.ts";

/** `away`: no answer; `refusing`: an error, and nothing is done; `cut`: all is done, but the answer is lost. */
export type Mood = "well" | "away" | "refusing" | "cut";

type AnyObject = Required<PolicyObjects>[keyof PolicyObjects][number];

export class PolicyRouter {
  /** `PUT 12`: the method, and how many objects were set. */
  readonly requests: string[] = [];
  mood: Mood = "well";
  /** Why it cannot enforce an object. */
  objection: (name: string) => string | undefined = () => undefined;
  /** Every state that it was in, by `pods shop/web`; the last is its own. Revisions count them, so none has two meanings. */
  readonly #states: ReadonlyMap<string, AnyObject>[] = [new Map()];
  readonly #server = createServer((request, response) => void this.#serve(request, response));

  listen(socket: string): Promise<void> {
    return new Promise((resolve) => this.#server.listen(socket, resolve));
  }

  async close(): Promise<void> {
    this.#server.closeAllConnections();
    await new Promise((resolve) => this.#server.close(resolve));
  }

  get known(): ReadonlyMap<string, AnyObject> {
    return this.#states.at(-1) as ReadonlyMap<string, AnyObject>;
  }

  /** Restarts with the state of so many changes ago. */
  restart(changesAgo: number): void {
    this.#server.closeAllConnections();
    this.#states.push(this.#states.at(-1 - changesAgo) ?? new Map());
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { mood } = this;
    if (mood === "away") return void request.socket.destroy();
    const chunks: Buffer[] = [];
    for await (const chunk of request) chunks.push(chunk as Buffer);
    const body = JSON.parse(Buffer.concat(chunks).toString("utf8")) as PolicyObjects | PolicyChanges;
    const isOutdated = "revision" in body && body.revision !== `${this.#states.length}`;
    const answer = (status: number, value: object) => {
      response.writeHead(status, { "content-type": "application/json" });
      response.end(JSON.stringify(value));
    };
    if (mood === "refusing") answer(500, problemOf(new WeaveError("API_INTERNAL", "not now"), 500));
    else if (isOutdated) answer(409, problemOf(new WeaveError("POLICY_OUTDATED", "I have something else"), 409));
    else {
      const done = "revision" in body ? this.#change(body) : this.#set("PUT", new Map(), body);
      if (mood === "cut") request.socket.destroy();
      else answer(200, done);
    }
  }

  #change({ set, removed }: PolicyChanges): PolicyRevisionView {
    const known = new Map(this.known);
    for (const kind of objectKinds) for (const name of removed[kind] ?? []) known.delete(`${kind} ${name}`);
    return this.#set("PATCH", known, set);
  }

  #set(method: string, known: Map<string, AnyObject>, objects: PolicyObjects): PolicyRevisionView {
    const refused: RefusedObject[] = [];
    let count = 0;
    for (const kind of objectKinds)
      for (const object of objects[kind] ?? []) {
        count++;
        const name = nameOf(object);
        const reason = this.objection(name);
        if (reason !== undefined) refused.push({ kind, name, reason });
        if (reason === undefined) known.set(`${kind} ${name}`, object);
        else known.delete(`${kind} ${name}`);
      }
    this.requests.push(`${method} ${count}`);
    this.#states.push(known);
    return { revision: `${this.#states.length}`, ...(refused.length > 0 && { refused }) };
  }
}

function nameOf(object: AnyObject): string {
  const { namespace, name }: { namespace?: string; name: string } = "metadata" in object ? object.metadata : object;
  return namespace === undefined ? name : `${namespace}/${name}`;
}
