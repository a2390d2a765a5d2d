import type { Locator, Page } from "@playwright/test";
import { text } from "node:stream/consumers";
import { expect, expectAccessible, hostile, screenshots, signIn, test, unique } from "./fixtures";
import { withPostgres } from "./support/postgres";

const press = (within: Page | Locator, name: string) => within.getByRole("button", { name, exact: true }).click();
const editor = (page: Page) => page.getByRole("textbox", { name: "SQL" });
const literal = (value: string) => `'${value.replaceAll("'", "''")}'`;

async function run(page: Page, sql: string) {
  await editor(page).press("Control+a");
  await page.keyboard.insertText(sql);
  await press(page, "Run");
}

async function saveAs(page: Page, title: string) {
  await press(page, "Save to dashboard");
  await page.getByLabel("Title").fill(title);
  await press(page, "Save");
}

test("a folder becomes a table, a chart and a dashboard that refreshes", async ({ page, node }) => {
  const bucket = unique("weather");
  const readings = (day: string) =>
    Array.from({ length: 72 }, (_, i) =>
      JSON.stringify({
        taken: new Date(Date.parse(day) + i * 1_200_000),
        room: ["attic", "cellar", "kitchen"][i % 3],
        celsius: Math.round(180 + 25 * (i % 3) + 20 * Math.sin(i / 11.5 + (i % 3))) / 10,
      }),
    ).join("\n");
  await node.s3("PUT", bucket);
  for (const day of ["2026-03-01", "2026-03-02"])
    await node.s3("PUT", `${bucket}/readings/day=${day}/1`, readings(day));

  await test.step("crawl", async () => {
    await page.goto(`buckets/${bucket}?prefix=readings/`);
    await page.getByRole("link", { name: "Crawl this folder" }).click();
    const dialog = page.getByRole("dialog");
    await dialog.getByLabel("Name").fill(bucket);
    await dialog.getByLabel("Database").fill("weather");
    await screenshots(page, "crawler-form");
    await press(page, "Create");
    await press(page, "Run");
    await expect(page.getByText("1 created")).toBeVisible();
    await press(page, "Edit");
    await dialog.getByLabel("Schedule").selectOption("Daily at 00:00 UTC");
    await press(page, "Save");
    await expect(page.getByRole("region", { name: "Settings" })).toContainText("Daily at 00:00 UTC");
    await screenshots(page, "crawler");
    await page.getByRole("link", { name: "Query tables" }).click();
  });

  await test.step("query", async () => {
    await expect(page.getByRole("button", { name: "day string, partition" })).toBeVisible();
    await press(page, "Preview readings");
    await expect(page.getByText(/^100 rows/)).toBeVisible();
    await screenshots(page, "query");
    await run(page, "SELECT taken, room, celsius FROM readings WHERE day = '2026-03-02'");
    await expect(page.getByText(/^72 rows · .* in 1 file/)).toBeVisible();
    await press(page, "Line");
    await page.getByLabel("Split by").selectOption("room");
    await expect(page.locator(".chart-legend > span")).toHaveText(["attic", "cellar", "kitchen"]);
    await expectAccessible(page);
    await screenshots(page, "query-line");
    await saveAs(page, "Temperature");
    await expect(page.getByRole("img", { name: "Temperature: celsius by taken (UTC)" })).toBeVisible();
  });

  await test.step("refresh", async () => {
    for (const [name, type, sql, ...flags] of [
      ["Range", "bar", "SELECT room, min(celsius) AS low, max(celsius) AS high FROM readings GROUP BY 1 ORDER BY 1"],
      ["By hour", "scatter", "SELECT hour(taken::timestamp) AS h, celsius, room FROM readings", "--series=room"],
      ["Count", "table", "SELECT count(*) AS n FROM readings"],
    ] as const) {
      await node.cli(["chart", "save", name, sql, "--type", type, "--database", "weather", ...flags]);
    }
    await page.clock.install();
    await page.reload();
    await expect(page.getByRole("heading", { level: 2 })).toHaveText(["Temperature", "Range", "By hour", "Count"]);
    await expect(page.getByRole("definition")).toHaveText("144");
    await expect(async () => {
      await page.getByRole("img", { name: "Range" }).hover();
      await expect(page.getByRole("tooltip")).toHaveText(/cellar.*low.*18\.5.*high.*22\.5/, { timeout: 1000 });
    }).toPass();
    await expectAccessible(page);
    await screenshots(page, "dashboard");
    await node.s3("PUT", `${bucket}/readings/day=2026-03-02/2`, readings("2026-03-02"));
    await page.clock.fastForward(30_000);
    await expect(page.getByRole("definition")).toHaveText("216");
    expect((await node.aws("athena", "ListQueryExecutions")).QueryExecutionIds).toHaveLength(2);
  });

  await page.goto("crawlers");
  await page.getByRole("link", { name: bucket }).click();
  await press(page, "Delete");
  await press(page, "Delete crawler");
  await expect(page.getByText("No crawlers in")).toBeVisible();
});

