/**
 * The secrets of the mesh's passwords. The password file is read again every few seconds, so a password can be replaced without a
 * restart. Polling also sees a Secret of Kubernetes, which is a symbolic link that gets another target. If the file cannot be read, the
 * previous passwords stay in use.
 */
import { type EventOutput, event } from "../../base/machine.ts";
import { stretchPassword } from "../../crypto/primitives.ts";
import type { Feature } from "../../features/feature.ts";
import type { RouterConfig } from "./config.ts";
import { readPasswords } from "./settings.ts";

const readEveryMs = 3_000;

export class MeshPasswords implements Feature {
  readonly name = "passwords";
  readonly tasks = [{ everyMs: readEveryMs, run: async () => this.read() }];
  readonly #file: RouterConfig["passwordFile"];
  readonly #report: (event: EventOutput) => void;
  #passwords: readonly string[];
  #secrets: readonly Uint8Array[];
  #problem: string | undefined;

  constructor(config: Pick<RouterConfig, "password" | "passwordFile">, report: (event: EventOutput) => void) {
    this.#file = config.passwordFile;
    this.#report = report;
    this.#passwords = config.password === undefined ? [] : [config.password];
    this.#secrets = this.#passwords.map(stretchPassword);
    this.read();
  }

  /** The new one first. */
  secrets(): readonly Uint8Array[] {
    return this.#secrets;
  }

  warnings(): readonly string[] {
    return this.#problem === undefined ? [] : [`the previous password stays in use: ${this.#problem}`];
  }

  read(): void {
    if (this.#file === undefined) return;
    try {
      const { passwords } = readPasswords(this.#file);
      this.#problem = undefined;
      if (passwords.join("\n") === this.#passwords.join("\n")) return;
      this.#secrets = passwords.map(stretchPassword);
      this.#passwords = passwords;
      this.#report(event("info", "passwords-read", { count: passwords.length }));
    } catch (error) {
      const reason = (error as Error).message;
      if (reason !== this.#problem) this.#report(event("error", "passwords-not-read", { reason }));
      this.#problem = reason;
    }
  }
}
