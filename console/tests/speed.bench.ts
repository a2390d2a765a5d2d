// The console's figures in docs/reference/benchmarks.md. Run "make bench-console" on an idle machine.
import { expect, test as base } from "@playwright/test";
import { RunnelNode } from "./support/node";
import { recordCalls, replayCalls } from "./support/replay";

// eslint-disable-next-line no-empty-pattern -- Playwright reads a fixture's dependencies from this pattern.
async function seededNode({}, use: (node: RunnelNode) => Promise<void>) {
  const node = await RunnelNode.create("dev", "--quotas", "off");
  try {
    await node.start();
    for (const name of ["orders", "clicks", "logs"]) await node.createStream(name, 4);
    await node.cli(["delivery", "create", "archive", "--from", "clicks", "--to", "lake/clicks/"]);
    await use(node);
  } finally {
    await RunnelNode.dispose(node);
  }
}

// The fixtures of the tests add scripts to every page, so the benchmarks do without them.
const test = base.extend<{ node: RunnelNode; twin: RunnelNode }>({ node: seededNode, twin: seededNode });

function report(name: string, values: number[], digits = 0) {
  const sorted = values.toSorted((a, b) => a - b);
  const median = (sorted[(sorted.length - 1) >> 1]! + sorted[sorted.length >> 1]!) / 2;
  console.log(`${name}: ${median.toFixed(digits)} (${values.map((value) => value.toFixed(digits)).join(", ")})`);
}

test("first load", async ({ browser, node }) => {
  const times = [];
  const sizes = [];
  for (let round = 0; round < 5; round++) {
    const page = await browser.newPage(); // in a context of its own, so the cache is empty
    // The page notes the time itself, which leaves out Playwright's polling.
    await page.addInitScript(() => {
      const check = () => {
        if (!document.querySelector('[aria-label="Data flow"] a')) requestAnimationFrame(check);
        else requestAnimationFrame(() => performance.mark("usable"));
      };
      check();
    });
    await page.goto(node.url);
    const usable = await page.waitForFunction(() => performance.getEntriesByName("usable")[0]?.startTime);
    times.push(Number(await usable.jsonValue()));
    sizes.push(
      await page.evaluate(() =>
        (performance.getEntriesByType("resource") as PerformanceResourceTiming[])
          .filter(({ name }) => name.endsWith(".js"))
          .reduce((sum, { encodedBodySize }) => sum + encodedBodySize / 1000, 0),
      ),
    );
    await page.close();
  }
  report("ms from opening / until the overview shows its data", times);
  report("KB of compressed script", sizes);
});

const periodMs = 10_000;
const rounds = Number(process.env.RUNNEL_ROUNDS ?? 6);
const tail = "streams/orders/records";
const views = ["", "", "streams", "streams/orders", "streams/orders", tail, tail, "consumers", "delivery", "cluster"];

async function cpuSeconds(node: RunnelNode): Promise<number> {
  const metrics = await (await fetch(`${node.admin}/metrics`)).text();
  return Number(/^process_cpu_seconds_total (.+)$/m.exec(metrics)?.[1]);
}

/** Puts as fast as the node allows. Returns records per second, and per second of the node's CPU time. */
async function produce(node: RunnelNode, ms: number) {
  const before = await cpuSeconds(node);
  const command = `bench produce --stream orders --rate max --batch 10 --size 200 --duration ${ms}ms --output json`;
  const { put, seconds } = JSON.parse(await node.cli(command.split(" ")));
  return { rate: put.records / seconds, perCpu: put.records / ((await cpuSeconds(node)) - before) };
}

// Ten browsers on the node's machine would take its cores for rendering. To measure the cost to the node,
// the calls of ten real pages are recorded, and replayed without a browser.
test("ten open consoles", async ({ browser, node, twin }) => {
  test.setTimeout(0);
  const recorded = await Promise.all(
    views.map(async (view) => {
      const page = await browser.newPage();
      const calls = await recordCalls(page, `${node.url}/_console/${view}`, periodMs);
      await page.close();
      expect(calls, `calls of /${view}`).not.toEqual([]);
      return calls;
    }),
  );
  const calls = recorded.flat();
  const methods = calls.map(({ path }) => path.split("/").pop());
  const counts = [...new Set(methods)].map((name) => `${methods.filter((m) => m === name).length} ${name}`);
  console.log(`calls in ${periodMs} ms: ${counts.join(", ")}`);

  // Two nodes run at once, so that other load on the machine slows both alike. They take turns to serve the consoles.
  await Promise.all([produce(node, 3000), produce(twin, 3000)]);
  const figures: Record<string, number[]> = {};
  const note = (name: string, value: number) => (figures[name] ??= []).push(value);
  for (let round = 0; round < rounds; round++) {
    const [watched, baseline] = round % 2 === 0 ? [node, twin] : [twin, node];
    const done = new AbortController();
    const [open, alone, bytes] = await Promise.all([
      produce(watched, periodMs).finally(() => done.abort()),
      produce(baseline, periodMs),
      replayCalls(watched.url, calls, done.signal),
    ]);
    note("thousand records/s without consoles", alone.rate / 1000);
    note("MB sent to the consoles", bytes / 1e6);
    note("put rate, with / without", open.rate / alone.rate);
    note("records per CPU second of the node, with / without", open.perCpu / alone.perCpu);
  }
  for (const [name, values] of Object.entries(figures)) report(name, values, 3);
});
