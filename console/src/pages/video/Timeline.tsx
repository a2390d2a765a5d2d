import { fmt, Notice } from "../../ui";
import { maxFragmentMs, minute, type Span } from "./recordings";

interface Props {
  view: Span;
  /** The recorded parts, in order. */
  spans: Span[];
  /** The start of the chosen minute; undefined means live. */
  at?: number;
  playhead?: number;
  onPick: (at?: number) => void;
}

const listedGaps = 5;

const describe = ({ from, to }: Span) => `${fmt.time(from)} to ${fmt.time(to)} (${fmt.duration(to - from)})`;

export function Timeline({ view, spans, at, playhead, onPick }: Props) {
  const length = view.to - view.from;
  const value = at ?? view.to;
  const gaps = spans.slice(1).map((span, i) => ({ from: spans[i]?.to ?? 0, to: span.from }));
  const tail = { from: spans.at(-1)?.to ?? Infinity, to: Math.min(view.to, Date.now()) };
  const stopped = tail.to - tail.from > maxFragmentMs; // A shorter tail may still be on its way.
  const recorded = spans.some(({ from, to }) => from <= value && value < to);
  const place = ({ from, to }: Span) => ({
    left: `${((from - view.from) / length) * 100}%`,
    width: `${((to - from) / length) * 100}%`,
  });

  function press(event: KeyboardEvent) {
    const targets: Record<string, number | undefined> = {
      ArrowLeft: value - 10_000,
      ArrowDown: value - 10_000,
      ArrowRight: at && at + 10_000,
      ArrowUp: at && at + 10_000,
      PageDown: spans.findLast(({ from }) => from < value)?.from ?? at,
      PageUp: spans.find(({ from }) => from > value)?.from ?? at,
      Home: Math.max(spans[0]?.from ?? 0, view.from),
      End: undefined,
    };
    if (!(event.key in targets) || event.altKey || event.ctrlKey || event.metaKey) return;
    event.preventDefault();
    onPick(targets[event.key]);
  }
  return (
    <div class="video-history">
      <div
        class="video-timeline"
        role="slider"
        tabIndex={0}
        aria-label="Timeline"
        aria-describedby="video-help"
        aria-valuemin={0}
        aria-valuemax={length / 1000}
        aria-valuenow={Math.round((value - view.from) / 1000)}
        aria-valuetext={at ? `${fmt.dateTime(at)}, ${recorded ? "recorded" : "no video"}` : "Live"}
        onKeyDown={press}
        onClick={({ clientX, currentTarget }) => {
          const { left, width } = currentTarget.getBoundingClientRect();
          onPick(Math.round(view.from + ((clientX - left) / width) * length));
        }}
      >
        {spans.map((span) => (
          <i key={span.from} class="video-recorded" style={place(span)} title={`Recorded: ${describe(span)}`} />
        ))}
        {gaps.map((gap) => (
          <i key={gap.from} class="video-gap" style={place(gap)} title={`Gap: ${describe(gap)}`} />
        ))}
        {stopped && <i class="video-gap" style={place(tail)} title={`No video: ${describe(tail)}`} />}
        {at && <i class="video-choice" style={place({ from: at, to: at + minute })} />}
        {playhead && <i class="video-playhead" style={place({ from: playhead, to: playhead })} />}
      </div>
      <div class="video-axis muted" aria-hidden="true">
        {[0, 1, 2, 3, 4].map((i) => (
          <span key={i}>{fmt.time(view.from + (length * i) / 4)}</span>
        ))}
      </div>
      {stopped && !at && <Notice tone="warn">No video since {fmt.time(tail.from)}.</Notice>}
      {gaps.length > 0 && (
        <p>
          {fmt.plural(gaps.length, "gap")}
          {gaps.length > listedGaps && ", most recently"}: {gaps.slice(-listedGaps).map(describe).join(", ")}.
        </p>
      )}
      <p id="video-help" class="muted">
        Click to play a minute. Arrow keys move by 10 seconds, Page Up and Page Down between recordings, and End to
        live.
      </p>
    </div>
  );
}
