import { useQuery } from "../../api";
import type { Route, RouteProps } from "../../app/router";
import { Loaded } from "../../ui";
import { Applications } from "./Applications";
import { queryPath } from "./service";
import "./sql.css";

// The editor is large, so the list of applications does without it.
function Query() {
  const module = useQuery(() => import("./QueryPage"), []);
  return <Loaded query={module}>{({ QueryPage }) => <QueryPage />}</Loaded>;
}

function Application({ params: { name = "" } }: RouteProps) {
  const module = useQuery(() => import("./ApplicationPage"), []);
  return <Loaded query={module}>{({ ApplicationPage }) => <ApplicationPage name={name} />}</Loaded>;
}

export const routes: Route[] = [
  { path: "/sql", component: Applications },
  { path: queryPath, component: Query },
  { path: "/sql/:name", component: Application },
];
