import { createClient } from "@connectrpc/connect";
import { createGrpcWebTransport } from "@connectrpc/connect-web";
import { GroupService } from "../src/gen/runnel/v1/group_pb";
import { expect, expectAccessible, hostile, screenshots, test, unique } from "./fixtures";

test("sets the filters of a registered consumer and a group, and shows what they skip", async ({ page, node }) => {
  const stream = unique("orders");
  await node.createStream(stream, 1);
  await node.cli(["put", stream, "--random-key"], { input: '{"n":1}\n{"n":2}\n{"n":3}\ntext\n' });
  const StreamARN = `arn:aws:kinesis:us-east-1:000000000000:stream/${stream}`;
  await node.aws("kinesis", "RegisterStreamConsumer", { StreamARN, ConsumerName: "alerts" });
  const dialog = page.getByRole("dialog");
  async function save(pattern: string) {
    await dialog.getByRole("textbox").fill(pattern);
    await dialog.getByRole("button", { name: "Save" }).click();
  }
  const pattern = JSON.stringify({ data: { n: [1, hostile.html] } });

  await page.goto(`streams/${stream}/consumers`);
  const row = page.getByRole("table", { name: "Filters" }).getByRole("row", { name: "alerts" });
  await row.getByRole("button", { name: "Change" }).click();
  await save('{"n": [1]}');
  await expect(dialog).toContainText('put fields of the payload under "data"');
  await screenshots(page, "filters-dialog");
  await save(pattern);
  await expect(row).toContainText(pattern);
  await node.cli(["tail", stream, "--no-follow", "--consumer", "alerts"]);
  await page.reload();
  await expect(row.getByRole("cell")).toHaveText(["alerts", pattern, "1", "2", "1", "0", "Change"]);
  await expectAccessible(page);
  await row.scrollIntoViewIfNeeded();
  await screenshots(page, "filters-consumers");

  const groups = createClient(GroupService, createGrpcWebTransport({ baseUrl: `${node.url}/_console/api` }));
  const heartbeat = (leave: boolean) =>
    groups.heartbeat(
      { stream, group: "billing", member: "m", filter: pattern, sessionMs: 300_000, leave },
      { headers: { "X-Runnel-Console": "1" } },
    );
  await heartbeat(false);
  await page.getByRole("link", { name: "billing" }).click();
  await expect(page.getByText(pattern)).toBeVisible();
  await screenshots(page, "filters-group");
  await page.getByRole("button", { name: "Change filter" }).click();
  await save("");
  await expect(dialog).toContainText("stop them first");
  await heartbeat(true);
  await save("");
  await expect(page.getByText(pattern)).toBeHidden();
});
