import type { Page } from "@playwright/test";
import { expect, expectAccessible, hostile, screenshots, signIn, test, unique } from "./fixtures";

const button = (page: Page, name: string) => page.getByRole("main").getByRole("button", { name, exact: true });
const submit = (page: Page, name: string) =>
  page.getByRole("dialog").getByRole("button", { name, exact: true }).click();
const deleted = (page: Page) => page.getByRole("table", { name: "Deleted streams" });

async function confirm(page: Page, action: string, name: string) {
  await page.getByRole("dialog").getByRole("textbox").fill(name);
  await submit(page, action);
}

async function shorten(page: Page, hours: string) {
  await button(page, "Change retention").click();
  await page.getByLabel("Retention in hours").fill(hours);
}

test("undeletes a stream with its records, and purges it", async ({ page, startNode }) => {
  const node = await startNode();
  await node.createStream("orders");
  await node.put("orders", [{ data: "first order" }]);
  await node.cli(["delivery", "create", "archive", "--from", "orders", "--to", "lake/orders/"]);
  await node.cli(["cluster", "undo-period", "72h"]);
  await page.goto(`${node.url}/_console/streams/orders/settings`);
  await button(page, "Delete stream").click();
  // The retention is shorter than the period.
  await expect(page.getByRole("dialog")).toContainText("This can be undone for up to 1 d");
  await screenshots(page, "undo-delete");
  await confirm(page, "Delete stream", "orders");

  const time = /^\d{4}-\d\d-\d\d /;
  await expect(deleted(page).getByRole("cell")).toHaveText(["orders", time, time, /Undelete/]);
  await expectAccessible(page);
  await screenshots(page, "undo-list");
  await button(page, "Undelete").click();
  await expect(page.getByText("The delivery stream archive resumes by itself.")).toBeVisible();
  await expect(deleted(page)).toBeHidden();
  await expect(page.getByRole("link", { name: "orders" })).toBeVisible();
  expect(await node.cli(["tail", "orders", "--no-follow"])).toContain("first order");

  await node.cli(["stream", "delete", "orders"]);
  await button(page, "Purge").click();
  await expect(page.getByRole("dialog")).toContainText("It cannot be undone");
  await confirm(page, "Purge", "orders");
  await expect(deleted(page)).toBeHidden();
  expect(await node.cli(["stream", "kept"])).not.toContain("orders");

  await node.createStream("clicks");
  await node.cli(["cluster", "undo-period", "0s"]);
  await page.goto(`${node.url}/_console/streams/clicks/settings`);
  await button(page, "Delete stream").click();
  await expect(page.getByRole("dialog")).toContainText("This cannot be undone");
});

test("lists only the deleted streams of the current region", async ({ page, node }) => {
  const [here, there] = [unique("eu-north"), unique("eu-north")];
  for (const region of [here, there]) {
    await node.createStream(`in-${region}`, 1, region);
    await node.aws("kinesis", "DeleteStream", { StreamName: `in-${region}` }, region);
  }
  await page.goto(`streams?region=${there}`);
  await expect(deleted(page).getByRole("row")).toHaveText([/Name/, new RegExp(`in-${there}`)]);
  await button(page, "Undelete").click();
  await page.getByRole("link", { name: "Open stream" }).click();
  await expect(page.getByText("keeps records for 24 hours")).toBeVisible();
});

