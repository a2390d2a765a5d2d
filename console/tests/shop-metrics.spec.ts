// The pipeline of examples/shop-metrics, built and checked in the browser alone. The test opens one URL
// and calls no API, so it also proves that each page leads to the next.
import type { Locator, Page } from "@playwright/test";
import { readFileSync } from "node:fs";
import { expect, screenshots, test } from "./fixtures";

const code = readFileSync(new URL("../../examples/shop-metrics/application.sql", import.meta.url), "utf8");
const reports = [
  { time: "2026-03-05 10:17:42", requests: 154, new_users: 12, new_orders: 7, churned_users: 1 },
  { time: "2026-03-05 10:17:47", requests: 98, new_users: 3, new_orders: 11, churned_users: 0 },
  { time: "2026-03-05 10:17:52", requests: 201, new_users: 25, new_orders: 9, churned_users: 4 },
];

const press = (within: Page | Locator, name: string) =>
  within.getByRole("button", { name, exact: true }).first().click();
const follow = (page: Page, name: string) => page.getByRole("main").getByRole("link", { name, exact: true }).click();
const field = (page: Page, label: string) => page.getByRole("dialog").getByLabel(label, { exact: true });
const heading = (page: Page) => page.getByRole("heading", { level: 1 });

async function openSection(page: Page, name: string) {
  await page.getByRole("navigation").getByRole("link", { name, exact: true }).first().click();
  await expect(heading(page)).toContainText(name);
}

async function submit(page: Page, name: string) {
  await press(page.getByRole("dialog"), name);
  await expect(page.getByRole("dialog")).toBeHidden();
}

async function put(page: Page, some: typeof reports) {
  await openSection(page, "Records");
  await follow(page, "metrics_stream");
  for (const { time, ...counts } of some) {
    const timestamp = `${time.replace(" ", "T")}.120533+00:00`;
    const record = { timestamp, requests_newUsers_newOrders_churnUsers: Object.values(counts).join() };
    await press(page, "Put record");
    await field(page, "Data").fill(JSON.stringify(record));
    await submit(page, "Put record");
    await expect(page.getByRole("table", { name: "Records" })).toContainText(timestamp);
  }
}

test("shop metrics go from a stream through SQL to a bucket", async ({ page, startNode }) => {
  test.slow();
  await page.goto(`${(await startNode()).url}/_console/`);
  await page.getByRole("combobox", { name: "Region" }).selectOption("eu-central-1");

  await test.step("create the stream and put two reports", async () => {
    await openSection(page, "Streams");
    await press(page, "Create stream");
    await field(page, "Name").fill("metrics_stream");
    await field(page, "Shards").fill("1");
    await submit(page, "Create");
    await expect(heading(page)).toContainText("metrics_stream");
    await put(page, reports.slice(0, 2));
  });

  await test.step("create the delivery stream and its bucket", async () => {
    await openSection(page, "Delivery");
    await press(page, "Create delivery stream");
    await field(page, "Name").fill("metrics-delivery");
    await field(page, "Bucket").fill("metrics-lake");
    await field(page, "Buffer size (MiB)").fill("1");
    await field(page, "Buffer interval (seconds)").fill(process.env.RUNNEL_FULL ? "60" : "1");
    await field(page, "End each record with a line feed").check();
    await submit(page, "Create");
    await expect(heading(page)).toContainText("metrics-delivery");
  });

  await test.step("discover the schema and try the SQL", async () => {
    await openSection(page, "SQL");
    await follow(page, "New query");
    await page.getByRole("combobox", { name: "Source" }).selectOption("metrics_stream");
    await press(page, "Edit schema");
    await expect(field(page, "Name of column 1")).toHaveValue("COL_timestamp");
    await field(page, "Type of column 1").selectOption("TIMESTAMP");
    await submit(page, "Apply");
    await page.getByRole("textbox", { name: "SQL" }).press("ControlOrMeta+a");
    await page.keyboard.insertText(code);
    await press(page, "Run");
    const row = page
      .getByRole("table", { name: "Rows", exact: true })
      .getByRole("row", { name: "2026-03-05 10:17:42" });
    await expect(row.getByRole("cell")).toHaveText([/\d/, "2026-03-05 10:17:42", "154", "12", "7", "1"]);
  });

  await test.step("start the application and put a third report", async () => {
    await press(page, "Connect output");
    await field(page, "Destination").selectOption("metrics-delivery (delivery stream)");
    await submit(page, "Connect");
    await press(page, "Save as application");
    await field(page, "Name").fill("shop-metrics");
    await submit(page, "Save");
    await press(page, "Start");
    await field(page, "Start from").selectOption("Oldest record");
    await submit(page, "Start");
    await expect(page.getByText("Running", { exact: true })).toBeVisible();
    await put(page, reports.slice(2));
  });

  await test.step("see the pipeline in the overview", async () => {
    await openSection(page, "Overview");
    const links = page.getByRole("list", { name: "Data flow" }).getByRole("link");
    await expect(links).toHaveText(["metrics_stream", "shop-metrics", "metrics-delivery", "metrics-lake"]);
    await screenshots(page, "shop-metrics");
    await links.getByText("metrics-delivery").click();
  });

  await test.step("find each report once in the bucket", async () => {
    await follow(page, "Objects");
    const objects = page.getByRole("table", { name: "Objects" }).getByRole("link");
    const opened: string[] = [];
    const delivered: typeof reports = [];
    // The number of objects depends on when the buffer was flushed.
    while (delivered.length < reports.length) {
      const next = opened.reduce((links, key) => links.filter({ hasNotText: key }), objects).first();
      const key = await next.innerText({ timeout: 180_000 });
      expect(key).toMatch(/^\d{4}\/\d\d\/\d\d\/\d\d\/metrics-delivery-/);
      opened.push(key);
      await objects.filter({ hasText: key }).click();
      await expect(page.getByRole("main")).toContainText("churned_users");
      const [file] = await Promise.all([page.waitForEvent("download"), press(page, "Download")]);
      const lines = readFileSync(await file.path(), "utf8").split("\n");
      delivered.push(...lines.filter(Boolean).map((line) => JSON.parse(line)));
      await page.goBack();
    }
    expect(delivered.sort((a, b) => a.time.localeCompare(b.time))).toEqual(reports);
  });

  await test.step("crawl the bucket and chart the reports", async () => {
    await openSection(page, "Buckets");
    await follow(page, "metrics-lake");
    await follow(page, "Crawl this folder");
    await field(page, "Name").fill("metrics");
    await submit(page, "Create");
    await press(page, "Run");
    await follow(page, "Query tables");
    await press(page, "Preview metrics_lake");
    await expect(page.getByText(/^3 rows/)).toBeVisible();
    await press(page, "Line");
    await press(page, "Save to dashboard");
    await field(page, "Title").fill("Shop");
    await submit(page, "Save");
    await expect(page.getByRole("img", { name: /^Shop: requests, .* by time/ })).toBeVisible();
    await screenshots(page, "shop-metrics-chart");
  });
});
