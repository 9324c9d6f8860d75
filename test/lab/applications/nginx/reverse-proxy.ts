/**
 * A reverse proxy on the server, with its backend at home. nginx resolves the backend's name only when it starts, so the
 * site stays down if the backend's address changes.
 */
import { join } from "node:path";
import { Application } from "../application.ts";
import { home, internet, server } from "../hosts.ts";

export class Nginx extends Application {
  readonly name = "nginx";
  /** The proxy comes first. If it were re-created after the backend, it would resolve the name again and hide a changed address. */
  readonly services = { proxy: server, backend: home };

  async startClient(): Promise<void> {
    const here = import.meta.dirname;
    this.lab.start(internet, "sh", join(here, "../repeat.sh"), join(here, "client.sh"), this.journal);
  }
}