test("restores and purges a retention cut, and protects the stream", async ({ page, node }) => {
  const name = unique("orders");
  await node.createStream(name);
  await node.aws("kinesis", "IncreaseStreamRetentionPeriod", { StreamName: name, RetentionPeriodHours: 168 });
  await page.goto(`streams/${name}/settings`);
  const dialog = page.getByRole("dialog");
  const notice = page.getByText("The retention was shortened");

  await shorten(page, "48");
  await expect(dialog).toContainText("This can be undone for up to 1 d");
  await submit(page, "Shorten retention");
  await expect(page.getByText("keeps records for 2 days")).toBeVisible();
  await expect(notice).toBeVisible();
  await expectAccessible(page);
  await screenshots(page, "undo-retention");
  await button(page, "Restore").click();
  await expect(page.getByText("keeps records for 7 days")).toBeVisible();
  await expect(notice).toBeHidden();

  await shorten(page, "72");
  await submit(page, "Shorten retention");
  await expect(page.getByText("keeps records for 3 days")).toBeVisible();
  await expect(button(page, "Restore")).toBeEnabled();
  await button(page, "Purge").click();
  await confirm(page, "Purge", name);
  await expect(notice).toBeHidden();

  await button(page, "Protect").click();
  const badge = page.getByText("Protected", { exact: true });
  await expect(badge).toBeVisible();
  await shorten(page, "24");
  await expect(dialog).toContainText("This stream is protected");
  await submit(page, "Shorten retention");
  await expect(dialog.getByRole("alert")).toContainText(`Stream ${name} is protected`);
  await screenshots(page, "undo-protected");
  await submit(page, "Cancel");
  await button(page, "Delete stream").click();
  await expect(dialog).toContainText("This stream is protected");
  await confirm(page, "Delete stream", name);
  await expect(page.getByText("is protected, so it cannot be deleted")).toBeVisible();
  await page.getByRole("button", { name: "Dismiss" }).click();
  await button(page, "Remove protection").click();
  await expect(badge).toBeHidden();
});

test("in strict mode undeleting needs a right, and another name an operator", async ({ page, strictNode }) => {
  const [name, archive] = [unique("orders"), unique("archive")];
  const key = await strictNode.createKey();
  const cli = (...args: string[]) => strictNode.cli(args, { key });
  await cli("stream", "create", name);
  await cli("delivery", "create", archive, "--from", name, "--to", "lake/orders/");
  await cli("stream", "delete", name);
  await page.goto(`${strictNode.url}/_console/streams`);
  await signIn(page, key);
  const undelete = deleted(page).getByRole("row", { name }).getByRole("button", { name: "Undelete" });
  await undelete.click();
  await expect(page.getByText(/not authorized.*runnel:UndeleteStream/)).toBeVisible();

  await cli("stream", "create", name);
  const dialog = page.getByRole("dialog");
  await page.reload();
  await expect(page.getByRole("link", { name })).toBeVisible();
  await undelete.click();
  await dialog.getByLabel("New name").fill(`${name}-old`);
  await submit(page, "Undelete");
  await expect(dialog.getByRole("alert")).toContainText("Access denied");

  await page.context().clearCookies();
  await page.reload();
  await signIn(page, await strictNode.createKey({ operator: true }));
  await expect(page.getByRole("link", { name })).toBeVisible();
  await undelete.click();
  await dialog.getByLabel("New name").fill(hostile.html);
  await expect(dialog.getByRole("button", { name: "Undelete" })).toBeDisabled();
  await dialog.getByLabel("New name").fill(`${name}-old`);
  await screenshots(page, "undo-rename");
  await submit(page, "Undelete");
  await expect(page.getByText(`The delivery stream ${archive} needs attention`)).toContainText(
    `create another one for ${name}-old`,
  );
  await expect(page.getByRole("link", { name: `${name}-old` })).toBeVisible();
  await screenshots(page, "undo-readers");
});

test("a node shows its window for SDK retries and the duplicates avoided", async ({ page, startNode }) => {
  const node = await startNode();
  await node.createStream("orders");
  for (const attempt of [1, 2]) {
    await node.aws("kinesis", "PutRecord", { StreamName: "orders", PartitionKey: "k", Data: "e30=" }, "us-east-1", {
      "Amz-Sdk-Invocation-Id": "one-call",
      "Amz-Sdk-Request": `attempt=${attempt}; max=3`,
    });
  }
  await page.goto(`${node.url}/_console/cluster`);
  const nodes = page.getByRole("list", { name: "Nodes" });
  await expect(nodes).toContainText(/SDK retry window3 min.*Duplicates avoided1 record/);
  await screenshots(page, "undo-retries");

  const off = await startNode("--dedup-retries=off");
  await page.goto(`${off.url}/_console/cluster`);
  await expect(nodes).toContainText("SDK retry windowOff");
});
