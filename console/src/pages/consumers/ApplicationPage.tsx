import { useMemo, useState } from "preact/hooks";
import { fullName, plainName, useQuery } from "../../api";
import { Link, links, type RouteProps, useParam } from "../../app/router";
import { Button, fmt, Loaded, Notice, Page, Select } from "../../ui";
import { listStreams } from "../streams/data";
import { KclReader, maxItems } from "./kcl";
import { LeaseView } from "./LeaseView";

export function ApplicationPage({ params: { table = "" } }: RouteProps) {
  const [chosen, choose] = useParam("stream", "");
  const reader = useMemo(() => new KclReader(), []);
  const [every, setEvery] = useState(5000);
  const query = useQuery(
    async (signal) => {
      const application = await reader.load(fullName(table), chosen && fullName(chosen), signal);
      if (application.leases.length > 1000) setEvery(30_000); // each poll scans the table
      return application;
    },
    [table, chosen],
    { every },
  );
  const all = useQuery(listStreams, []);
  const [source, ...others] = query.data?.streams.map(plainName) ?? [];
  const options = [{ value: "", label: "Detect the stream" }, ...(all.data ?? []).map((s) => plainName(s.name))];

  return (
    <Page
      title={table}
      crumbs={[{ label: "Consumers", to: "/consumers" }]}
      description={
        <>
          KCL application
          {source && (
            <>
              {" "}
              that reads <Link to={links.stream(source)}>{source}</Link>
            </>
          )}
          {others.length > 0 && ` and ${fmt.plural(others.length, "other stream")}`}
        </>
      }
      actions={
        <>
          {!query.data?.multiStream && <Select label="Stream" value={chosen} onValue={choose} options={options} />}
          <Button to={links.table(table)}>Open lease table</Button>
        </>
      }
    >
      <Loaded query={query}>
        {({ leases, workers, truncated }) => (
          <>
            {!source && leases.length > 0 && (
              <Notice tone="info" title="Choose the stream to see the lag">
                A lease table does not name its stream, and this one's checkpoints do not identify it.
              </Notice>
            )}
            {truncated && leases.length > 0 && (
              <Notice tone="warn" title="Some leases are missing">
                This page reads about {fmt.number(maxItems)} items of a lease table.
              </Notice>
            )}
            <LeaseView name={table} leases={leases} members={{ label: "Workers", count: workers }} />
          </>
        )}
      </Loaded>
    </Page>
  );
}
