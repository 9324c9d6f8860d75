/** A table with a row of headings. */
import type { ComponentChildren } from "preact";

interface Props {
  readonly headings: readonly string[];
  /** The headings of the columns that are aligned as numbers. */
  readonly numbers: readonly string[];
  readonly children: ComponentChildren;
}

export function Table({ headings, numbers, children }: Props) {
  return (
    <table>
      <thead>
        <tr>
          {headings.map((heading) => (
            <th key={heading} class={numbers.includes(heading) ? "number" : undefined}>
              {heading}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>{children}</tbody>
    </table>
  );
}
