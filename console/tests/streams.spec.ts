import type { Page } from "@playwright/test";
import { expect, expectAccessible, hostile, screenshots, signIn, test, unique } from "./fixtures";

const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
const tab = (page: Page, name: string) => page.getByRole("main").getByRole("link", { name, exact: true }).click();
const shard = (page: Page, index: number) =>
  page.getByRole("row", { name: `shardId-${String(index).padStart(12, "0")}` });

async function submit(page: Page, name: string) {
  await page.getByRole("dialog").getByRole("button", { name, exact: true }).click();
  await expect(page.getByRole("dialog")).toBeHidden();
}

test("creates, changes, tags and deletes a stream in another region", async ({ page, node }) => {
  const [StreamName, region] = ["orders", unique("eu-north")];
  const kinesis = (operation: string) => node.aws("kinesis", operation, { StreamName }, region);
  await page.goto(`streams?region=${region}`);
  await expect(page.getByText(`No streams in ${region}`)).toBeVisible();
  await screenshots(page, "streams-empty");
  await button(page, "Create stream").click();
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel("Name").fill(hostile.html);
  await expect(button(page, "Create")).toBeDisabled();
  await dialog.getByLabel("Name").fill(StreamName);
  await dialog.getByLabel("Shards").fill("2");
  await screenshots(page, "streams-create");
  await submit(page, "Create");

  await tab(page, "Settings");
  for (const [hours, action, shown] of [
    ["168", "Save", "7 days"],
    ["48", "Shorten retention", "2 days"],
  ] as const) {
    await button(page, "Change retention").click();
    await dialog.getByLabel("Retention in hours").fill(hours);
    await submit(page, action);
    await expect(page.getByText(`keeps records for ${shown}`)).toBeVisible();
  }
  await button(page, "Change maximum record size").click();
  await dialog.getByLabel("Maximum size").fill("2048");
  await submit(page, "Save");
  await button(page, "Change capacity mode").click();
  await submit(page, "Switch to on-demand");
  await expect
    .poll(() => kinesis("DescribeStreamSummary"))
    .toMatchObject({
      StreamDescriptionSummary: {
        RetentionPeriodHours: 48,
        MaxRecordSizeInKiB: 2048,
        StreamModeDetails: { StreamMode: "ON_DEMAND" },
      },
    });

  await button(page, "Add tag").click();
  await dialog.getByLabel("Key").fill("__proto__");
  await dialog.getByLabel("Value").fill(hostile.html);
  await button(page, "Save").click();
  await expect(dialog.getByRole("alert")).toBeVisible();
  await dialog.getByLabel("Value").fill(hostile.long);
  await submit(page, "Save");
  expect(await kinesis("ListTagsForStream")).toMatchObject({ Tags: [{ Key: "__proto__", Value: hostile.long }] });
  await expectAccessible(page);
  await screenshots(page, "streams-settings");
  await button(page, "Remove __proto__").click();
  await submit(page, "Remove");
  await expect(page.getByText("No tags.")).toBeVisible();

  await button(page, "Delete stream").click();
  await expect(dialog.getByRole("button", { name: "Delete stream" })).toBeDisabled();
  await dialog.getByRole("textbox").fill(StreamName);
  await submit(page, "Delete stream");
  await expect(page).toHaveURL(/streams\?region=/);
  await page.goBack();
  await expect(page.getByText("Stream not found")).toBeVisible();
});

test("reshards, splits and merges, and draws the lineage", async ({ page, node }) => {
  const name = unique("clicks");
  await node.createStream(name, 2);
  await page.goto(`streams/${name}/shards`);
  await button(page, "Reshard").click();
  await submit(page, "Reshard");
  await shard(page, 3).press("Enter");
  await screenshots(page, "streams-shard");
  await button(page, "Split").click();
  await submit(page, "Split shard");
  await expect(shard(page, 7)).toContainText("12.5%");
  await shard(page, 7).click();
  await button(page, "Merge").click();
  await page.getByLabel("Adjacent shard").selectOption("shardId-000000000004");
  await submit(page, "Merge shards");
  await expect(shard(page, 8)).toContainText("37.5%");

  await tab(page, "Lineage");
  const nodes = page.getByRole("group", { name: "Shard lineage" }).getByRole("button");
  await expect(nodes).toHaveCount(9);
  await expect(nodes.last()).toContainText("Merge of 7, 4");
  await expectAccessible(page);
  await screenshots(page, "streams-lineage");
  await nodes.nth(7).click();
  await page.getByRole("link", { name: "View lineage" }).click();
  await expect(nodes).toContainText(["Shard 0 Closed", "Shard 3 Closed", "Shard 7 Closed", "Shard 8 Open"]);
  await expect(nodes).toHaveCount(4);
});

