/** Parses our Markdown for tests: fenced blocks, anchors of headings, links, and the commands of `weave`. */

export interface Block {
  /** The word after the opening fence: `sh`, `json`, or empty. */
  readonly language: string;
  /** Without the fences. */
  readonly text: string;
}

const fence = /^```(.*)\n([\s\S]*?)^```$/gm;

export function blocksOf(markdown: string): readonly Block[] {
  return [...markdown.matchAll(fence)].map(([, language = "", text = ""]) => ({ language, text }));
}

/** Fragments that lead to headings, as GitHub makes them. */
export function fragmentsOf(markdown: string): ReadonlySet<string> {
  const fragments = new Set<string>();
  for (const [, heading = ""] of markdown.replace(fence, "").matchAll(/^#{1,6} (.+)$/gm)) {
    const shown = heading.replace(/\[([^\]]*)\]\([^)]*\)/g, "$1").toLowerCase();
    const plain = shown.replace(/[^\p{L}\p{N}\s_-]/gu, "").replaceAll(" ", "-");
    let fragment = plain;
    for (let again = 1; fragments.has(fragment); again++) fragment = `${plain}-${again}`;
    fragments.add(fragment);
  }
  return fragments;
}

/** Targets of links and pictures, but for those that lead out of the repository. */
export function linksOf(markdown: string): readonly string[] {
  const prose = markdown.replace(fence, "").replace(/`[^`\n]*`/g, "");
  return [...prose.matchAll(/\]\(\s*([^)\s]+)[^)]*\)/g)]
    .map(([, target = ""]) => target)
    .filter((target) => !/^[a-z]+:/.test(target));
}

export interface Invocation {
  /** The words after `weave`: commands and their arguments. Empty for `weave --install`. */
  readonly words: readonly string[];
  readonly flags: readonly string[];
}

/** Where a command begins: at the start of a line, behind a prompt, and wherever a shell or a program takes another one. */
const invocation =
  /(?:^|[|;&(]\s*|\$\(|\s--\s|\b(?:do|then|exec|sudo|time)\s)(?:\S*[#$]\s+)?(?:\.\/)?weave(?=\s|$)([^\n|;&)>]*)/gm;

/** In fenced blocks, indented ones, and code within sentences. */
export function invocationsIn(markdown: string): readonly Invocation[] {
  const prose = markdown.replace(fence, "");
  const code = [
    ...blocksOf(markdown).map(({ text }) => text),
    ...[...prose.matchAll(/^ {4}(.+)$/gm)].map(([, line = ""]) => line),
    ...[...prose.matchAll(/`([^`]+)`/g)].map(([, span = ""]) => span.replaceAll("\n", " ")),
  ];
  return code.flatMap((text) =>
    [...text.replaceAll("\\\n", " ").matchAll(invocation)].map(([, rest = ""]) => read(rest)),
  );
}

/** Words after `--` or `#` are not for weave. */
function read(rest: string): Invocation {
  const [own = ""] = rest.split(/\s(?:--|#)(?:\s|$)/);
  const all = own.split(/[\s[\]]+/).filter((word) => word !== "");
  const isCommand = all[0]?.startsWith("-") === false;
  return {
    words: isCommand ? all.filter((word) => !word.startsWith("-")) : [],
    flags: all.flatMap((word) => /^--[a-z][a-z-]*/.exec(word) ?? []),
  };
}

/** Source files that the text names by a path, in backquotes. */
export function pathsIn(markdown: string): readonly string[] {
  return [...markdown.matchAll(/`([\w.-]+\/[\w./-]*\.(?:cc|h|js|json|proto|sh|ts|yaml))`/g)].map(
    ([, path = ""]) => path,
  );
}
