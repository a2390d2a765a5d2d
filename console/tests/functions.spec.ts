import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, expectAccessible, hostile, screenshots, test } from "./fixtures";

const handler = `export async function handler(event) {
  const texts = event.Records.map((record) => Buffer.from(record.kinesis.data, "base64").toString());
  if (texts.includes("poison")) throw new Error(${JSON.stringify(hostile.html)});
  for (const text of texts) console.log("got " + text);
  return { texts };
}`;

test("tests a function, triggers it and follows its output, in a second region", async ({ page, startNode }) => {
  await page.goto("functions");
  await expect(page.getByText("--function-uploads")).toBeVisible();
  await screenshots(page, "functions-empty");

  const [node, region] = [await startNode("--function-uploads"), "eu-west-1"];
  const button = (name: string) => page.getByRole("button", { name, exact: true });
  const link = (name: string) => page.getByRole("link", { name, exact: true });
  const [dialog, output, main] = [page.getByRole("dialog"), page.getByRole("log"), page.getByRole("main")];
  const file = join(node.directory, "audit.mjs");
  writeFileSync(file, handler);
  await node.createStream("orders", 1, region);
  await expect(() =>
    node.cli(["function", "deploy", "audit", file, "--timeout=2m", "--env=TOKEN=hunter2", "--region", region]),
  ).toPass();

  await page.goto(`${node.url}/_console/functions?region=${region}`);
  await link("audit").click();
  await link("Configuration").click();
  await expect(main).toContainText("TOKEN");
  await expect(main).not.toContainText("hunter2");
  await expect(button("Invoke")).toBeHidden();
  await link("Test").click();
  await page.getByLabel("Record data").fill("日本語");
  await button("Invoke").click();
  for (const text of ["Succeeded", '"日本語"', "got 日本語"]) await expect(main).toContainText(text);
  await screenshots(page, "function-test");

  await link("Activity").click();
  await page.getByLabel("Text or request ID").fill("日本");
  await expect(output.locator("time")).toHaveCount(1);
  await page.getByLabel("Text or request ID").clear();
  await button("Add trigger").click();
  await dialog.getByLabel("Stream").fill("orders");
  await dialog.getByLabel("Batch size").fill("1");
  await screenshots(page, "trigger");
  await button("Add").click();
  await expect(dialog).toBeHidden();
  await node.put("orders", [{ data: hostile.script }, { data: "poison" }, { data: "last" }], region);
  await expect(output).toContainText(`got ${hostile.script}`);
  await expect(output).toContainText(hostile.html);
  await expect(page.getByRole("row", { name: /orders/ })).toContainText(/\d records.*Failed/);
  await expectAccessible(page);
  await screenshots(page, "function");

  await link("Overview").click();
  await expect(main).toContainText("cannot process orders");
  await screenshots(page, "overview-function");
  await page.goBack();
  await button("Edit trigger").click();
  await dialog.getByLabel("Retries").fill("0");
  await button("Save").click();
  await expect(output).toContainText("got last");
  await button("Disable trigger").click();
  await expect(button("Enable trigger")).toBeVisible();

  await button("Delete").click();
  await dialog.getByRole("textbox").fill("audit");
  await button("Delete function").click();
  await expect(main).toContainText(`No functions in ${region}`);
});

test("merges the output of three nodes, and says when one is missing", async ({ page, startCluster }) => {
  const nodes = await startCluster("--function-uploads");
  const [first, , last] = nodes;
  const file = join(first.directory, "echo.mjs");
  writeFileSync(file, "export const handler = async (event) => console.log(`from node ${event}`);");
  await expect(() => first.cli(["function", "deploy", "echo", file, "--timeout=2m"])).toPass();
  await page.goto(`${first.url}/_console/functions/echo`);
  for (const [i, node] of nodes.entries())
    await expect(() => node.cli(["function", "invoke", "echo", String(i)])).toPass();
  for (const i of nodes.keys()) await expect(page.getByRole("log")).toContainText(`from node ${i}`);
  await last.kill();
  await expect(page.getByText("missing from 1 unreachable node")).toBeVisible();
});
