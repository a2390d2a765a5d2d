import type { Locator, Page } from "@playwright/test";
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { gzipSync } from "node:zlib";
import { expect, expectAccessible, hostile, screenshots, signIn, test, unique } from "./fixtures";

const table = (page: Page) => page.getByRole("table", { name: "Records" });
const rows = (page: Page) => table(page).locator("tbody tr");
const state = (page: Page) => page.getByRole("status", { name: "Reading" });
const panel = (page: Page) => page.getByRole("region", { name: "Record", exact: true });
const press = (within: Page | Locator, name: string) => within.getByRole("button", { name, exact: true }).click();
const expectListed = (page: Page, count: number) =>
  expect(table(page)).toHaveAttribute("aria-rowcount", String(count + 1));

const orders = (count: number) =>
  Array.from({ length: count }, (_, i) => ({
    key: `customer-${i % 10}`,
    data: {
      order: 1000 + i,
      status: i % 3 ? "paid" : "refunded",
      total: ((i * 3719) % 20000) / 100,
      city: ["Lisbon", "Osaka", "Nairobi", "Quito"][i % 4],
      gift: i % 5 === 0,
    },
  }));

/** Builds a KPL aggregate of short records. */
function aggregate(key: string, ...parts: string[]) {
  const field = (tag: number, bytes: number[] | Buffer) => [tag, bytes.length, ...bytes];
  const records = parts.flatMap((part) => field(0x1a, [0x08, 0, ...field(0x1a, Buffer.from(part))]));
  const body = Buffer.from([...field(0x0a, Buffer.from(key)), ...records]);
  return Buffer.concat([Buffer.from("f3899ac2", "hex"), body, createHash("md5").update(body).digest()]);
}

async function search(page: Page, label: string, value: string) {
  await page.getByLabel(label, { exact: true }).fill(value);
  await press(page.getByRole("search"), "Search");
}

async function exportAs(page: Page, format: string) {
  await press(page, "Export");
  await press(page, format);
  const [file] = await Promise.all([page.waitForEvent("download"), press(page, "Download")]);
  return readFileSync(await file.path(), "utf8");
}

test("tails a stream in another region, puts a record and pauses", async ({ page, node, context }) => {
  const name = unique("tail");
  await node.createStream(name, 2, "eu-west-1");
  await context.grantPermissions(["clipboard-read", "clipboard-write"]);
  await page.goto(`records?region=eu-west-1&q=${name}`);
  await page.getByRole("link", { name }).click();
  await expect(state(page)).toHaveText("Live");
  await screenshots(page, "records-empty");

  await press(page, "Put a test record");
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel("Partition key").fill(hostile.shell);
  await dialog.getByLabel("Data").fill(hostile.html);
  await press(dialog, "Copy as AWS CLI");
  const copied = () => page.evaluate(() => navigator.clipboard.readText());
  await expect.poll(copied).toContain("put-record");
  const received = execFileSync("bash", ["-c", `aws() { cat; printf %s "\${!#}"; }; ${await copied()}`]);
  expect(String(received)).toBe(hostile.html + JSON.stringify({ StreamName: name, PartitionKey: hostile.shell }));
  await screenshots(page, "records-put");
  await press(dialog, "Put record");
  await expect(rows(page)).toContainText([hostile.html]);

  await rows(page).press("Enter");
  await expect(state(page)).toHaveText("Paused");
  await expect(panel(page)).toContainText(hostile.shell);
  await node.put(name, [{ data: "while paused" }], "eu-west-1");
  await page.keyboard.press("Escape");
  await expect(rows(page)).toContainText(["while paused", hostile.html]);
  await expectListed(page, 2);
});

test("browses, pages and filters", async ({ page, node }) => {
  const name = unique("orders");
  await node.createStream(name);
  await node.put(name, orders(250));
  await page.goto(`streams/${name}/records`);
  await expectListed(page, 100);
  await screenshots(page, "records");
  for (const count of [200, 250]) {
    await press(page, "Load older");
    await expectListed(page, count);
  }
  await expect(page.getByText("There are no older records.")).toBeVisible();

  await press(page, "Oldest");
  await expect(rows(page).first()).toContainText('"order":1000');
  await search(page, "Key equals", "customer-3");
  await expectListed(page, 25);
  await search(page, "jq filter", ".order >");
  await expect(page.getByRole("alert")).toContainText("is not valid jq");
  await search(page, "jq filter", ".order > 1100");
  await expectListed(page, 15);
  await search(page, "Contains", "osaka");
  await expectListed(page, 7);

  await rows(page).first().click();
  await press(page, "Next record");
  await page.reload();
  await expectListed(page, 7);
  await expect(panel(page)).toContainText('"order": 1133');
  await expectAccessible(page);
  await screenshots(page, "records-detail");

  await press(page, "Read from here");
  await expect(rows(page).first()).toContainText('"order":1133');
  await press(page, "Load newer");
  await expectListed(page, 117);
  await search(page, "Shard", "99"); // the numbers of a mirror's source can need one
  await expect(page.getByText(/has no shard/)).toBeVisible();
  await search(page, "Shard", "");
  await press(page, "Time");
  await expect(rows(page).first()).toContainText('"order":1000');
  await search(page, "Start time", "2999-01-01T00:00");
  await expect(page.getByText("Nothing has arrived since this point.")).toBeVisible();
});

