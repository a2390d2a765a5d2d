import dagre from "@dagrejs/dagre";
import type { FlowEdge, Graph } from "./graph";

interface Point {
  x: number;
  y: number;
}

const NODE_HEIGHT = 72;
/** Dagre places columns this far apart; they are then stretched to the available width. */
const UNIT = 100;
const MIN_COLUMN = 180;
const MAX_COLUMN = 340;
const NODE_SHARE = 0.7;

/** Arranges a graph from left to right. The result depends only on its shape, not on its rates. */
export function layout({ nodes, edges }: Graph, available: number) {
  const graph = new dagre.graphlib.Graph();
  graph.setGraph({ rankdir: "LR", ranksep: UNIT / 2, nodesep: 24, edgesep: 24 });
  for (const { id } of nodes) graph.setNode(id, { width: UNIT / 2, height: NODE_HEIGHT });
  for (const { from, to } of edges) graph.setEdge(from, to, {});
  dagre.layout(graph);

  const centre = (id: string) => graph.node(id) as Point;
  const columnOf = ({ x }: Point) => (x - UNIT / 4) / UNIT;
  const span = Math.max(0, ...nodes.map(({ id }) => columnOf(centre(id)))) + NODE_SHARE;
  const column = Math.floor(Math.min(MAX_COLUMN, Math.max(MIN_COLUMN, available / span)));
  const width = Math.floor(column * NODE_SHARE);
  const left = (point: Point) => columnOf(point) * column;
  const waypoints = ({ from, to }: FlowEdge) => (graph.edge(from, to) as { points: Point[] }).points.slice(1, -1);

  // A line may pass above the first node or below the last.
  const levels = [...nodes.map(({ id }) => centre(id)), ...edges.flatMap(waypoints)].map(({ y }) => y);
  const top = Math.min(...levels) - NODE_HEIGHT / 2;

  /** A line curves between columns, and runs level through the columns that it skips. */
  function line(edge: FlowEdge) {
    const [start, end] = [centre(edge.from), centre(edge.to)];
    const forward = start.x < end.x;
    const [entry, exit] = forward ? [0, width] : [width, 0];
    const shift = (forward ? 0 : NODE_HEIGHT / 3) - top; // separates the two directions of a cycle
    let at = { x: left(start) + exit, y: start.y + shift };
    let path = ["M", at.x, at.y];
    let label: Point | undefined;
    for (const stop of [...waypoints(edge).filter((point) => Number.isInteger(columnOf(point))), end]) {
      const next = { x: left(stop) + entry, y: stop.y + shift };
      const middle = (at.x + next.x) / 2;
      label ??= { x: middle, y: (at.y + next.y) / 2 };
      path = [...path, "C", middle, at.y, middle, next.y, next.x, next.y];
      at = { x: left(stop) + exit, y: next.y };
      if (stop !== end) path.push("H", at.x);
    }
    return { path: path.join(" "), label: label ?? at };
  }

  return {
    size: { width: Math.floor(span * column), height: Math.max(...levels) + NODE_HEIGHT / 2 - top },
    box: (id: string) => ({
      left: left(centre(id)),
      top: centre(id).y - NODE_HEIGHT / 2 - top,
      width,
      height: NODE_HEIGHT,
    }),
    line,
  };
}
