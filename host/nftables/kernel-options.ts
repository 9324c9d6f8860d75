/**
 * Finds the kernel options that nftables objects need, for error messages. The kernel reports a missing option only as
 * ENOENT or EOPNOTSUPP, which does not help a user.
 */
import { kernelOptions, type OptionId } from "../kernel/options.ts";
import type { TableFamily } from "./compile.ts";
import type { Expression } from "./expressions.ts";

/** NFT_FIB_RESULT_OIF: the `fib` expression returns the route's output interface, as a reverse path check needs. */
const fibResultOif = 1;

/** Returns the kernel options that a table of this family needs. */
export function optionsOfTable(family: TableFamily): readonly OptionId[] {
  return [`${family}Tables`].filter(isOption);
}

/** Returns the kernel options that a base chain of this type and hook needs. */
export function optionsOfHook({ type, hook }: { readonly type: string; readonly hook: string }): readonly OptionId[] {
  return [type, hook].filter(isOption);
}

/** Returns the kernel options that a rule's expressions need. */
export function optionsOfRule(expressions: readonly Expression[]): readonly OptionId[] {
  const names = expressions.map((expression): string =>
    expression.name === "fib" && expression.result === fibResultOif ? "reversePath" : expression.name,
  );
  // Leave out `counter` and `objref`, because newer kernels have them built in and offer no option for them.
  return [...new Set(names)].filter((name) => name !== "counter" && name !== "objref").filter(isOption);
}

function isOption(name: string): name is OptionId {
  return name in kernelOptions;
}