test("a warning from a query's text and one from its rows are both shown, also in a chart", async ({ page, node }) => {
  const [bucket, region] = [unique("docs"), unique("warnings")];
  await node.s3("PUT", bucket);
  await node.s3("PUT", `${bucket}/docs/a`, '{"doc":{"Key":1}}');
  const serde = "ROW FORMAT SERDE 'org.openx.data.jsonserde.JsonSerDe'";
  for (const sql of [
    "CREATE DATABASE shop",
    `CREATE EXTERNAL TABLE shop.docs (doc string) ${serde} LOCATION 's3://${bucket}/docs/'`,
  ]) {
    await node.cli(["query", "--region", region, sql]);
  }
  const expectBoth = async (within: Page | Locator) => {
    await expect(within.getByText(/drops the offset/)).toBeVisible();
    await expect(within.getByText(/has keys with capitals/)).toBeVisible();
  };
  await page.goto(`query?region=${region}`);
  await run(page, "SELECT doc, CAST('2026-03-01T10:00:00+02:00' AS timestamp) AS taken FROM shop.docs");
  await expectBoth(page);
  await saveAs(page, "Documents");
  await expectBoth(page.getByRole("region", { name: "Documents" }));
});

test("DuckDB's dialect is shown in the result, the history and a chart, and can be forbidden", async ({
  page,
  node,
}) => {
  const region = unique("dialect");
  const warning = /The query is in DuckDB's dialect.*the function len does not exist/;
  await page.goto(`query?region=${region}`);
  await run(page, "SELECT length('abc') AS n");
  await expect(page.getByRole("cell")).toHaveText(["3"]);
  await expect(page.getByText(warning)).toHaveCount(0);
  await run(page, "SELECT len('abcd') AS n");
  await expect(page.getByText(warning)).toBeVisible();
  await press(page, "History");
  await expect(page.getByRole("table", { name: "History" }).locator(".badge")).toHaveCount(2);
  await screenshots(page, "query-dialect");
  await page.getByRole("cell", { name: warning }).click();
  await expect(page.getByRole("dialog").getByText(warning)).toBeVisible();
  await press(page, "Open in editor");
  await press(page, "Run");
  await saveAs(page, "Length");
  await expect(page.getByRole("region", { name: "Length" }).getByText(warning)).toBeVisible();

  const ResourceARN = `arn:aws:athena:${region}:000000000000:workgroup/primary`;
  await node.aws("athena", "TagResource", { ResourceARN, Tags: [{ Key: "runnel:dialect", Value: "athena" }] }, region);
  await page.reload();
  await expect(page.getByRole("alert")).toContainText("len does not exist; the workgroup allows only Athena's dialect");
});

test("results, errors and history show text as text, and a query can be stopped", async ({ page }) => {
  await page.goto(`query?region=${unique("text")}`);
  const values = [hostile.html, hostile.formula, ""];
  await run(page, `SELECT ${values.map(literal).join()}, NULL AS n, 9007199254740993 AS big`);
  await expect(page.getByRole("cell")).toHaveText([...values, "NULL", "9007199254740993"]);
  const [file] = await Promise.all([page.waitForEvent("download"), press(page, "CSV")]);
  expect(await text(await file.createReadStream())).toContain(`"'=SUM(`);

  await run(page, "SELECT * FROM range(20000)");
  await expect(page.getByText("Only the first 10,000 rows were loaded")).toBeVisible();
  const failing = `SELECT CAST(${literal(hostile.script)} AS integer)`;
  await run(page, failing);
  await expect(page.getByRole("alert")).toContainText(hostile.script);
  await screenshots(page, "query-error");

  await run(page, "SELECT max(hash(range)) FROM range(1000000000000000)");
  await press(page, "History");
  const states = page.getByRole("table", { name: "History" }).locator(".badge");
  await expect(states).toHaveCount(4);
  await press(page, "Stop");
  await expect(states).toHaveText(["Cancelled", "Failed", "Succeeded", "Succeeded"]);
  await screenshots(page, "query-history");
  await states.getByText("Failed").click();
  await press(page, "Open in editor");
  await expect(editor(page)).toHaveText(failing);
  await page.reload();
  await expect(editor(page)).toHaveText(failing);
});

