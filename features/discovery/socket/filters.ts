/**
 * The query parameter `filters` of Docker's API. An item must pass every filter. It passes a filter if it matches any
 * of the values, except for `label`, where it must match all of them.
 */
import { isFields, parseJson } from "../../../base/json/values.ts";
import { type Catalog, type Entry, healthOf } from "./catalog.ts";
import { HttpRefusal } from "./refusal.ts";

/** The values of each filter, by its name. No list is empty. */
export type Filters = ReadonlyMap<string, readonly string[]>;

type Test<Item> = (item: Item) => boolean;
/** For each supported filter, the function that compiles one of its values. */
type Vocabulary<Item> = Readonly<Record<string, (value: string) => Test<Item>>>;

/** The most values in one request. Each is compared with every container. */
export const valuesMax = 64;

/**
 * Parses both of Docker's notations: `{"label":["a"]}` and `{"label":{"a":true}}`.
 * @throws Refusal
 */
export function parseFilters(text: string): Filters {
  const sent = text === "" || text === "null" ? {} : parseJson(text);
  const malformed = new HttpRefusal(400, 'invalid filter: expected JSON such as {"label":["key=value"]}');
  if (!isFields(sent)) throw malformed;
  const filters = new Map<string, readonly string[]>();
  let count = 0;
  for (const [name, given] of Object.entries(sent)) {
    const isSet = isFields(given) && Object.values(given).every((flag) => typeof flag === "boolean");
    const values: unknown = isSet ? Object.keys(given) : (given ?? []);
    if (!Array.isArray(values) || !values.every((value) => typeof value === "string")) throw malformed;
    if (values.length > 0) filters.set(name, values);
    count += values.length;
  }
  if (count > valuesMax)
    throw new HttpRefusal(400, `invalid filter: ${count} values, but at most ${valuesMax} are allowed`);
  return filters;
}

/** @throws Refusal */
export function containerTest(filters: Filters, catalog: Catalog): Test<Entry> {
  return compile<Entry>(filters, {
    ancestor: imageTest,
    expose: portTest,
    health(value) {
      assertAmong("health", value, ["healthy", "unhealthy", "starting", "none"]);
      return (entry) => healthOf(entry) === value;
    },
    id: (value) => (entry) => entry.id.startsWith(value),
    label: labelTest,
    name(value) {
      const matches = compilePattern(value);
      return ({ name }) => matches(name) || matches(`/${name}`);
    },
    network: (value) => () => namesNetwork(catalog, value),
    status(value) {
      assertAmong("status", value, ["created", "restarting", "running", "removing", "paused", "exited", "dead"]);
      return () => value === "running";
    },
  });
}

/** @throws Refusal */
export function eventTest(filters: Filters): Test<Entry & { readonly action: string }> {
  return compile<Entry & { readonly action: string }>(filters, {
    container: (value) => (event) => event.name === value || event.id.startsWith(value),
    event: (value) => (event) => event.action === value || event.action.startsWith(`${value}:`),
    image: imageTest,
    label: labelTest,
    scope: (value) => () => value === "local",
    type: (value) => () => value === "container",
  });
}

/** @throws Refusal */
export function networkTest(filters: Filters): Test<Catalog> {
  return compile<Catalog>(filters, {
    driver: (value) => () => value === "weave",
    id: (value) => (catalog) => catalog.networkId.startsWith(value),
    label: () => () => false,
    name(value) {
      const matches = compilePattern(value);
      return (catalog) => matches(catalog.networkName);
    },
    scope: (value) => () => value === "local",
    type: (value) => () => value === "custom",
  });
}

/** Whether the text is the network's name, its id, or a prefix of the id. */
export function namesNetwork({ networkName, networkId }: Catalog, text: string): boolean {
  return text === networkName || (text !== "" && networkId.startsWith(text));
}

function compile<Item>(filters: Filters, vocabulary: Vocabulary<Item>): Test<Item> {
  const tests = Array.from(filters, ([name, values]): Test<Item> => {
    const compileValue = Object.hasOwn(vocabulary, name) ? vocabulary[name] : undefined;
    if (compileValue === undefined)
      throw new HttpRefusal(400, `invalid filter '${name}': use ${Object.keys(vocabulary).join(", ")}`);
    const ofValues = values.map(compileValue);
    return (item) => (name === "label" ? ofValues.every((test) => test(item)) : ofValues.some((test) => test(item)));
  });
  return (item) => tests.every((test) => test(item));
}

function assertAmong(name: string, value: string, valid: readonly string[]): void {
  if (!valid.includes(value)) throw new HttpRefusal(400, `invalid filter '${name}=${value}': use ${valid.join(", ")}`);
}

function labelTest(text: string): Test<Entry> {
  const [key = "", value] = text.split(/=(.*)/s);
  return ({ container: { labels } }) => Object.hasOwn(labels, key) && (value === undefined || labels[key] === value);
}

/** Matches an image's name, with or without its tag. */
function imageTest(name: string): Test<Entry> {
  return ({ container: { image } }) => image === name || image.startsWith(`${name}:`);
}

function portTest(text: string): Test<Entry> {
  const [, first, last = first, wanted = "tcp"] = /^(\d+)(?:-(\d+))?(?:\/(tcp|udp|sctp))?$/.exec(text) ?? [];
  if (first === undefined) throw new HttpRefusal(400, `invalid filter 'expose=${text}': use PORT[-PORT][/PROTOCOL]`);
  const [from, to] = [Number(first), Number(last)];
  return ({ container }) =>
    container.exposedPorts.some(({ port, protocol }) => protocol === wanted && port >= from && port <= to);
}

/**
 * Compiles a regular expression that has no operators but `^`, `$`, `.` and `.*`. Docker accepts any expression, but
 * JavaScript's engine backtracks, so a client could stall the router with one.
 * @throws Refusal
 */
export function compilePattern(pattern: string): Test<string> {
  const [, start, body, end] = /^(\^?)((?:[\w@/-]|\\[.@/-]|\.\*?)*)(\$?)$/.exec(pattern) ?? [];
  if (body === undefined)
    throw new HttpRefusal(400, `invalid filter 'name=${pattern}': only the operators ^ $ . and .* are supported`);
  // The parts between the wildcards have fixed lengths, so the leftmost match of each is always the best one.
  const sources = `${start}${body}${end}`.split(".*").filter((source) => source !== "");
  const parts = sources.map((source) => new RegExp(source, "gs"));
  return (text) => {
    let position = 0;
    return parts.every((part) => {
      part.lastIndex = position;
      const isFound = part.test(text);
      position = part.lastIndex;
      return isFound;
    });
  };
}
