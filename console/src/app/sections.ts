import type { IconName } from "../ui";
import type { Route } from "./router";

export interface Section {
  /** The directory under src/pages, and the first segment of the section's paths. */
  id: string;
  label: string;
  icon: IconName;
  /** Starts a group in the navigation. */
  heading?: string;
}

export const sections: Section[] = [
  { id: "overview", label: "Overview", icon: "overview" },
  { id: "streams", label: "Streams", icon: "streams", heading: "Ingest" },
  { id: "records", label: "Records", icon: "records" },
  { id: "consumers", label: "Consumers", icon: "consumers" },
  { id: "queues", label: "Queues", icon: "queues" },
  { id: "sql", label: "SQL", icon: "sql", heading: "Process" },
  { id: "functions", label: "Functions", icon: "functions" },
  { id: "delivery", label: "Delivery", icon: "delivery" },
  { id: "buckets", label: "Buckets", icon: "buckets", heading: "Store" },
  { id: "tables", label: "Tables", icon: "tables" },
  { id: "query", label: "Query", icon: "terminal", heading: "Analyze" },
  { id: "dashboard", label: "Dashboard", icon: "chart" },
  { id: "crawlers", label: "Crawlers", icon: "crawlers" },
  { id: "cluster", label: "Cluster", icon: "cluster", heading: "Operate" },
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
