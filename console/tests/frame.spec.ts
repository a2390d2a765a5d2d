import type { Page } from "@playwright/test";
import { expect, expectAccessible, screenshots, test, unique } from "./fixtures";

const title = (page: Page) => page.getByRole("heading", { level: 1 });
const section = (page: Page, name: string) =>
  page.getByRole("navigation", { name: "Main" }).getByRole("link", { name });

test("the region stays in the URL across links, reloads and history", async ({ page, node }) => {
  const name = unique("far");
  await node.createStream(name, 1, "moon-1");
  await page.goto("cluster");
  const region = page.getByRole("combobox", { name: "Region" });
  await region.selectOption("Other…");
  await page.getByRole("dialog").getByLabel("Name").fill("moon-1");
  await page.keyboard.press("Enter");
  await section(page, "Streams").click();
  await expect(page).toHaveURL("streams?region=moon-1");
  await page.reload();
  const stream = page.getByRole("link", { name, exact: true });
  await expect(stream).toBeVisible();
  await region.selectOption("us-east-1");
  await expect(page).toHaveURL("streams");
  await expect(stream).toBeHidden();
  await page.goBack();
  await expect(stream).toBeVisible();
});

test("the keyboard reaches a stream whose name is a dot segment", async ({ page, node }) => {
  const region = unique("dots");
  await node.createStream("..", 1, region);
  await page.goto(`nowhere?region=${region}`);
  await expect(title(page)).toHaveText("Page not found");
  const jump = page.getByRole("button", { name: "Jump to" });
  await jump.press("Enter");
  await expect(page.getByRole("dialog")).toBeVisible();
  await expectAccessible(page);
  await screenshots(page, "jump");
  await page.keyboard.press("Escape");
  await expect(page.locator("dialog")).toHaveCount(0);
  await expect(jump).toBeFocused();

  await page.keyboard.press("Control+k");
  await page.keyboard.type("..");
  await expect(page.getByRole("option", { name: ".. Stream" })).toBeVisible();
  await page.keyboard.press("Enter");
  await expect(title(page)).toHaveText("..");
  await expect(page.getByRole("main")).toBeFocused();
});

test("a chosen theme survives a reload", async ({ page }) => {
  await page.goto("nowhere");
  await page.getByRole("button", { name: "Use the dark theme" }).click();
  await page.reload();
  await expect(page.locator("html")).toHaveCSS("color-scheme", "dark");
});

test("every section fits a narrow screen", async ({ page }) => {
  await page.setViewportSize({ width: 360, height: 700 });
  await page.goto("nowhere");
  for (const name of [
    "Overview",
    "Streams",
    "Records",
    "Consumers",
    "Video",
    "SQL",
    "Delivery",
    "Buckets",
    "Tables",
    "Query",
    "Dashboard",
    "Crawlers",
    "Jobs",
    "Workflows",
    "Stacks",
    "Logs",
    "Alarms",
    "Roles",
    "Keys",
    "Mirrors",
    "Cluster",
  ]) {
    await page.getByRole("button", { name: "Menu" }).click();
    await section(page, name).click();
    await expect(title(page)).toContainText(name);
    await expect(page.locator(".loading")).toHaveCount(0);
    await expect(page.getByText("This page cannot be shown")).toBeHidden();
    await expect.poll(() => page.evaluate(() => document.documentElement.scrollWidth), name).toBeLessThanOrEqual(360);
  }
});

test("a page keeps its data while the node is down, and recovers", async ({ page, startNode }) => {
  const node = await startNode();
  await node.createStream("orders");
  await page.goto(`${node.url}/_console/streams`);
  const stream = page.getByRole("link", { name: "orders", exact: true });
  await expect(stream).toBeVisible();
  await node.kill();
  const warning = page.getByText("This view may be out of date");
  await expect(warning).toBeVisible();
  await expect(page.getByText("No connection")).toBeVisible();
  await expect(stream).toBeVisible();
  await screenshots(page, "offline");
  await node.start();
  await expect(warning).toBeHidden();
});

test("a poll that hangs marks the view as out of date", async ({ page, node }) => {
  const region = unique("slow");
  await node.createStream("orders", 1, region);
  await page.clock.install();
  await page.goto(`streams?region=${region}`);
  await expect(page.getByRole("link", { name: "orders", exact: true })).toBeVisible();
  await page.route("**/ListStreams", () => {});
  await expect
    .poll(async () => {
      await page.clock.fastForward(30_000);
      return page.getByText("The node is slow to respond.").count();
    })
    .toBeGreaterThan(0);
});