test("a chart of a stream runs with its viewer's rights, and never writes", async ({ page, strictNode: node }) => {
  const [name, title] = [unique("orders"), `${hostile.html}/${hostile.path}`];
  const key = await node.createKey();
  await node.cli(["stream", "create", name], { key });
  await node.cli(["put", name, "--random-key"], { key, input: '{"total":40}\n{"total":2}\n' });
  await page.goto(`${node.url}/_console/query`);
  await signIn(page, key);
  await page.getByLabel("Stream", { exact: true }).selectOption(name);
  await run(page, `SELECT sum(total) AS revenue FROM "${name}"`);
  await saveAs(page, title);
  const tile = page.getByRole("region", { name: title });
  await expect(tile.getByRole("definition")).toHaveText("42");
  await tile.getByRole("link", { name: "Edit" }).click();
  await expect(page.getByRole("table", { name: "Result" }).getByRole("cell")).toHaveText("42");
  await run(page, "CREATE DATABASE sneaky");
  await expect(page.getByRole("alert")).toContainText(/read.only|only read/);
  await press(page, "History");
  await expect(page.getByRole("table", { name: "History" }).locator(".badge")).toHaveText(["Succeeded"]);
  await page.goBack();

  await press(page, "Sign out");
  const policy = { Statement: { Effect: "Allow", Action: ["athena:*", "runnel:*Chart*"], Resource: "*" } };
  await signIn(page, await node.createKey({ user: "viewer", policy }));
  await expect(tile.getByRole("alert")).toContainText(/Access denied.*kinesis:/);
  await press(tile, "Delete");
  await press(page, "Delete chart");
  await expect(page.getByText("No charts in")).toBeVisible();
});

test("a Redshift script runs in a warehouse, and its rows become a map and a line", ({ page, startNode }) =>
  withPostgres(async (url) => {
    const node = await startNode("--warehouses", `depot=${url}?superuser=allow`);
    const origins = new Set<string>();
    page.on("request", (request) => origins.add(new URL(request.url()).origin));
    await page.goto(`${node.url}/_console/query`);
    await page.getByLabel("Source").selectOption("depot");
    await run(
      page,
      `CREATE TABLE site (n INT IDENTITY(1, 1), name VARCHAR(200) DISTKEY, lat FLOAT, lon FLOAT, ts VARCHAR, temp VARCHAR);
      INSERT INTO site (name, lat, lon, ts, temp) VALUES ('Lisbon', 38.7, -9.1, '1772704800', '17.5'),
        ('Oslo', 59.9, 10.7, '1772708400', '2'), (${literal(hostile.html)}, 41.9, 12.5, '1772712000', 'n/a');
      SELECT MEDIAN(lat) AS middle FROM site; SELECT count(*) FROM site;`,
    );
    await expect(page.getByRole("cell")).toHaveText(["3"]);
    await page.getByLabel("Statement").selectOption("2");
    await expect(page.getByRole("cell")).toHaveText(["41.9"]);

    await run(page, "UPDATE site SET lat = lat; SELECT typo");
    await expect(page.getByText("1 statement had already run")).toBeVisible();

    await press(page, "Preview site");
    await expect(page.getByText(/^3 rows/)).toBeVisible();
    // A busy browser reports sizes late, so the map must have the right width without that report.
    await page.evaluate(() => void (ResizeObserver.prototype.observe = () => {}));
    await press(page, "Map");
    await page.getByLabel("Split by").selectOption("name");
    await expect(page.locator(".query-map-land path")).toHaveAttribute("d", /^M/);
    await expect(page.locator(".query-map line[x2]").first()).toHaveAttribute(
      "x2",
      await page.locator(".query-map").evaluate((map) => String(map.clientWidth)),
    );
    await page.locator(".query-map-dots").last().hover({ force: true });
    await expect(page.getByRole("tooltip")).toContainText("Oslo");
    await expectAccessible(page);
    await screenshots(page, "query-map");
    await saveAs(page, "Sites");
    await expect(page.getByRole("img", { name: "Sites: 3 points by lat and lon" })).toBeVisible();

    await node.cli(["chart", "save", "Heat", "SELECT ts, temp FROM site", "--warehouse", "depot", "--as-time", "ts"]);
    await page.goto(`${node.url}/_console/query/charts/Heat`);
    await expect(page.getByText("Nothing to draw")).toBeVisible();
    await page.getByRole("group", { name: "Read as" }).getByLabel("temp").selectOption("Number");
    await screenshots(page, "query-read-as");
    await saveAs(page, "Heat");
    await expect(page.getByRole("img", { name: "Heat: temp by ts (UTC)" })).toBeVisible();
    await expect(page.getByText("not numbers, such as “n/a”: 1.")).toBeVisible();
    await expect(node.cli(["chart", "save", "Bad", "DELETE FROM site", "--warehouse", "depot"])).rejects.toThrow(
      /only reads/,
    );
    expect([...origins]).toEqual([node.url]);
  }));
