import { expect, expectAccessible, screenshots, signIn, test } from "./fixtures";

test("three nodes show their zones, disks and replicas, and doctor finds a killed one", async ({
  page,
  startCluster,
}) => {
  const [first, , last] = await startCluster();
  await page.goto(`${first.url}/_console/cluster`);
  const nodes = page.getByRole("list", { name: "Nodes" }).getByRole("listitem");
  const findings = page.getByRole("list", { name: "Doctor's findings" });
  const replicas = page.getByRole("row").filter({ hasText: "Metadata" });
  await expect(nodes).toHaveText([/this node.*zone-a.*free of/, /zone-b.*free of/, /zone-c.*free of/]);
  await expect(findings).toContainText("fully replicated");
  await expect(replicas).toContainText("Leader");
  await expect(replicas).toContainText("in sync");
  await expect(page.getByRole("table", { name: "Load" }).getByRole("row").filter({ hasText: "33%" })).toHaveCount(3);
  await screenshots(page, "cluster");

  await last.kill();
  await expect(nodes.last()).toContainText("Unreachable");
  await expect(replicas).toContainText("Unreachable");
  await expect(findings).toContainText("runnel cluster replace");
  await expect(page.getByText("shards stay in place until it returns")).toBeVisible();
  await screenshots(page, "cluster-degraded");
  await expectAccessible(page);

  await page.goto(`${first.url}/_console/`);
  await expect(page.getByRole("list", { name: "Needs attention" })).toContainText("does not respond");
});

test("in strict mode only an operator's key sees the nodes' health", async ({ page, strictNode }) => {
  await page.goto(`${strictNode.url}/_console/cluster`);
  await signIn(page, await strictNode.createKey());
  await expect(page.getByText("Cluster health is for operators")).toBeVisible();

  await page.context().clearCookies();
  await page.reload();
  await signIn(page, await strictNode.createKey({ operator: true }));
  await expect(page.getByRole("list", { name: "Doctor's findings" })).toContainText("Standalone node");
  await screenshots(page, "cluster-standalone");
});
