import type { Locator, Page } from "@playwright/test";
import { readFile } from "node:fs/promises";
import { expect, expectAccessible, hostile, screenshots, signIn, test, unique } from "./fixtures";

const records = (...all: object[]) => all.map((record) => ({ key: "k", data: JSON.stringify(record) }));
const press = (within: Page | Locator, name: string) => within.getByRole("button", { name, exact: true }).click();
const editor = (page: Page) => page.getByRole("textbox", { name: "SQL" });
const rows = (page: Page) => page.getByRole("table", { name: "Rows", exact: true });
const from = "FROM SOURCE_SQL_STREAM_001";

async function submit(page: Page, name: string) {
  await press(page.getByRole("dialog"), name);
  await expect(page.getByRole("dialog")).toBeHidden();
}

async function write(page: Page, code: string) {
  await editor(page).press("ControlOrMeta+a");
  await page.keyboard.insertText(code);
}

test("nested records give one row each, and cut text is counted", async ({ page, startNode }) => {
  const node = await startNode();
  await node.createStream("baskets", 1);
  const items = [{ sku: "teapot" }, { sku: "cup" }];
  await node.put("baskets", records({ customer: { id: 7 }, id: 1, items }));
  await page.goto(`${node.url}/_console/sql/~query`);
  await page.getByRole("combobox", { name: "Source" }).selectOption("baskets");
  await write(page, `SELECT STREAM id ${from}`);
  await press(page, "Run");
  await expect(rows(page).getByRole("cell")).toHaveText([/\d/, "1"]);

  await write(page, `CREATE STREAM o (s VARCHAR(3)); CREATE PUMP p AS INSERT INTO o SELECT STREAM "sku" ${from}`);
  await expect(page.getByText("each element of $.items gives a row")).toBeVisible();
  await press(page, "Run");
  await expect(rows(page).getByRole("cell")).toHaveText([/\d/, "cup", /\d/, "tea"]);
  const cut = page.getByText('1 value too long for column "O"."S" VARCHAR(3)');
  await expect(cut).toBeVisible();

  await press(page, "Save as application");
  await page.getByLabel("Name", { exact: true }).fill("skus");
  await submit(page, "Save");
  await press(page, "Start");
  await page.getByLabel("Start from").selectOption("Oldest record");
  await submit(page, "Start");
  await expect(cut).toBeVisible();
});

test("a template becomes an application that is started, changed, stopped and deleted", async ({ page, startNode }) => {
  const node = await startNode();
  const region = "eu-central-1";
  const report = (i: number) => ({
    timestamp: `2026-03-05T10:17:${10 + i}.120533+00:00`,
    requests_newUsers_newOrders_churnUsers: `${120 + ((i * 37) % 50)},${30 + ((i * 7) % 19)},${12 + (i % 7)},${i % 3}`,
  });
  await node.createStream("metrics_stream", 1, region);
  await node.createStream("totals", 1, region);
  await page.goto(`${node.url}/_console/sql?region=${region}`);
  await page.getByRole("link", { name: "New query" }).click();
  await expect(page.getByText("Choose what to query")).toBeVisible();
  await screenshots(page, "sql-choose");
  const source = page.getByRole("combobox", { name: "Source" });
  await expect(source).toContainText("metrics_stream");
  await source.press("m");
  await press(page, "Continue");
  await expect(page.getByText("Waiting for a first record")).toBeVisible();
  await node.put("metrics_stream", records(...Array.from({ length: 30 }, (_, i) => report(i))), region);

  await press(page, "Templates");
  await page.getByRole("radio", { name: "Split a text field" }).check();
  await expect(page.getByRole("dialog")).toContainText('AS "churnUsers"');
  await screenshots(page, "sql-templates");
  await submit(page, "Use template");
  await press(page, "Run");
  await expect(rows(page).getByRole("row").last().getByRole("cell")).toHaveText([
    /\d/,
    "2026-03-05 10:17:10",
    "120",
    "30",
    "12",
    "0",
  ]);
  await press(page, "Chart");
  await expect(page.locator(".chart-legend")).toContainText("requests143");
  await press(page, "Connect output");
  await page.getByRole("combobox", { name: "Destination" }).selectOption("totals");
  await screenshots(page, "sql-output");
  await submit(page, "Connect");
  await screenshots(page, "sql-query");

  await page.goto(`${node.url}/_console/sql?region=${region}`);
  await page.getByRole("link", { name: "metrics_stream" }).click(); // the unsaved query
  await press(page, "Save as application");
  await page.getByLabel("Name", { exact: true }).fill("shop-metrics");
  await submit(page, "Save");
  await expect(editor(page)).toContainText("CREATE OR REPLACE STREAM");
  await press(page, "Start");
  await page.getByLabel("Start from").selectOption("Oldest record");
  await submit(page, "Start");
  const written = ["sql", "--region", region, "--no-follow", "SELECT STREAM * FROM totals"];
  await expect(async () => expect(await node.cli(written)).toContain("2026-03-05 10:17:39")).toPass();
  await expect(page.getByText("Live", { exact: true })).toBeVisible();
  await node.put("metrics_stream", records(report(40), report(41)), region);
  await expect(rows(page)).toContainText("2026-03-05 10:17:51");
  await expectAccessible(page);
  await screenshots(page, "sql-application");

  await write(page, `SELECT STREAM missing ${from}`);
  await press(page, "Save");
  await expect(page.getByText(/^Not saved, because the application is running.*MISSING/)).toBeVisible();
  await write(page, `SELECT STREAM 'changed' AS note ${from}`);
  await press(page, "Save");
  await expect(page.getByText("Waiting for rows")).toBeVisible();
  await node.put("metrics_stream", records(report(42)), region);
  await expect(rows(page)).toContainText("changed");

  await page.getByRole("link", { name: "SQL", exact: true }).first().click();
  await expect(page.getByRole("row", { name: /shop-metrics/ })).toContainText(/Running.*metrics_stream.*totals/);
  await screenshots(page, "sql-list");
  await page.getByRole("link", { name: "shop-metrics" }).click();
  await press(page, "Stop");
  await submit(page, "Stop");
  await expect(page.getByText("Stopped", { exact: true })).toBeVisible();
  await press(page, "Delete");
  await page.getByRole("dialog").getByRole("textbox").fill("shop-metrics");
  await submit(page, "Delete");
  await expect(page.getByText("No applications in this region")).toBeVisible();
});

