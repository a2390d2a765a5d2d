import { createClient } from "@connectrpc/connect";
import { createGrpcWebTransport } from "@connectrpc/connect-web";
import { readFileSync } from "node:fs";
import { GroupService } from "../src/gen/runnel/v1/group_pb";
import { expect, expectAccessible, hostile, type RunnelNode, screenshots, test, unique } from "./fixtures";

const shardId = (index: number) => `shardId-00000000000${index}`;

/** Puts five records into a stream's first shard, and returns their sequence numbers. */
async function putFive(node: RunnelNode, StreamName: string) {
  const Records = Array(5).fill({ PartitionKey: "k", ExplicitHashKey: "0", Data: "AAAA" });
  const output = await node.aws<{ Records: { SequenceNumber: string }[] }>("kinesis", "PutRecords", {
    StreamName,
    Records,
  });
  return output.Records.map((record) => record.SequenceNumber) as [string, string, string, string, string];
}

/** Creates a table whose key is the first attribute of its items. */
async function createTable(node: RunnelNode, prefix: string, ...items: Record<string, string>[]) {
  const [TableName, AttributeName] = [unique(prefix), Object.keys(items[0]!)[0]];
  await node.aws("dynamodb", "CreateTable", {
    TableName,
    BillingMode: "PAY_PER_REQUEST",
    KeySchema: [{ AttributeName, KeyType: "HASH" }],
    AttributeDefinitions: [{ AttributeName, AttributeType: "S" }],
  });
  for (const item of items) {
    const Item = Object.fromEntries(Object.entries(item).map(([name, S]) => [name, { S }]));
    await node.aws("dynamodb", "PutItem", { TableName, Item });
  }
  return TableName;
}

test("shows a group's lag and leases, then resets and deletes it", async ({ page, node }) => {
  const stream = unique("payments");
  await node.createStream(stream, 2);
  const sequenceNumbers = await putFive(node, stream);
  const groups = createClient(GroupService, createGrpcWebTransport({ baseUrl: `${node.url}/_console/api` }));
  const heartbeat = (leave: boolean) =>
    groups.heartbeat(
      { stream, group: "billing", member: "m1", label: `=${hostile.html}`, sessionMs: 300_000, leave },
      { headers: { "X-Runnel-Console": "1" } },
    );
  await expect.poll(async () => (await heartbeat(false)).leases).toHaveLength(2);

  await page.goto(`streams/${stream}/consumers`);
  await expect(page.getByRole("row", { name: "billing" }).getByRole("cell")).toContainText(["2 of 2", "1", "5"]);
  await screenshots(page, "streams-consumers");
  await page.getByRole("link", { name: "billing" }).click();
  const first = page.getByRole("row", { name: shardId(0) });
  const lag = first.getByRole("cell").nth(3);
  await expect(first).toContainText(hostile.html);
  await expect(lag).toHaveText("5");
  await expectAccessible(page);
  await screenshots(page, "consumers-group");
  const download = page.waitForEvent("download");
  await page.getByRole("button", { name: "Download CSV" }).click();
  expect(readFileSync(await (await download).path(), "utf8")).toContain(`"'=`);

  const dialog = page.getByRole("dialog");
  async function reset(what: string, to: string, wantedLag: string, value?: string) {
    await page.getByRole("button", { name: `Reset ${what}` }).click();
    await dialog.getByLabel("Continue from").selectOption(to);
    if (value) await dialog.locator("input").fill(value);
    await dialog.getByRole("button", { name: "Reset" }).click();
    await expect(lag).toHaveText(wantedLag);
  }
  await reset("group", "The end of the stream", "0");
  await reset("group", "A point in time", "5", "2020-01-01T00:00");
  await reset(shardId(0), "A sequence number", "2", sequenceNumbers[3]);
  await reset("group", "The oldest record", "5");

  await heartbeat(true);
  await page.getByRole("button", { name: "Delete group" }).click();
  await dialog.getByRole("textbox").fill("billing");
  await dialog.getByRole("button", { name: "Delete group" }).click();
  await expect(page.getByText("No consumer groups.")).toBeVisible();
});

test("finds KCL applications, their streams and their lag", async ({ page, node }) => {
  // Streams that are created in the same second accept each other's sequence numbers.
  const [stream, twin] = [unique("trades"), unique("quotes")];
  await Promise.all([node.createStream(stream, 3), node.createStream(twin, 3)]);
  const [first, second, third] = await putFive(node, stream);
  const java = await createTable(
    node,
    "ledger",
    { leaseKey: shardId(0), leaseOwner: hostile.html, checkpoint: first },
    { leaseKey: shardId(1), leaseOwner: "worker-2", checkpoint: "LATEST" },
    { leaseKey: shardId(2), checkpoint: "SHARD_END" },
    { leaseKey: "Leader", entityType: "LEADER" },
  );
  const go = await createTable(node, "go-kcl", { ShardID: shardId(0), AssignedTo: "w", Checkpoint: second });
  const multi = await createTable(node, "multi", {
    leaseKey: `000000000000:${stream}:1:${shardId(0)}`,
    checkpoint: third,
  });
  const fresh = await createTable(node, "fresh", { leaseKey: shardId(0), checkpoint: "TRIM_HORIZON" });
  const other = await createTable(node, "customers", { id: "1" });

  await page.goto("consumers");
  const cells = (name: string) => page.getByRole("row", { name }).getByRole("cell");
  await expect(cells(java)).toHaveText([java, stream, "2 of 2", "2", "≥ 4", /\d/]);
  await expect(cells(go)).toHaveText([go, stream, "1 of 1", "1", "3", /\d/]);
  await expect(cells(multi)).toHaveText([multi, stream, "None", "0", "2", /\d/]);
  await expect(cells(other)).toHaveCount(0);
  await expectAccessible(page);
  await screenshots(page, "consumers");

  await page.getByRole("link", { name: fresh }).click();
  await expect(page.getByText("Choose the stream to see the lag")).toBeVisible();
  await page.getByRole("combobox", { name: "Stream" }).selectOption(stream);
  await expect(cells(shardId(0)).nth(3)).toHaveText("5");

  await page.clock.install();
  await page.goto(`consumers/kcl/${java}`);
  await expect(cells(shardId(0))).toContainText(["Leased", hostile.html, "4"]);
  await expect(cells(shardId(1)).nth(3)).toHaveText("Unknown");
  await expect(cells(shardId(2))).toHaveCount(0);
  await screenshots(page, "consumers-kcl");
  await page.clock.fastForward("02:00");
  await expect(cells(shardId(0)).nth(1)).toHaveText("Not renewed");
});
