import { client, isDenied, useQuery } from "../../api";
import { Link, path, type Route } from "../../app/router";
import { MirrorService } from "../../gen/runnel/v1/mirror_pb";
import { Badge, Card, Empty, FilteredList, Page } from "../../ui";
import { MirrorPage } from "./MirrorPage";
import { badge, progressColumns } from "./progress";

const listMirrors = async (signal: AbortSignal) => (await client(MirrorService).listMirrors({}, { signal })).mirrors;

function MirrorList() {
  const query = useQuery(listMirrors, [], { every: 3000 });
  return (
    <Page title="Mirrors" description="Copies of streams from Kinesis or another cluster, in all regions.">
      {isDenied(query.error) ? (
        <Card flush>
          <Empty icon="lock" title="Only operators can see mirrors">
            Sign in with an operator's key, or run <code>runnel mirror list</code> on a node's machine.
          </Empty>
        </Card>
      ) : (
        <FilteredList
          label="Mirrors"
          query={query}
          text={(m) => `${m.name} ${m.spec?.from}`}
          empty={
            <Empty icon="copy" title="No mirrors">
              Move in from AWS, or keep a standby, with <code>runnel mirror create</code>.
            </Empty>
          }
          columns={[
            { header: "Name", cell: (m) => <Link to={path(["mirrors", m.name])}>{m.name}</Link> },
            {
              header: "State",
              width: 170,
              cell: (m) => (
                <>
                  {badge(m)} {m.unacknowledgedGaps > 0 && <Badge tone="bad">Gaps</Badge>}
                </>
              ),
            },
            { header: "Source", width: "2fr", mono: true, cell: (m) => m.spec?.from },
            ...progressColumns,
          ]}
        />
      )}
    </Page>
  );
}

export const routes: Route[] = [
  { path: "/mirrors", component: MirrorList },
  { path: "/mirrors/:name", component: MirrorPage },
];
