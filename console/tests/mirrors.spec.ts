import { expect, expectAccessible, screenshots, test, unique } from "./fixtures";

test("follows a mirror until it is promoted", async ({ page, node, startNode }) => {
  const stream = unique("orders");
  await node.createStream(stream, 2);
  await node.put(
    stream,
    Array.from({ length: 123 }, (_, id) => ({ data: { id } })),
  );
  const standby = await startNode("--delivery-local");
  await standby.cli(["mirror", "create", "east", "--from", node.grpc, "--stream", stream]);

  await page.goto(`${standby.url}/_console/mirrors`);
  await expect(page.getByRole("row", { name: "east" })).toContainText(node.grpc);
  await screenshots(page, "mirrors");
  await page.getByRole("link", { name: "east", exact: true }).click();
  const row = page.getByRole("row").filter({ has: page.getByRole("link", { name: stream }) });
  await expect(row).toContainText(/Copying.*Caught up.*123/);
  await expect(page.getByRole("row", { name: "shardId-" })).toHaveCount(2);
  await expect(page.getByRole("heading", { name: "Not mirrored" })).toBeVisible();
  await expectAccessible(page);
  await screenshots(page, "mirror");

  await standby.cli(["mirror", "promote", "east", "--force", "--yes"]);
  await expect(page.getByText("Forced promotion")).toBeVisible();
  await expect(row).toContainText("Promoted");
});
