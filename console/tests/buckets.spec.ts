import type { Page } from "@playwright/test";
import { text } from "node:stream/consumers";
import { expect, expectAccessible, hostile, screenshots, test, unique } from "./fixtures";

async function downloaded(page: Page, name: string) {
  const [file] = await Promise.all([page.waitForEvent("download"), page.getByRole("button", { name }).click()]);
  return text(await file.createReadStream());
}

test("browses, previews and downloads hostile objects as text", async ({ page, node }) => {
  const name = unique("lake");
  const html = `${hostile.script}\n`.repeat(5000);
  await node.s3("PUT", name);
  await node.s3("PUT", `${name}/${hostile.path}/${hostile.html}.html`, html);
  await node.s3("PUT", `${name}/${hostile.path}/rows`, JSON.stringify({ [hostile.html]: hostile.formula }));
  await page.goto("buckets");
  await page.getByRole("link", { name }).click();
  await page.getByRole("link", { name: hostile.path }).click();
  await expect(page.getByRole("link", { name: "rows" })).toBeVisible();
  await expectAccessible(page);
  await screenshots(page, "bucket");
  await page.getByRole("link", { name: hostile.html }).click();
  await expect(page.locator("pre")).toContainText(hostile.script);
  await expect(page.getByText("first 128 KiB")).toBeVisible();
  expect(await downloaded(page, "Download")).toBe(html);
  await page.goBack();
  await page.getByLabel("Name starts with").fill("ro");
  await expect(page.getByRole("row")).toHaveCount(2);
  await page.getByRole("link", { name: "rows" }).click();
  expect(await downloaded(page, "CSV")).toContain(`"'=SUM(`);
  await expectAccessible(page);
});

test("previews every compression that delivery writes", async ({ page, node }) => {
  const input = `{"id":9007199254740993}{"pad":"${"x".repeat(600_000)}"}\n`;
  const names = await Promise.all(
    ["GZIP", "ZIP", "Snappy", "HADOOP_SNAPPY", "ZSTD"].map(async (format) => {
      const name = unique("packed");
      await node.cli(["delivery", "create", name, "--to", name, "--buffer-for", "0s", "--compression", format]);
      await node.cli(["delivery", "put", name], { input });
      return name;
    }),
  );
  for (const name of names) {
    await page.goto(`delivery/${name}/objects`);
    await page.getByRole("table", { name: "Objects" }).getByRole("link").click();
    await expect(page.getByRole("cell")).toHaveText("9007199254740993");
  }
});
