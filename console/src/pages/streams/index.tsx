import type { ComponentType } from "preact";
import type { Route, RouteProps } from "../../app/router";
import type { Stream } from "../../gen/runnel/v1/stream_pb";
import { ConsumersTab } from "./ConsumersTab";
import { LineageTab } from "./LineageTab";
import { SettingsTab } from "./SettingsTab";
import { ShardsTab } from "./ShardsTab";
import { StreamFrame } from "./StreamFrame";
import { StreamList } from "./StreamList";
import { TrafficTab } from "./TrafficTab";
import "./streams.css";

export interface TabProps {
  stream: Stream;
  /** Reloads the stream after a change. */
  onChange: () => void;
}

const tabs = new Map<string, ComponentType<TabProps>>([
  ["shards", ShardsTab],
  ["lineage", LineageTab],
  ["consumers", ConsumersTab],
  ["settings", SettingsTab],
]);

function StreamPage({ params: { name = "", tab = "" } }: RouteProps) {
  const Tab = tabs.get(tab) ?? TrafficTab;
  return (
    <StreamFrame name={name} tab={tabs.has(tab) ? tab : "traffic"}>
      {(stream, refresh) => <Tab key={stream.id} stream={stream} onChange={refresh} />}
    </StreamFrame>
  );
}

export const routes: Route[] = [
  { path: "/streams", component: StreamList },
  { path: "/streams/:name/:tab?", component: StreamPage },
];