test("the editor completes names and marks errors, and hostile values stay text", async ({ page, node }) => {
  const stream = unique("notes");
  await node.createStream(stream);
  await node.put(stream, records(...Object.values(hostile).map((note, price) => ({ note, price }))));
  await page.goto(`sql/~query?source=stream/${stream}`);
  await write(page, "SELECT STREAM ");
  await page.keyboard.type("pri");
  await page.getByRole("option", { name: /^price/ }).click();
  await page.keyboard.type(', "no');
  await page.getByRole("option", { name: /^note/ }).click();
  await expect(editor(page)).toHaveText('SELECT STREAM "price", "note"');

  await write(page, `SELECT STREAM\n'🌊🌊' AS sea, prize ${from}`);
  await expect(page.locator(".cm-lintRange-error")).toHaveText("prize");
  await screenshots(page, "sql-error");
  await page.getByRole("button", { name: /^Line 2, column 14/ }).click();
  await page.keyboard.insertText(`price, note AS "${hostile.script}"`);
  await page.keyboard.press("ControlOrMeta+Enter");
  await expect(rows(page).getByRole("columnheader").last()).toHaveText(hostile.script);
  await rows(page).getByText(hostile.html).click();
  await expect(page.getByRole("dialog")).toContainText(hostile.html);
  await submit(page, "Close");
  const download = page.waitForEvent("download");
  await press(page, "Download CSV");
  expect(await readFile(await (await download).path(), "utf8")).toContain(`"'=SUM`);
  await press(page, "Chart");
  await expect(page.locator(".chart-legend")).toContainText("🌊🌊");
  await page.getByLabel("Split by").selectOption(hostile.script);
  await expect(page.locator(".chart-legend")).toContainText("<img data-injected");
});

