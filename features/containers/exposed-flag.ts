/** Whether `weave expose` has opened this host's own address. The flag is stored, so it persists across reboots. */
import { type Input, Variable } from "../../base/input.ts";
import type { FeatureContext } from "../feature.ts";
import { exposedKey, isHostExposed } from "./owners.ts";

export class ExposedFlag implements Input<boolean> {
  readonly #store: FeatureContext["store"];
  readonly #value: Variable<boolean>;

  constructor(store: FeatureContext["store"]) {
    this.#store = store;
    this.#value = new Variable(isHostExposed(store));
  }

  get(): boolean {
    return this.#value.get();
  }

  watch(changed: () => void): void {
    this.#value.watch(changed);
  }

  /** @throws STORE_FULL */
  set(isExposed: boolean): void {
    this.#store.write([{ key: exposedKey, value: isExposed ? Uint8Array.of(1) : undefined }]);
    this.#value.set(isExposed);
  }
}
