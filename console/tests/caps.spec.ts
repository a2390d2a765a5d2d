import { expect, screenshots, test } from "./fixtures";

test("shows a stream's stored size and its cap", async ({ page, startNode }) => {
  const node = await startNode("--quotas", "off");
  // Caps count stored bytes, so these lines of 512 KiB must not be compressed.
  await node.cli(["stream", "create", "orders", "--compression", "none"]);
  const lines = Array.from({ length: 4 }, () => `${"x".repeat(512 << 10)}\n`);
  await node.cli(["put", "orders", "--random-key"], { input: lines.join("") });
  await node.cli(["cap", "stream", "orders", "--size", "1MiB"]);

  await page.goto(`${node.url}/_console/streams`);
  const row = page.getByRole("row", { name: "orders" });
  await expect(row).toContainText(/2(\.0+)?\sMiB of 1(\.0+)?\sMiB/);
  await expect(row).toContainText("Throttled");
  await screenshots(page, "streams-capped");

  await page.goto(`${node.url}/_console/streams/orders/settings`);
  await expect(page.getByText("This stream has reached its storage cap")).toBeVisible();
  await expect(page.getByText("then puts are throttled")).toBeVisible();
});
