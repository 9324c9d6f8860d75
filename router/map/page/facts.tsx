/** Lists of labelled values in the side panel. */

interface FactsProps {
  /** The values to list, by their label. A label without a value is left out. */
  readonly facts: Readonly<Record<string, string | null | undefined>>;
}

export function Facts({ facts }: FactsProps) {
  return (
    <dl>
      {Object.entries(facts).map(
        ([name, value]) => value && [<dt key={name}>{name}</dt>, <dd key={value}>{value}</dd>],
      )}
    </dl>
  );
}

export function Ids({ facts }: FactsProps) {
  return (
    <details class="ids">
      <summary>Ids and keys</summary>
      <Facts facts={facts} />
    </details>
  );
}
