import { expect, expectAccessible, hostile, screenshots, test, unique } from "./fixtures";

test("pages through a table and opens items, in a second region", async ({ page, node }) => {
  const [TableName, region, total] = [unique("carts"), "eu-west-1", "12345678901234567890.123"];
  await node.aws(
    "dynamodb",
    "CreateTable",
    {
      TableName,
      BillingMode: "PAY_PER_REQUEST",
      KeySchema: [
        { AttributeName: "customer", KeyType: "HASH" },
        { AttributeName: "visit", KeyType: "RANGE" },
      ],
      AttributeDefinitions: [
        { AttributeName: "customer", AttributeType: "S" },
        { AttributeName: "visit", AttributeType: "N" },
      ],
    },
    region,
  );
  for (let first = 0; first < 125; first += 25) {
    const puts = Array.from({ length: 25 }, (_, i) => ({
      PutRequest: {
        Item: {
          customer: { S: hostile.path },
          visit: { N: String(first + i) },
          total: { N: total },
          [hostile.html]: { L: [{ S: hostile.script }, { BOOL: false }] },
        },
      },
    }));
    await expect
      .poll(
        async () =>
          (await node.aws("dynamodb", "BatchWriteItem", { RequestItems: { [TableName]: puts } }, region))
            .UnprocessedItems,
      )
      .toEqual({});
  }
  await page.goto(`tables?region=${region}`);
  await page.getByRole("link", { name: TableName }).click();
  await page.getByRole("button", { name: "Next page" }).click();
  await expect(page.getByRole("row")).toHaveCount(26);
  await expectAccessible(page);
  await screenshots(page, "table");
  await page.getByRole("cell", { name: "101", exact: true }).click();
  await page.reload();
  const dialog = page.getByRole("dialog");
  for (const part of ['"visit": 101', `"total": ${total}`, hostile.script]) await expect(dialog).toContainText(part);
  await screenshots(page, "item");
  await page.keyboard.press("Escape");
  await page.getByLabel("customer").fill("nobody");
  await page.getByLabel("visit").fill("1");
  await page.getByRole("button", { name: "Get item" }).click();
  await expect(dialog).toContainText("No item has this key");
});
