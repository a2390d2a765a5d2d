import type { IconName } from "../ui";
import type { Route } from "./router";

export interface Section {
  /** The directory under src/pages, and the first segment of the section's paths. */
  id: string;
  label: string;
  icon: IconName;
  /** Starts a group in the navigation. */
  heading?: string;
  /** The name in --services that the section needs. */
  service?: string;
}

export const sections: Section[] = [
  { id: "overview", label: "Overview", icon: "overview" },
  { id: "streams", label: "Streams", icon: "streams", heading: "Ingest" },
  { id: "records", label: "Records", icon: "records", service: "browse" },
  { id: "consumers", label: "Consumers", icon: "consumers" },
  { id: "queues", label: "Queues", icon: "queues", service: "queues" },
  { id: "video", label: "Video", icon: "video", service: "video" },
  { id: "sql", label: "SQL", icon: "sql", heading: "Process", service: "sql" },
  { id: "functions", label: "Functions", icon: "functions", service: "functions" },
  { id: "delivery", label: "Delivery", icon: "delivery", service: "delivery" },
  { id: "buckets", label: "Buckets", icon: "buckets", heading: "Store", service: "buckets" },
  { id: "tables", label: "Tables", icon: "tables", service: "tables" },
  { id: "query", label: "Query", icon: "terminal", heading: "Analyze", service: "queries" },
  { id: "dashboard", label: "Dashboard", icon: "chart", service: "queries" },
  { id: "crawlers", label: "Crawlers", icon: "crawlers", service: "crawlers" },
  { id: "jobs", label: "Jobs", icon: "jobs", service: "jobs" },
  { id: "workflows", label: "Workflows", icon: "workflows", service: "jobs" },
  { id: "stacks", label: "Stacks", icon: "stacks", heading: "Operate", service: "stacks" },
  { id: "logs", label: "Logs", icon: "file", service: "logs" },
  { id: "alarms", label: "Alarms", icon: "alarms", service: "metrics" },
  { id: "roles", label: "Roles", icon: "roles", service: "identity" },
  { id: "keys", label: "Keys", icon: "keys" },
  { id: "mirrors", label: "Mirrors", icon: "copy", service: "mirrors" },
  { id: "cluster", label: "Cluster", icon: "cluster" },
];

export const sectionPath = (section?: Section) => (!section || section.id === "overview" ? "/" : `/${section.id}`);

export function sectionOf(path: string): Section | undefined {
  const [, first, , third] = path.split("/");
  const id = first === "streams" && third === "records" ? third : first || "overview";
  return sections.find((section) => section.id === id);
}

export async function loadRoutes({ id }: Section): Promise<Route[]> {
  // esbuild expands the pattern into one chunk per directory.
  return ((await import(`../pages/${id}/index.tsx`)) as { routes: Route[] }).routes;
}
