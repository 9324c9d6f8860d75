/**
 * The additions of a plausible next release, as edits of the sources. Each follows the recipe in
 * docs/design/compatibility.md. `additions.test.ts` fails as soon as an edit no longer fits.
 */

/** Replaces the first occurrence of `find` in `file`. */
export interface Edit {
  readonly file: string;
  readonly find: string;
  readonly replace: string;
}

/** A confinement to this network stands for one that uses a new term of membership. */
export const networkOfNewTerm = "next";

const after = (file: string, find: string, added: string): Edit => ({ file, find, replace: find + added });
const before = (file: string, find: string, added: string): Edit => ({ file, find, replace: added + find });

export const edits: readonly Edit[] = [
  after("package.json", '"version": "', "1"),
  after("api/feature-level.ts", "export const featureLevel: number = ", "1 + "),

  // The selector operator StartsWith, and the field `log` in a rule of a ClusterNetworkPolicy.
  after("features/policy/objects/fields.ts", "operator: oneOf(", '"StartsWith", '),
  before("features/policy/objects/fields.ts", 'operator === "In" ||', 'operator === "StartsWith" || '),
  before(
    "features/policy/objects/selector.ts",
    'case "In":',
    'case "StartsWith": return [...values].some((start) => value?.startsWith(start));\n',
  ),
  after("features/policy/objects/read-cluster-policy.ts", "const ruleFields = {", "log: v.optional(v.boolean()),"),
  before("features/policy/objects/levels.ts", "import { firstLevel }", importOfLevel("../../..")),
  after(
    "features/policy/objects/levels.ts",
    "ReadonlyMap<string, number> = new Map([",
    '["operator=StartsWith", nextLevel], ["log", nextLevel],',
  ),

  // A term of membership.
  after(
    "mesh/members/terms.ts",
    "isUsedBy(terms: NamedTerms): boolean }[] = [",
    `{ level: featureLevel, isUsedBy: ({ networks }) => networks?.some(({ name }) => name === "${networkOfNewTerm}") },`,
  ),

  // Additions that restrict nothing: a field in a container's entry, an option, and a confined host's kind of value.
  after("features/containers/record-entry.ts", '      kind: "container",\n', 'zone: "a",\n'),
  after("api/launch-options.ts", "const table = {", 'motd: { value: "TEXT", default: "hello", help: "a greeting" },'),
  after("features/networks/limit-report.ts", '"KEY/network-limit', "-2"),
];

function importOfLevel(root: string): string {
  return `import { featureLevel as nextLevel } from "${root}/api/feature-level.ts";\n`;
}