test("an edited schema is tried on records, and a reference table is joined", async ({ page, node }) => {
  const name = unique("orders");
  await node.createStream(name);
  await node.put(name, records({ item: "tea", price: 3.5 }, { item: "pot", price: 120 }));
  await node.s3("PUT", name);
  await node.s3("PUT", `${name}/items.json`, '{"item":"pot","aisle":"kitchen"}');
  await page.goto(`sql/~query?source=stream/${name}&edit=source&follow=false`);
  await page.getByLabel("Type of column 2").selectOption("Other…");
  await expect(page.getByLabel("Type of column 2")).toBeFocused();
  await page.getByLabel("Type of column 2").fill("MONEY");
  await press(page, "Apply");
  await expect(page.getByRole("dialog").getByRole("alert").last()).toContainText("MONEY");
  await page.getByLabel("Type of column 2").fill("INTEGER");
  await page.getByLabel("Name of column 2").fill("euros");
  await expect(page.getByRole("table", { name: "Sample rows" })).toHaveText("itemeurospot120");
  await expect(page.getByText("Some records do not fit this schema")).toBeVisible();
  await expectAccessible(page);
  await screenshots(page, "sql-schema");
  await submit(page, "Apply");

  await press(page, "Add reference table");
  await page.getByLabel("Bucket", { exact: true }).fill(name);
  await page.getByLabel("Object key").fill("items.json");
  await press(page, "Discover schema");
  await submit(page, "Apply");
  await write(page, `SELECT STREAM aisle, euros ${from} JOIN lookup USING (item)`);
  await press(page, "Run");
  await expect(rows(page)).toContainText("kitchen120");
  await expect(page.getByText("Finished")).toBeVisible();
  await press(page, "1 rejected row");
  await rows(page).getByText("Coercion error").click();
  await expect(page.getByRole("dialog")).toContainText('{"item":"tea","price":3.5}');
  await screenshots(page, "sql-rejected");
});

test("a change by someone else is overwritten only on request", async ({ page, node }) => {
  const name = unique("shared");
  await node.aws("kinesisanalytics", "CreateApplication", {
    ApplicationName: name,
    ApplicationDescription: hostile.html,
  });
  await page.goto(`sql/${name}`);
  await expect(page.getByText(hostile.html)).toBeVisible();
  await write(page, "-- mine");
  await node.aws("kinesisanalytics", "UpdateApplication", {
    ApplicationName: name,
    CurrentApplicationVersionId: 1,
    ApplicationUpdate: { ApplicationCodeUpdate: "-- theirs" },
  });
  await expect(page.getByRole("button", { name: "Save", exact: true })).toBeDisabled();
  await press(page, "Overwrite");
  await expect(page.getByText("Unsaved changes")).toBeHidden();
  expect(await node.aws("kinesisanalytics", "DescribeApplication", { ApplicationName: name })).toMatchObject({
    ApplicationDetail: { ApplicationCode: "-- mine", ApplicationVersionId: 3 },
  });
});

test("a preview outlives its node without repeating rows, and keeps a bounded number", async ({ page, startNode }) => {
  const node = await startNode();
  await node.createStream("numbers");
  await node.put("numbers", records({ n: 1 }));
  await page.goto(`${node.url}/_console/sql/~query?source=stream/numbers`);
  await press(page, "Run");
  await expect(rows(page)).toBeVisible();
  await node.kill();
  await expect(page.getByText("Reconnecting", { exact: true })).toBeVisible();
  await node.start();
  await node.put("numbers", records({ n: 2 }));
  await expect(rows(page).locator("td:last-child")).toHaveText(["2", "1"]);
  await node.put("numbers", records(Array.from({ length: 20_000 }, (_, n) => ({ n }))));
  await expect(page.getByText(/^20,002 rows · sampled/)).toBeVisible();
  expect(Number(await rows(page).getAttribute("aria-rowcount"))).toBeLessThanOrEqual(2001);
});

test("a key that may only query names its source, and cannot save", async ({ page, strictNode: node }) => {
  const stream = unique("private");
  const owner = await node.createKey();
  await node.cli(["stream", "create", stream], { key: owner });
  await node.cli(["put", stream, "--key-field", "item"], { key: owner, input: '{"item":"tea"}\n' });
  const Action = [
    "kinesis:Get*",
    "kinesis:Describe*",
    "kinesisanalytics:DiscoverInputSchema",
    "kinesisanalytics:PreviewSql",
  ];
  const key = await node.createKey({
    policy: { Version: "2012-10-17", Statement: [{ Effect: "Allow", Action, Resource: "*" }] },
  });
  await page.goto(`${node.url}/_console/sql/~query`);
  await signIn(page, key);
  await page.getByRole("combobox", { name: "Source" }).selectOption("Another name…");
  await page.getByLabel("Name", { exact: true }).fill(stream);
  await press(page, "Continue");
  await press(page, "Run");
  await expect(rows(page)).toContainText("tea");
  await press(page, "Save as application");
  await page.getByLabel("Name", { exact: true }).fill("denied");
  await press(page, "Save");
  await expect(page.getByRole("dialog")).toContainText("kinesisanalytics:CreateApplication");
});
