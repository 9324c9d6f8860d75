/** Finds the word that a user probably meant, for "did you mean". Pure. */

/** Returns the most similar candidate, or undefined if none is within one typo for every three letters. */
export function similarWord(word: string, candidates: readonly string[]): string | undefined {
  const typosMax = Math.max(1, Math.floor(word.length / 3));
  return candidates
    .map((candidate) => ({ candidate, typos: editDistance(word, candidate) }))
    .filter(({ typos }) => typos <= typosMax)
    .sort((a, b) => a.typos - b.typos)[0]?.candidate;
}

/** Counts insertions, deletions, substitutions and swaps of adjacent letters (the optimal string alignment distance). */
function editDistance(a: string, b: string): number {
  const rows: number[][] = [];
  const at = (i: number, j: number) => rows[i]?.[j] ?? Number.POSITIVE_INFINITY;
  for (let i = 0; i <= a.length; i++) {
    const row = [i];
    rows.push(row);
    for (let j = 1; j <= b.length; j++) {
      const substituted = at(i - 1, j - 1) + (a[i - 1] === b[j - 1] ? 0 : 1);
      const isSwap = a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1];
      const swapped = isSwap ? at(i - 2, j - 2) + 1 : Number.POSITIVE_INFINITY;
      row.push(Math.min(at(i - 1, j) + 1, at(i, j - 1) + 1, substituted, swapped));
    }
  }
  return at(a.length, b.length);
}
