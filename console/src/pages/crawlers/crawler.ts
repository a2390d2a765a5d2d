/** The parts of Glue's Crawler that the console uses. Times are in seconds. */
export interface Crawler {
  Name: string;
  State: string;
  DatabaseName?: string;
  TablePrefix?: string;
  Targets?: { S3Targets?: { Path: string; Exclusions?: string[] }[] };
  Schedule?: { ScheduleExpression?: string; State?: string };
  LastCrawl?: { Status: string; ErrorMessage?: string; StartTime?: number };
}

export const foldersOf = (crawler?: Crawler) => (crawler?.Targets?.S3Targets ?? []).map(({ Path }) => Path);

export const schedules = [
  { value: "", label: "On demand" },
  { value: "cron(0/5 * * * ? *)", label: "Every 5 minutes" },
  { value: "cron(0 * * * ? *)", label: "Every hour" },
  { value: "cron(0 0 * * ? *)", label: "Daily at 00:00 UTC" },
];

export function describeSchedule({ Schedule }: Crawler) {
  const expression = Schedule?.ScheduleExpression ?? "";
  const text = schedules.find(({ value }) => value === expression)?.label ?? expression;
  return expression && Schedule?.State === "NOT_SCHEDULED" ? `${text} (paused)` : text;
}
