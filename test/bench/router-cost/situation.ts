/** A situation of `--router-cost`: something that happens in a mesh, and the figures that say what it costs a router. */

/** One round's value for each figure. The key is the figure's title with its unit, such as "written for a job, kB". */
export type Reading = Readonly<Record<string, number>>;

export interface Situation {
  readonly name: string;
  readonly what: string;
  /**
   * Plays one round in a lab of its own, and removes that lab whatever happens.
   * `weave` is the path of a packaged command. It may be that of an older commit, so use only long-standing commands.
   */
  measure(weave: string, signal: AbortSignal): Promise<Reading>;
}
