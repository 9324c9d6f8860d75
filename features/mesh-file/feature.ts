/** Serves the settings that `weave apply`, `weave diff` and `weave export` read (decision 0181). */
import { apiError } from "../../api/error.ts";
import { utf8Encode } from "../../base/bytes.ts";
import type { SettingsOutput } from "../../gossip/survey/survey-types.ts";
import { pageBytesMax } from "../../gossip/survey/wire.ts";
import type { Feature } from "../feature.ts";
import { trustedKeys } from "../policy/objects/trusted-keys.ts";
import { OtherSettings } from "./other-settings.ts";
import { ownSettings, type SettingsDeps, settingsView } from "./present-settings.ts";

export class MeshFileFeature implements Feature {
  readonly name = "mesh file";
  readonly handlers: NonNullable<Feature["handlers"]> = {
    "GET /v1/settings": async (_request, signal) => {
      if (this.#deps.ipam().range === undefined) await this.#deps.awaitRing(signal);
      return settingsView(this.#deps);
    },
    "GET /v1/settings/hosts": () => {
      const { self, isAdmin } = this.#deps;
      if (!isAdmin(self))
        throw apiError(
          "NOT_AN_ADMIN",
          "only an admin can read the settings of other hosts. Run this command on an admin host",
        );
      return this.#others.fetch(this.#members().flatMap(({ peer }) => (peer === self ? [] : peer)));
    },
    "PUT /v1/settings/trusted": async ({ key, name }) => {
      const member = this.#members().find((host) => host.peer === key && host.name === name);
      if (member === undefined)
        throw apiError("PEER_UNKNOWN", `no member has both the name ${name} and the key ${key}`, { peer: name });
      return { changed: await trustedKeys.on(this.#deps).change({ host: member.peer, id: name.toLowerCase() }, {}) };
    },
  };
  readonly #deps: SettingsDeps;
  readonly #others: OtherSettings;

  constructor(deps: SettingsDeps) {
    this.#deps = deps;
    this.#others = new OtherSettings({ ...deps, ask: (host) => deps.survey.send({ kind: "ask-settings", host }) });
    deps.survey.watch((output) => {
      if (output.kind === "settings-received") this.#others.received(output.host, output.settings);
      if (output.kind === "settings-wanted") this.#answer(output);
    });
  }

  #answer({ host, query }: Extract<SettingsOutput, { readonly kind: "settings-wanted" }>): void {
    const whole = utf8Encode(JSON.stringify(ownSettings(this.#deps)));
    // Truncated settings would look complete, so oversized settings are sent as an empty response. That is invalid,
    // and makes `weave export` fail with this host's name.
    const settings = whole.length <= pageBytesMax ? whole : new Uint8Array();
    this.#deps.survey.send({ kind: "settings", host, query, settings });
  }

  #members() {
    return this.#deps.members().hosts.filter(({ state }) => state !== "removed");
  }
}
