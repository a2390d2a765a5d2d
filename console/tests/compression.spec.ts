import { expect, screenshots, test } from "./fixtures";

test("shows a stream's compression ratio, and changes the setting", async ({ page, node }) => {
  const name = "compressed-orders";
  const put = (kib: number) => node.cli(["put", name, "--random-key"], { input: `${"x".repeat(kib << 10)}\n` });
  const dialog = page.getByRole("dialog");
  async function choose(setting: string) {
    await page.getByRole("button", { name: "Change compression" }).click();
    await dialog.getByRole("combobox").selectOption(setting);
  }
  async function save() {
    await dialog.getByRole("button", { name: "Save" }).click();
    await expect(dialog).toBeHidden();
  }
  await node.cli(["stream", "create", name]);
  await put(300);

  await page.goto(`streams/${name}/settings`);
  await expect(page.getByText("Fast (default)")).toBeVisible();
  await choose("None");
  await save();
  await put(100);
  await choose("Small");
  await save();

  await node.aws("kinesis", "StartStreamEncryption", {
    StreamName: name,
    EncryptionType: "KMS",
    KeyId: "alias/aws/kinesis",
  });
  await page.reload();
  await expect(page.getByText("compressed 4.0 to 1")).toBeVisible();
  await expect(page.getByText("None (default when encrypted)")).toBeVisible();
  await screenshots(page, "streams-compression");
  await choose("Small");
  await expect(dialog).toContainText("This stream is encrypted");
  await screenshots(page, "streams-compression-dialog");
  await save();
  await expect(page.getByRole("definition").filter({ hasText: "Change compression" })).toContainText("Small");
  await node.cli(["stream", "delete", name]);
});
