import { region, useAction } from "../../api";
import type { Route } from "../../app/router";
import { ErrorNotice, Loading, Page } from "../../ui";
import { buildGraph } from "./build";
import { useOverview } from "./data";
import { Flow } from "./Flow";
import { Attention, collectIssues, Summary } from "./Health";
import { createSample, isSample } from "./sample";
import { Throughput } from "./Throughput";
import { announceSending, LimitedAccess, SampleActions, Welcome } from "./Welcome";
import "./overview.css";

function Overview() {
  const data = useOverview();
  const graph = buildGraph(data);
  const issues = collectIssues(data, graph);
  const lists = [
    { ...data.streams, action: "kinesis:ListStreams" },
    { ...data.deliveries, action: "firehose:ListDeliveryStreams" },
    { ...data.applications, action: "kinesisanalytics:ListApplications" },
  ];
  const refresh = () => lists.forEach((list) => list.refresh());
  const sample = useAction(async () => {
    await createSample();
    refresh();
    announceSending();
  });

  const missingRights = lists.filter((list) => list.denied).map((list) => list.action);
  const populated = graph.nodes.length > 0 && !sample.busy;
  // Only complete lists prove that the sample's names are free.
  const empty = !populated && lists.every((list) => list.data);
  return (
    <Page
      title="Overview"
      description={`What is flowing in ${region()} right now`}
      actions={data.applications.data?.some(isSample) && <SampleActions onDeleted={refresh} />}
    >
      <Summary data={data} issues={issues} />
      {sample.error ? <ErrorNotice error={sample.error} retry={() => void sample.run()} /> : null}
      {populated ? (
        <>
          <Flow graph={graph} />
          <div class="overview-panels">
            {!data.traffic.denied && <Throughput traffic={data.traffic.data} />}
            <Attention data={data} issues={issues} />
          </div>
        </>
      ) : (
        <>
          {lists.some((list) => list.loading) && <Loading />}
          {empty && <Welcome busy={sample.busy} onCreate={() => void sample.run()} />}
          {issues.length > 0 && <Attention data={data} issues={issues} />}
        </>
      )}
      {missingRights.length > 0 && <LimitedAccess actions={missingRights} />}
    </Page>
  );
}

export const routes: Route[] = [{ path: "/", component: Overview }];
