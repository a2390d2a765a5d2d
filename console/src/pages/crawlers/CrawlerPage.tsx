import { useState } from "preact/hooks";
import { aws, useQuery } from "../../api";
import { navigate, path, type RouteProps } from "../../app/router";
import { Button, Card, confirm, Facts, fmt, Loaded, Notice, Page, StatusBadge } from "../../ui";
import { describeSchedule, foldersOf, type Crawler } from "./crawler";
import { CrawlerDialog } from "./CrawlerDialog";

interface Metrics {
  LastRuntimeSeconds?: number;
  TablesCreated?: number;
  TablesUpdated?: number;
  TablesDeleted?: number;
}

export function CrawlerPage({ params: { name: Name = "" } }: RouteProps) {
  const query = useQuery((signal) => aws<{ Crawler: Crawler }>("glue", "GetCrawler", { Name }, signal), [Name], {
    every: 1000,
  });
  const [editing, setEditing] = useState(false);
  const crawler = query.data?.Crawler;
  const ready = crawler?.State === "READY";
  const call = (operation: string) => () => aws("glue", operation, { Name }).then(query.refresh);

  async function remove() {
    if (
      !(await confirm({ title: `Delete ${Name}?`, body: "The tables that it created stay.", action: "Delete crawler" }))
    )
      return;
    await aws("glue", "DeleteCrawler", { Name });
    navigate("/crawlers");
  }
  const actions = crawler && (
    <>
      <Button icon="trash" disabled={!ready} onClick={remove}>
        Delete
      </Button>
      <Button icon="edit" disabled={!ready} onClick={() => setEditing(true)}>
        Edit
      </Button>
      {ready ? (
        <Button variant="primary" icon="play" onClick={call("StartCrawler")}>
          Run
        </Button>
      ) : (
        <Button icon="stop" disabled={crawler.State !== "RUNNING"} onClick={call("StopCrawler")}>
          Stop
        </Button>
      )}
    </>
  );
  return (
    <Page
      title={Name}
      crumbs={[{ label: "Crawlers", to: "/crawlers" }]}
      badge={crawler && <StatusBadge status={crawler.State} />}
      actions={actions}
    >
      <Loaded query={query}>
        {({ Crawler: crawler }) => (
          <>
            <LastRun crawler={crawler} />
            <Card title="Settings">
              <Facts
                items={[
                  [
                    "Folders",
                    foldersOf(crawler).map((folder) => (
                      <div key={folder} class="mono">
                        {folder}
                      </div>
                    )),
                  ],
                  ["Database", crawler.DatabaseName],
                  ["Table prefix", crawler.TablePrefix],
                  ["Schedule", describeSchedule(crawler)],
                ]}
              />
            </Card>
          </>
        )}
      </Loaded>
      {editing && <CrawlerDialog crawler={crawler} onSaved={query.refresh} onClose={() => setEditing(false)} />}
    </Page>
  );
}

function LastRun({ crawler: { Name, DatabaseName, LastCrawl: last } }: { crawler: Crawler }) {
  const metrics = useQuery(
    (signal) =>
      aws<{ CrawlerMetricsList?: Metrics[] }>("glue", "GetCrawlerMetrics", { CrawlerNameList: [Name] }, signal),
    [Name, last?.StartTime, last?.Status],
    { enabled: !!last },
  ).data?.CrawlerMetricsList?.[0];
  if (!last)
    return (
      <Card title="Last run">
        <p class="muted">This crawler has not finished a run yet.</p>
      </Card>
    );
  return (
    <Card
      title="Last run"
      actions={
        <Button icon="terminal" to={path(["query"], { database: DatabaseName })}>
          Query tables
        </Button>
      }
    >
      {last.ErrorMessage && <Notice tone={last.Status === "FAILED" ? "bad" : "warn"}>{last.ErrorMessage}</Notice>}
      <Facts
        items={[
          ["Outcome", <StatusBadge status={last.Status} />],
          ["Started", fmt.dateTime((last.StartTime ?? 0) * 1000)],
          metrics && ["Duration", fmt.duration((metrics.LastRuntimeSeconds ?? 0) * 1000)],
          metrics && [
            "Tables",
            `${metrics.TablesCreated ?? 0} created, ${metrics.TablesUpdated ?? 0} updated, ${metrics.TablesDeleted ?? 0} deleted`,
          ],
        ]}
      />
    </Card>
  );
}
