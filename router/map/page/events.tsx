/** The mesh's events of the last hour: a bar for each minute, a slider, and the events around the chosen time. */
import { useComputed, useSignal } from "@preact/signals";
import { EventsChart } from "./events-chart.tsx";
import { count, formatTime } from "./format.ts";
import { events, mesh } from "./live.ts";
import { titleOf } from "./mesh.ts";
import { search } from "./place.ts";
import { Scroll } from "./scroll.tsx";
import { type HostEvent, timelineOf } from "./timeline.ts";

const minutes = 60;
const minuteMs = 60_000;
const shownMax = 500;

export function Events() {
  /** How many minutes ago; 0: until now. */
  const ago = useSignal(0);
  const found = useComputed(() => {
    const wanted = search.value.trim().toLowerCase();
    const timeline = mesh.value === undefined ? [] : timelineOf(events.value, mesh.value);
    return timeline.filter((event) => textOf(event).toLowerCase().includes(wanted));
  });
  // Whole minutes, so that the bars do not move.
  const end = (Math.floor(Date.now() / minuteMs) + 1) * minuteMs;
  const until = end - ago.value * minuteMs;
  const shown = found.value.filter(({ time }) => time < until).toReversed();
  return (
    <section class="events" aria-label="Events">
      <EventsChart events={found.value} end={end} minutes={minutes} until={until} />
      <label class="scrub">
        <input
          type="range"
          min={-minutes + 1}
          max={0}
          value={-ago.value}
          aria-valuetext={ago.value === 0 ? "now" : `${count(ago.value, "minute")} ago`}
          onInput={({ currentTarget }) => {
            ago.value = -Number(currentTarget.value);
          }}
        />
        {ago.value === 0 ? "Until now" : `Until ${formatTime(until).slice(0, 5)}`}: {count(shown.length, "event")}
      </label>
      <Scroll name="Events, newest first">
        <ol>
          {shown.slice(0, shownMax).map((event, index) => (
            <li key={`${event.time} ${event.name} ${shown.length - index}`} class={event.level}>
              <time dateTime={new Date(event.time).toISOString()}>{formatTime(event.time)}</time>
              <b>{event.name}</b>
              <span>{factsOf(event)}</span>
            </li>
          ))}
        </ol>
        {shown.length === 0 && <p class="empty">Nothing happened.</p>}
      </Scroll>
    </section>
  );
}

function textOf(event: HostEvent): string {
  return `${event.name} ${event.level} ${factsOf(event)}`;
}

/** The event's host and facts, with nicknames in place of peer names, and shortened keys. */
function factsOf({ host, facts }: HostEvent): string {
  const hosts = mesh.value?.hosts ?? new Map();
  const texts = Object.entries(facts).map(
    ([key, value]) => `${key} ${titleOf(hosts, String(value)).replace(/^([0-9a-f]{8})[0-9a-f]{24,}$/, "$1…")}`,
  );
  return [host, ...texts].join(", ");
}
