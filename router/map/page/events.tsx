/** The mesh's events of the last hour, newest first. */
import { formatTime } from "./format.ts";
import { type Mesh, titleOf } from "./mesh.ts";
import { isFound } from "./place.ts";
import { Scroll } from "./scroll.tsx";

export function Events({ mesh: { view, hosts } }: { readonly mesh: Mesh }) {
  const found = view.events.filter(({ text }) => isFound(text));
  return (
    <section class="events" aria-label="Events">
      <Scroll name="Events, newest first">
        <ol>
          {found.map(({ time, host, warning, text }, index) => (
            <li key={found.length - index}>
              <time dateTime={new Date(time).toISOString()}>{formatTime(time)}</time>
              <span class={warning ? "lossy" : ""}>{text}</span>
              <small>reported by {titleOf(hosts, host)}</small>
            </li>
          ))}
        </ol>
        {found.length === 0 && <p class="empty">No events in the last hour.</p>}
      </Scroll>
    </section>
  );
}
