const ring = "M14 8A6 6 0 1 1 2 8a6 6 0 0 1 12 0";

// Strokes on a grid of 16 by 16.
const paths = {
  overview: "M1.5 6.2h3.6v3.6H1.5zM11 2h3.5v3.5H11zM11 10.5h3.5V14H11zM5 8c4 0 2-4.2 6-4.2M5 8c4 0 2 4.2 6 4.2",
  streams: "M2 4c4-3.5 8 3.5 12 0M2 8c4-3.5 8 3.5 12 0M2 12c4-3.5 8 3.5 12 0",
  records: "M2 4h1M6 4h8M2 8h1M6 8h5M2 12h1M6 12h7",
  consumers: "M2 8h12M2 8c6 0 3-5 9-5h3M2 8c6 0 3 5 9 5h3",
  queues: "M2 4v8M5 4v8M8 4h6v8H8z",
  video: "M1.5 4h9v8h-9zM10.5 7l4-2.5v7l-4-2.5",
  functions: "M3.5 2.5H6l5 11h2.5M7.8 6.5 3 13.5",
  sql: "M5 4.5 1.5 8 5 11.5M11 4.5 14.5 8 11 11.5M9 3 7 13",
  delivery: "M1.5 8H10M7 5l3 3-3 3M10 2.5h4v11h-4",
  buckets: "M2.5 4c0-2.5 11-2.5 11 0s-11 2.5-11 0L4 12.5c.5 2 7.5 2 8 0L13.5 4",
  tables: "M2 3h12v10H2zM2 6.5h12M6.5 3v10",
  cluster: "M2 2.5h12v4.3H2zM2 9.2h12v4.3H2zM4.5 4.7h.5M4.5 11.3h.5",
  crawlers: "M2 5V2h3M11 2h3v3M14 11v3h-3M5 14H2v-3M5 6.5h6M5 9.5h4",
  jobs: "M2.5 2.5h11v11h-11zM6.5 5.5v5l4-2.5z",
  workflows: "M2 2h5v5H2zM9 9h5v5H9zM4.5 7v4.5H9",
  stacks: "M8 2 2 5l6 3 6-3zM2 8l6 3 6-3M2 11l6 3 6-3",
  alarms: "M2.5 11.5h11L12 9V6a4 4 0 0 0-8 0v3zM6.5 14h3",
  roles: "M10.7 5a2.7 2.7 0 1 1-5.4 0 2.7 2.7 0 0 1 5.4 0M2.5 14c.5-5 10.5-5 11 0",
  keys: "M8 11a3 3 0 1 1-6 0 3 3 0 0 1 6 0M7.2 8.8 13.5 2.5M11.5 4.5l2 2",
  plus: "M8 3v10M3 8h10",
  minus: "M3 8h10",
  close: "m4 4 8 8M12 4l-8 8",
  check: "m3 8.5 3.2 3.2L13 4.5",
  copy: "M5.5 5.5h8v8h-8zM2.5 10.5v-8h8",
  download: "M8 2v8M5 7l3 3 3-3M2.5 11v2.5h11V11",
  trash: "M2.5 4.5h11M6 4.5V2h4v2.5M4 4.5l.6 9.5h6.8l.6-9.5",
  edit: "m2.5 13.5.7-3.4L11 2.3 13.7 5l-7.8 7.8zM9.5 4 12 6.5",
  search: "M11.5 7a4.5 4.5 0 1 1-9 0 4.5 4.5 0 0 1 9 0M10.5 10.5 14 14",
  refresh: "M13.3 9.5A5.5 5.5 0 1 1 13 5.7M13.5 2.5V6H10",
  play: "M4.5 2.8 13 8l-8.5 5.2z",
  pause: "M5.5 3v10M10.5 3v10",
  stop: "M3.5 3.5h9v9h-9z",
  send: "M14 2 2 6.5l5 2.5 2.5 5zM7 9l3-3",
  folder: "M2 3h4l1.5 2H14v8H2z",
  file: "M3.5 2H9l3.5 3.5V14h-9zM9 2v3.5h3.5",
  chart: "M2 2.5v11h12M5 10l3-4 2.5 2L14 4",
  terminal: "m3 4 4 4-4 4M9 12h4",
  lock: "M3.5 7h9v7h-9zM5.5 7V4.5a2.5 2.5 0 0 1 5 0V7",
  warning: "M8 2 1.5 13.5h13zM8 6.5V9M8 11.3v.1",
  info: `${ring}M8 7.5V11M8 5v.1`,
  globe: `${ring}M2 8h12M8 2C4.7 5 4.7 11 8 14c3.3-3 3.3-9 0-12`,
  sun: "M10.5 8a2.5 2.5 0 1 1-5 0 2.5 2.5 0 0 1 5 0M8 1.5v1M8 13.5v1M1.5 8h1M13.5 8h1M3.4 3.4l.7.7M11.9 11.9l.7.7M3.4 12.6l.7-.7M11.9 4.1l.7-.7",
  moon: "M13.5 9.7A5.8 5.8 0 1 1 6.3 2.5a5.6 5.6 0 0 0 7.2 7.2",
  menu: "M2.5 4h11M2.5 8h11M2.5 12h11",
  signout: "M6 2.5H2.5v11H6M6 8h8M11 5l3 3-3 3",
  up: "m4 10 4-4 4 4",
  down: "m4 6 4 4 4-4",
  left: "m10 4-4 4 4 4",
  right: "m6 4 4 4-4 4",
};

export type IconName = keyof typeof paths;

export function Icon({ name, size = 16 }: { name: IconName; size?: number }) {
  return (
    <svg class="icon" width={size} height={size} viewBox="0 0 16 16" aria-hidden="true">
      <path d={paths[name]} />
    </svg>
  );
}

/** The mark, the two banks of a small stream, and the name. */
export function Logo() {
  return (
    <span class="logo">
      <svg width="24" height="24" viewBox="0 0 28 28" aria-hidden="true">
        <rect width="28" height="28" rx="7" fill="var(--accent)" />
        <path class="icon" d="M5.5 15c9 0 6-7.5 17-7.5M5.5 20.5c11 0 8-7.5 17-7.5" />
      </svg>
      Runnel
    </span>
  );
}
