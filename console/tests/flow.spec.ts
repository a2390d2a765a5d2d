// The selection and layout of the Overview's graph. These tests need no browser.
import { expect, test } from "@playwright/test";
import { type Graph, select, separate } from "../src/pages/overview/graph";
import { layout } from "../src/pages/overview/layout";

function graphOf(pairs: [string, string][]): Graph {
  const common = { kind: "stream", caption: "", detail: "", to: undefined } as const;
  return {
    nodes: [...new Set(pairs.flat())].map((id) => ({ ...common, id, name: id, problems: [] })),
    edges: pairs.map(([from, to]) => ({ from, to, active: false })),
  };
}

test("a large graph is cut, but keeps the pipeline that has a problem", () => {
  const graph = graphOf(Array.from({ length: 1000 }, (_, i) => [`in${i}`, `out${i}`]));
  graph.nodes.at(-1)?.problems.push({ tone: "bad", text: "fails", remedy: "" });
  const { nodes, edges } = select(graph, "", 40);
  expect(nodes).toHaveLength(40);
  expect(edges.at(-1)).toMatchObject({ from: "in999", to: "out999" });
});

test("boxes stay apart and inside the picture, even with cycles", () => {
  const graph = graphOf(
    ["ab", "ba", "bc", "cd", "ad", "da", "ae", "xy"].map((pair) => [pair.charAt(0), pair.charAt(1)]),
  );
  const { size, box, line } = layout(graph, 900);
  const boxes = graph.nodes.map(({ id }) => box(id));
  for (const a of boxes) {
    expect(boxes.filter((b) => Math.abs(a.left - b.left) < a.width && Math.abs(a.top - b.top) < a.height)).toEqual([a]);
    expect(
      Math.min(a.left, a.top, size.width - a.left - a.width, size.height - a.top - a.height),
    ).toBeGreaterThanOrEqual(0);
  }
  for (const edge of graph.edges) expect(line(edge).path).toMatch(/^M[-\d. CH]+$/);
});

test("many streams without readers are listed apart from the pipelines", () => {
  const graph = graphOf([..."abcde"].map((id): [string, string] => ["p", id]).concat([["a", "z"]]));
  graph.nodes[0]!.kind = "producers";
  const { pipelines, others } = separate(graph);
  expect(pipelines.nodes.map(({ id }) => id)).toEqual(["p", "a", "z"]);
  expect(others.map(({ id }) => id)).toEqual(["b", "c", "d", "e"]);
});
