import { plainName, useQuery } from "../../api";
import { Link, links, useParam } from "../../app/router";
import type { Application, ApplicationActivity } from "../../gen/runnel/v1/sql_pb";
import { Badge, Button, Card, Empty, fmt, Loaded, Page, SearchInput, StatusBadge, Table } from "../../ui";
import { draftIds } from "./draft";
import { idOf, nameOf, queryLink, ResourceLink, resourceOf } from "./resources";
import { queryPath, sql } from "./service";

async function listApplications(signal: AbortSignal) {
  const all: Application[] = [];
  let after = "";
  do {
    const page = await sql.listApplications({ after }, { signal });
    all.push(...page.applications);
    after = page.next;
  } while (after);
  return all;
}

export function ApplicationStatus({ application: a }: { application: Application }) {
  if (a.status === "READY")
    return a.stopReason ? <Badge tone="bad">Failed</Badge> : <Badge tone="neutral">Stopped</Badge>;
  return a.activity?.problems.length ? <Badge tone="warn">Delayed</Badge> : <StatusBadge status={a.status} />;
}

const figure = (header: string, value: (a: ApplicationActivity) => number, format: (n: number) => string) => ({
  header,
  align: "right" as const,
  width: 100,
  cell: (a: Application) => (a.activity ? format(value(a.activity)) : "–"),
  sort: (a: Application) => (a.activity ? value(a.activity) : -1),
});

function Outputs({ application }: { application: Application }) {
  if (!application.definition) return null;
  const [first, ...others] = application.definition.outputs;
  return (
    <>
      <ResourceLink resource={first?.destination} />
      {others.length > 0 && ` and ${others.length} more`}
    </>
  );
}

function UnsavedQueries() {
  const sources = draftIds().flatMap((id) => resourceOf(id) ?? []);
  if (sources.length === 0) return null;
  return (
    <div class="toolbar">
      <span class="muted">Continue an unsaved query</span>
      {sources.map((source) => (
        <Button key={idOf(source)} small icon="edit" to={queryLink(source)}>
          {nameOf(source)}
        </Button>
      ))}
    </div>
  );
}

export function Applications() {
  const query = useQuery(listApplications, [], { every: 3000 });
  const [search, setSearch] = useParam("q", "");
  return (
    <Page
      title="SQL"
      description="Query a stream as records arrive, and save the query as an application that keeps running."
      actions={
        <Button variant="primary" icon="plus" to={queryPath}>
          New query
        </Button>
      }
    >
      <UnsavedQueries />
      <Loaded query={query}>
        {(all) =>
          all.length === 0 ? (
            <Card>
              <Empty
                icon="sql"
                title="No applications in this region"
                action={<Button to={queryPath}>Query a stream</Button>}
              >
                Choose a source, try some SQL on its records, and save it when the results look right.
              </Empty>
            </Card>
          ) : (
            <Card
              flush
              title="Applications"
              actions={<SearchInput label="Filter applications" value={search} onValue={setSearch} />}
            >
              <Table
                label="Applications"
                rowKey={(a) => a.name}
                empty="No application matches the filter."
                rows={all.filter((a) => plainName(a.name).toLowerCase().includes(search.toLowerCase()))}
                columns={[
                  {
                    header: "Name",
                    width: "1.5fr",
                    cell: (a) => <Link to={links.application(plainName(a.name))}>{plainName(a.name)}</Link>,
                    sort: (a) => a.name,
                  },
                  {
                    header: "Status",
                    width: 120,
                    cell: (a) => <ApplicationStatus application={a} />,
                    sort: (a) => a.status,
                  },
                  {
                    header: "Source",
                    cell: (a) => a.definition && <ResourceLink resource={a.definition.input?.source} />,
                  },
                  { header: "Output", cell: (a) => <Outputs application={a} /> },
                  figure("Records in", (a) => a.inputRecordsPerSecond, fmt.rate),
                  figure("Rows out", (a) => a.outputRowsPerSecond, fmt.rate),
                  figure("Errors", (a) => a.errorRowsPerSecond, fmt.rate),
                  figure("Lag", (a) => Number(a.progress?.lagMs ?? 0), fmt.duration),
                ]}
              />
            </Card>
          )
        }
      </Loaded>
    </Page>
  );
}
