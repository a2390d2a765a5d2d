import type { ComponentType } from "preact";
import type { Route, RouteProps } from "../../app/router";
import { ConsumersTab } from "./ConsumersTab";
import type { TabProps } from "./data";
import { LineageTab } from "./LineageTab";
import { SettingsTab } from "./SettingsTab";
import { ShardsTab } from "./ShardsTab";
import { StreamFrame } from "./StreamFrame";
import { StreamList } from "./StreamList";
import { TrafficTab } from "./TrafficTab";
import "./streams.css";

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