test("decodes records and exports them whole, as text", async ({ page, node }) => {
  const name = unique("formats");
  const long = "long ".repeat(5000) + "the end";
  const texts = Object.values(hostile);
  await node.createStream(name);
  await node.put(name, [
    { data: gzipSync('{"id":12345678901234567890}') },
    { data: aggregate("inner", "part one", "part two") },
    { data: Uint8Array.of(0, 0xff, 0x41) },
    { data: long },
    ...texts.map((text) => ({ key: text, data: text })),
  ]);
  await page.goto(`streams/${name}/records?from=oldest`);
  await rows(page).first().click();
  await expect(panel(page)).toContainText('"id": 12345678901234567890');
  await page.getByLabel("Show the stored bytes").check();
  await expect(panel(page)).toContainText("1f 8b 08");
  await screenshots(page, "records-formats");
  for (const text of ["part one", "Record 2 of 2", "00 ff 41", "the end", hostile.html, hostile.script]) {
    await press(page, "Next record");
    await expect(panel(page)).toContainText(text);
  }

  const lines = (await exportAs(page, "JSON Lines"))
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line) as Record<string, string>);
  expect(lines.slice(1).map((line) => line.data ?? line.dataBase64)).toEqual([
    "part one",
    "part two",
    "AP9B",
    long,
    ...texts,
  ]);
  const formula = `"'${hostile.formula.replaceAll('"', '""')}"`;
  expect(await exportAs(page, "CSV")).toContain(`,${formula},${formula},`);
});

test("a tail survives a killed node without a gap or a repeat", async ({ page, startNode }) => {
  const node = await startNode();
  await node.createStream("events", 2);
  await page.goto(`${node.url}/_console/streams/events/records`);
  await expect(state(page)).toHaveText("Live");
  await node.put("events", orders(150));
  await expectListed(page, 150);
  await node.kill();
  await expect(state(page)).toHaveText("Reconnecting");
  await screenshots(page, "records-reconnecting");

  // The page must not reconnect until it has missed some records.
  await page.route("**/BrowseRecords", (route) => route.abort());
  await node.start();
  await node.put("events", orders(300).slice(150));
  await page.unroute("**/BrowseRecords");
  await expectListed(page, 300);
  await expect(state(page)).toHaveText("Live");
  expect(new Set((await exportAs(page, "CSV")).match(/order"":\d+/g)).size).toBe(300);
});

test("a tail continues when another node of the cluster is killed", async ({ page, startCluster }) => {
  const [first, second, third] = await startCluster();
  await first.createStream("events", 12);
  await second.put("events", orders(30));
  await page.goto(`${third.url}/_console/streams/events/records?from=oldest&jq=.order == 1029`);
  await expect(rows(page).first()).toContainText('"order":1029');
  await page.goto(`${third.url}/_console/streams/events/records?text=after`);
  await expect(state(page)).toHaveText("Live");
  await first.kill();
  const records = Array.from({ length: 12 }, (_, i) => ({ data: `after ${i}.` }));
  await second.put("events", records);
  for (const { data } of records) await expect(table(page)).toContainText(data);
});

test("a fast tail says that it is sampled, and the list is bounded", async ({ page, node }) => {
  const name = unique("flood");
  await node.createStream(name, 4);
  await page.goto(`streams/${name}/records`);
  await expect(state(page)).toHaveText("Live");
  // Pausing makes each burst arrive at once, however slow the machine is.
  for (let burst = 1; burst <= 5; burst++) {
    await press(page, "Pause");
    await expect(state(page)).toHaveText("Paused");
    await node.put(name, orders(2000));
    await press(page, "Resume");
    await expect(page.getByText(/Sampled to keep up/)).toContainText(`${(1500 * burst).toLocaleString("en")} records`);
  }
  await expectListed(page, 2000);
  expect(await rows(page).count()).toBeLessThan(100);
  await screenshots(page, "records-sampled");
  await press(page, "Browse without gaps");
  await expectListed(page, 100);
});

test("reading needs the right to, and is audited", async ({ page, strictNode: node }) => {
  const [open, closed] = [unique("open"), unique("closed")];
  const Statement = [
    { Effect: "Allow", Action: "*", Resource: "*" },
    { Effect: "Deny", Action: "kinesis:GetRecords", Resource: `arn:aws:kinesis:*:*:stream/${closed}` },
  ];
  const key = await node.createKey({ user: "reader", policy: { Statement } });
  for (const name of [open, closed]) {
    await node.cli(["stream", "create", name, "--shards", "1"], { key });
    await node.cli(["put", name, "--random-key"], { key, input: "confidential\n" });
  }
  await page.goto(`${node.url}/_console/streams/${open}/records`);
  await signIn(page, key);
  await rows(page).click();
  await expect(panel(page)).toContainText("confidential");
  await page.goto(page.url().replace(open, closed));
  await expect(page.getByRole("alert").filter({ hasText: "kinesis:GetRecords" })).toHaveCount(2);
  await expect(page.getByText("confidential")).toHaveCount(0);

  const reads = readFileSync(node.auditLog, "utf8")
    .split("\n")
    .filter((line) => line.includes("kinesis:GetRecords"));
  expect(reads.find((line) => line.includes(open))).toContain(key.id);
  expect(reads.find((line) => line.includes(closed))).toContain("AccessDenied");
});

test("a key that cannot list streams opens one by name", async ({ page, strictNode: node }) => {
  const name = unique("unlisted");
  await node.cli(["stream", "create", name], { key: await node.createKey() });
  const Action = ["kinesis:DescribeStream", "kinesis:GetRecords", "kinesis:GetShardIterator"];
  const Statement = [{ Effect: "Allow", Action, Resource: `arn:aws:kinesis:*:*:stream/${name}` }];
  await page.goto(`${node.url}/_console/records`);
  await signIn(page, await node.createKey({ policy: { Version: "2012-10-17", Statement } }));
  await page.getByLabel("Stream name").fill(name);
  await press(page, "Open");
  await expect(state(page)).toContainText("Live");
});
