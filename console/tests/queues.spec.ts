import { expect, expectAccessible, hostile, screenshots, test, unique } from "./fixtures";

test("creates a queue, and restores and discards its dead letters, in a second region", async ({ page, node }) => {
  const [stream, name, region] = [unique("jobs"), unique("workers"), "eu-west-1"];
  const button = (name: string) => page.getByRole("button", { name, exact: true });
  const stat = (label: string) => page.locator(".stat", { hasText: label }).locator(".stat-value");
  const dialog = page.getByRole("dialog");
  await node.cli(["stream", "create", stream, "--mode", "on-demand", "--region", region]);
  const texts = [hostile.script, '{"job": "resize", "width": -1}', "third", new Uint8Array([0, 255])];
  await node.put(
    stream,
    texts.map((data) => ({ key: hostile.html, data })),
    region,
  );

  await page.goto(`queues?region=${region}`);
  await button("Create queue").click();
  await dialog.getByLabel("Name").fill(name);
  await dialog.getByLabel("Stream").fill(stream);
  await dialog.getByLabel("Start from").selectOption("Oldest record");
  await dialog.getByLabel("Maximum receives").fill("1");
  await screenshots(page, "queue-create");
  await button("Create").click();
  await expect(stat("Backlog")).toHaveText("4");

  const QueueARN = await page.getByText(/^arn:aws:kinesis:/).innerText();
  await expect(async () => {
    await node.aws(
      "kinesis",
      "ReceiveQueueRecords",
      { QueueARN, VisibilityTimeoutSeconds: 0, WaitTimeSeconds: 1 },
      region,
    );
    expect(await stat("Dead letters").innerText()).toBe("4");
  }).toPass();
  // A receive can come back empty on a busy node.
  const show = (count: number) =>
    expect(async () => {
      const load = button("Show dead letters").or(button("Refresh"));
      await load.click();
      // Until the button is enabled again, the page may show letters that it is about to release.
      await expect(load).toBeEnabled();
      await expect(page.getByText(`Showing ${count} of ${count}`)).toBeVisible({ timeout: 5000 });
    }).toPass();
  await show(4);
  await expectAccessible(page);
  await screenshots(page, "queue");
  await page.getByRole("cell", { name: hostile.script }).click();
  await button("Discard").click();
  await page.getByRole("cell", { name: "resize" }).click();
  await screenshots(page, "queue-letter");
  await button("Restore").click();
  await expect(stat("Backlog")).toHaveText("1");

  await page.getByRole("link", { name: "Overview", exact: true }).click();
  await expect(page.getByRole("main")).toContainText("has 2 dead letters");
  await page.goBack();
  await show(2);
  await button("Restore all").click();
  await button("Restore").click();
  await expect(stat("Backlog")).toHaveText("3");
  await expect(page.getByText("No dead letters")).toBeVisible();

  await button("Edit").click();
  await dialog.getByLabel("Maximum receives").fill("0");
  await button("Save").click();
  await expect(page.getByText("Unlimited")).toBeVisible();
  await expect(page.getByText("Active", { exact: true })).toBeVisible();
  await button("Delete").click();
  await dialog.getByRole("textbox").fill(name);
  await button("Delete queue").click();
  await expect(page.getByText(`No queues in ${region}`)).toBeVisible();
});
