import { expect, screenshots, test } from "./fixtures";

test("says which services are disabled, and shows streams without them", async ({ page, startNode }) => {
  const node = await startNode("--services=streams");
  const main = page.getByRole("main");
  await page.goto(`${node.url}/_console/`);
  await expect(main).toContainText("No streams in");
  await expect(main).toContainText("--services omits browse, buckets");
  await expect(main).toContainText("Healthy");

  await node.createStream("orders", 1);
  for (const path of ["", "streams", "streams/orders"]) {
    await page.goto(`${node.url}/_console/${path}`);
    await expect(main).toContainText("orders");
    await expect(main).toContainText("disabled on this node");
    await expect(main.getByRole("alert")).toHaveCount(0);
    await screenshots(page, `disabled-${path.replace("/", "-")}`);
  }
  await page.getByRole("link", { name: "Query", exact: true }).first().click();
  await expect(main).toContainText("Add queries to --services");
  for (const [name, text] of Object.entries({
    Video: "Add video to",
    Stacks: "Add stacks to",
    Logs: "Add logs to",
    Alarms: "Add metrics to",
    Roles: "Add identity to",
    Keys: "No access keys",
    "KMS keys": "keys service is disabled",
  })) {
    await page.getByRole("link", { name, exact: true }).click();
    await expect(main).toContainText(text);
  }
});
