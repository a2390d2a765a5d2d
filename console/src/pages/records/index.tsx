import { path, type Route, type RouteProps } from "../../app/router";
import { Button } from "../../ui";
import { StreamFrame } from "../streams/StreamFrame";
import "./records.css";
import { StreamChooser } from "./StreamChooser";
import { Viewer } from "./Viewer";

function RecordsPage({ params: { name = "" } }: RouteProps) {
  const sql = (
    <Button icon="sql" to={path(["sql", "~query"], { source: `stream/${name}` })}>
      Query with SQL
    </Button>
  );
  return (
    <StreamFrame name={name} tab="records" actions={sql}>
      {(stream) => <Viewer stream={stream} />}
    </StreamFrame>
  );
}

export const routes: Route[] = [
  { path: "/records", component: StreamChooser },
  { path: "/streams/:name/records", component: RecordsPage },
];
