import type { Route } from "../../app/router";
import { DeliveryList } from "./DeliveryList";
import { DeliveryPage } from "./DeliveryPage";

export const routes: Route[] = [
  { path: "/delivery", component: DeliveryList },
  { path: "/delivery/:name/:tab?", component: DeliveryPage },
];
