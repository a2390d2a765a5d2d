import type { Route, RouteProps } from "../../app/router";
import { StreamFrame } from "../streams/StreamFrame";
import "./records.css";
import { StreamChooser } from "./StreamChooser";
import { Viewer } from "./Viewer";

function RecordsPage({ params: { name = "" } }: RouteProps) {
  return (
    <StreamFrame name={name} tab="records">
      {(stream) => <Viewer stream={stream} />}
    </StreamFrame>
  );
}

export const routes: Route[] = [
  { path: "/records", component: StreamChooser },
  { path: "/streams/:name/records", component: RecordsPage },
];
