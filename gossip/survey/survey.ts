/**
 * Asks the other hosts for their descriptions while a user looks at the mesh (`queries.ts`), and answers their questions
 * (`answers.ts`). While no user looks, this host sends no questions.
 *
 * An answer repeats the question's nonce, so an old answer is not accepted. Malformed answers, and answers without
 * a question, are counted.
 */

import type { PeerKey } from "../../base/host-id.ts";
import type { Machine } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import type { Identity } from "../../crypto/identity.ts";
import { Answers } from "./answers.ts";
import { AppliedMessages } from "./applied-messages.ts";
import { FactsMessages } from "./facts-messages.ts";
import { FlowMessages, unicast } from "./flow-messages.ts";
import { LabelMessages } from "./label-messages.ts";
import { SurveyQueries } from "./queries.ts";
import { SettingsMessages } from "./settings-messages.ts";
import type { SurveyDeps, SurveyInput, SurveyOutput, SurveyStatus } from "./survey-types.ts";
import { decodeSurveyMessage } from "./wire.ts";

export class Survey implements Machine<SurveyInput, SurveyOutput, SurveyStatus> {
  readonly #identity: Identity;
  readonly #queries: SurveyQueries;
  readonly #answers: Answers;
  readonly #flows: FlowMessages;
  readonly #settings: SettingsMessages;
  readonly #labels: LabelMessages;
  readonly #facts: FactsMessages;
  readonly #applied: AppliedMessages;
  #refused = 0;

  constructor(deps: SurveyDeps, identity: Identity) {
    this.#identity = identity;
    this.#queries = new SurveyQueries(deps);
    this.#answers = new Answers(deps);
    this.#flows = new FlowMessages(deps);
    this.#settings = new SettingsMessages(deps);
    this.#labels = new LabelMessages(deps);
    this.#facts = new FactsMessages(deps);
    this.#applied = new AppliedMessages(deps);
  }

  step(now: Millis, input: SurveyInput): readonly SurveyOutput[] {
    switch (input.kind) {
      case "wake":
        return [...this.#queries.advance(now), ...this.#answers.advance(now)];
      case "look":
        return input.once === true ? this.#queries.askOnce(now, input.except) : this.#queries.look(now);
      case "peers": {
        const others = new Set([...input.present].filter((key) => key !== this.#identity.key));
        this.#queries.peers(others);
        this.#answers.peers(others);
        this.#flows.peers(others);
        this.#settings.peers(others);
        this.#labels.peers(others);
        this.#facts.peers(others);
        return [];
      }
      case "unicast":
        return this.#receive(now, input.source, input.payload);
      case "description":
        return this.#answers.describe(now, input.description);
      case "ask-flow-page":
        return this.#flows.ask(input.host, input.after);
      case "flow-page":
        return this.#flows.answer(input.host, input.query, input.page);
      case "ask-settings":
        return this.#settings.ask(input.host);
      case "settings":
        return this.#settings.answer(input.host, input.query, input.settings);
      case "ask-labels":
        return this.#labels.ask(input.host, input.ids);
      case "labels":
        return this.#labels.answer(input.host, input.query, input.page);
      case "ask-facts":
        return this.#facts.ask(input.host, input.after);
      case "facts":
        return this.#facts.answer(input.host, input.query, input.page);
      case "ask-applied":
        return this.#applied.ask(input);
      case "end-applied":
        this.#applied.close(input.id);
        return [];
      case "applied":
        return this.#applied.answer(input.host, input.query, input.outcome);
      case "announce-probe":
        return unicast(input.host, { ...input.probe, kind: "probe" });
    }
  }

  wakeAt(): Millis {
    return Math.min(this.#queries.wakeAt(), this.#answers.wakeAt());
  }

  status(): SurveyStatus {
    const { kept: descriptions, asked } = this.#queries;
    return { descriptions, asked, refused: this.#refused };
  }

  #receive(now: Millis, source: PeerKey, payload: Uint8Array): readonly SurveyOutput[] {
    const outputs = this.#outputsFor(now, source, payload);
    if (outputs === undefined) this.#refused++;
    return outputs ?? [];
  }

  /** Decodes a survey message and hands it to its handler. Returns undefined if the payload is refused. */
  #outputsFor(now: Millis, source: PeerKey, payload: Uint8Array): readonly SurveyOutput[] | undefined {
    const message = decodeSurveyMessage(payload);
    switch (message?.kind) {
      case undefined:
        return undefined;
      case "query":
        return this.#answers.asked(now, source, message);
      case "answer":
        return this.#queries.answered(now, source, message) ? [] : undefined;
      case "settingsQuery":
        return this.#settings.asked(now, source, message);
      case "settingsAnswer":
        return this.#settings.answered(source, message);
      case "labelsQuery":
        return this.#labels.asked(now, source, message);
      case "labelsAnswer":
        return this.#labels.answered(source, message);
      case "factsQuery":
        return this.#facts.asked(now, source, message);
      case "factsAnswer":
        return this.#facts.answered(source, message);
      case "appliedQuery":
        return this.#applied.asked(now, source, message);
      case "appliedAnswer":
        return this.#applied.answered(now, source, message);
      case "pageQuery":
      case "pageAnswer":
      case "probe":
        return this.#flows.receive(now, source, message);
    }
  }
}
