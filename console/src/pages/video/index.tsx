import { region, useQuery } from "../../api";
import { Link, links, type Route } from "../../app/router";
import { Empty, FilteredList, fmt, Page } from "../../ui";
import { listVideoStreams } from "./api";
import { StreamPage } from "./StreamPage";

function StreamList() {
  return (
    <Page title="Video" description="Live and recorded video from your cameras.">
      <FilteredList
        label="Video streams"
        query={useQuery(listVideoStreams, [], { every: 10_000 })}
        text={(s) => s.StreamName}
        empty={
          <Empty icon="video" title={`No video streams in ${region()}`}>
            Connect a camera with <code>runnel video put</code>, or with a Kinesis Video Streams producer.
          </Empty>
        }
        columns={[
          { header: "Name", width: "2fr", cell: (s) => <Link to={links.video(s.StreamName)}>{s.StreamName}</Link> },
          { header: "Device", cell: (s) => s.DeviceName ?? "–" },
          { header: "Retention", width: 130, cell: (s) => fmt.plural(s.DataRetentionInHours, "hour") },
          { header: "Created", width: 130, align: "right", cell: (s) => fmt.ago(s.CreationTime * 1000) },
        ]}
      />
    </Page>
  );
}

export const routes: Route[] = [
  { path: "/video", component: StreamList },
  { path: "/video/:name", component: StreamPage },
];
