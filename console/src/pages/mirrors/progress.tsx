import { type MirrorProgress, MirrorState } from "../../gen/runnel/v1/mirror_pb";
import { Badge, fmt, StatusBadge } from "../../ui";

/** A mirror, a stream or a shard. */
interface Status {
  state: MirrorState;
  problem: string;
  progress?: MirrorProgress;
}

export function badge({ state, problem }: Status) {
  if (state === MirrorState.STOPPED) return <Badge tone="bad">Stopped</Badge>;
  if (state === MirrorState.COPYING && problem) return <Badge tone="bad">Stalled</Badge>;
  return <StatusBadge status={MirrorState[state] ?? "UNKNOWN"} />;
}

/** A promoted or dropped stream no longer follows its source, so it has no lag. */
const whileFollowing = (text: (progress: MirrorProgress) => string) => (row: Status) =>
  row.progress && row.state !== MirrorState.PROMOTED && row.state !== MirrorState.DROPPED ? text(row.progress) : "–";

const estimate = (p: MirrorProgress, figure: string) => (p.estimated ? `~${figure}` : figure);

function backlog(p: MirrorProgress) {
  if (p.caughtUp) return "Caught up";
  return p.lagRecords < 0 && !p.backlogDone ? "Unknown" : estimate(p, `${Math.floor(100 * p.backlogDone)}%`);
}

export const figures = {
  Progress: whileFollowing(backlog),
  Lag: whileFollowing((p) => fmt.duration(p.lagMs)),
  "Records behind": whileFollowing((p) => (p.lagRecords < 0 ? "Unknown" : estimate(p, fmt.number(p.lagRecords)))),
  Copied: (row: Status) => fmt.number(row.progress?.copiedRecords ?? 0),
};

export const progressColumns = Object.entries(figures).map(([header, cell]) => ({
  header,
  cell,
  width: 130,
  align: "right" as const,
}));