test("shows a throttled shard, and the stream's history", async ({ page, startNode }) => {
  const node = await startNode();
  await node.createStream("orders", 4);
  await page.goto(`${node.url}/_console/streams/orders`);
  // One call exceeds the shard's quota, however slow the machine is.
  const record = { PartitionKey: "k", ExplicitHashKey: String(2n ** 127n), Data: "A".repeat(200_000) };
  const whileOverloaded = (check: () => Promise<boolean>) =>
    expect
      .poll(async () => {
        await node
          .aws("kinesis", "PutRecords", { StreamName: "orders", Records: Array(20).fill(record) })
          .catch((error) => expect(String(error)).toContain("ProvisionedThroughputExceeded"));
        return check();
      })
      .toBe(true);
  await whileOverloaded(
    async () => (await shard(page, 2).getByText("Throttled").isVisible()) && page.getByText("1 hot shard").isVisible(),
  );
  await expectAccessible(page);

  await page.goto(`${node.url}/_console/streams`);
  await whileOverloaded(() => page.getByRole("row", { name: "orders" }).getByText("Throttled").isVisible());
  await expectAccessible(page);

  // The history ends with the last whole minute.
  await page.clock.setFixedTime(Date.now() + 120_000);
  const history = page.waitForResponse("**/aws/monitoring");
  await page.goto(`${node.url}/_console/streams/orders?range=1h`);
  expect((await (await history).json()).MetricDataResults[0].Values[0]).toBeGreaterThan(0);
  await expect(page.locator("canvas")).toHaveCount(2);
  await screenshots(page, "streams-history");
});

test("renders only the visible part of 10,000 shards", async ({ page, startNode }) => {
  const node = await startNode("--quotas", "off");
  await node.createStream("wide", 10_000);
  const elements = () => page.locator("main *").count();
  await page.goto(`${node.url}/_console/streams/wide`);
  await expect(page.getByRole("img", { name: "Write load by hash key" })).toBeVisible();
  expect(await elements()).toBeLessThan(1500);
  await tab(page, "Shards");
  await expect(shard(page, 0)).toBeVisible();
  expect(await elements()).toBeLessThan(1500);
  await page.getByLabel("Find a shard").fill("9999");
  await expect(shard(page, 9999)).toBeVisible();
  await tab(page, "Lineage");
  await page.getByRole("group", { name: "Shard lineage" }).evaluate((graph) => graph.scrollTo(0, graph.scrollHeight));
  await expect(page.getByRole("button", { name: "Shard 9999" })).toBeVisible();
  expect(await elements()).toBeLessThan(1500);
});

test("a read-only key sees a stream but cannot reshard it", async ({ page, strictNode }) => {
  const [name, account] = [unique("audited"), "111111111111"];
  await strictNode.cli(["stream", "create", `${account}/us-east-1/${name}`, "--shards", "1"], {
    key: await strictNode.createKey({ account }),
  });
  const policy = { Statement: [{ Effect: "Allow", Action: ["kinesis:Describe*", "kinesis:List*"], Resource: "*" }] };
  await page.goto(`${strictNode.url}/_console/streams/${name}/shards`);
  await signIn(page, await strictNode.createKey({ account, policy }));
  await expect(shard(page, 0)).toContainText("Open");
  await button(page, "Reshard").click();
  await page.getByLabel("Open shards").press("Enter");
  await expect(page.getByRole("dialog").getByRole("alert")).toContainText("kinesis:UpdateShardCount");
});
