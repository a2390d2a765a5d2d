import type { Page } from "@playwright/test";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, expectAccessible, hostile, screenshots, signIn, test, unique } from "./fixtures";

const flow = (page: Page) => page.getByRole("list", { name: "Data flow" });
const box = (page: Page, name: string) =>
  flow(page)
    .getByRole("listitem")
    .filter({ has: page.getByText(name, { exact: true }) });

test("an empty region offers a sample pipeline, which runs and can be deleted", async ({ page, startNode }) => {
  const node = await startNode();
  await node.createStream("elsewhere");
  await page.goto(`${node.url}/_console/?region=eu-west-1`);
  const start = page.getByRole("button", { name: "Start a sample pipeline" });
  await expect(start).toBeVisible();
  await screenshots(page, "overview-empty");

  await start.click();
  await expect(box(page, "Producers")).toContainText(/Sends to sample-orders at \d/);
  await expect(box(page, "sample-revenue")).toContainText(/Sends to sample-report at \d/);
  await expect(box(page, "sample-archive")).toContainText("Sends to sample-lake");
  await expect(flow(page).getByRole("listitem")).toHaveCount(6);
  await page.getByRole("button", { name: "Stop sample data" }).click();
  await expect(page.getByRole("button", { name: "Send sample data" })).toBeVisible();
  await screenshots(page, "overview");

  await page.getByRole("button", { name: "Delete sample" }).click();
  await page.getByRole("button", { name: "Delete", exact: true }).click();
  await expect(start).toBeVisible();
  await expect.poll(() => node.aws("kinesis", "ListStreams", {}, "eu-west-1")).toMatchObject({ StreamNames: [] });
  expect(await node.aws("kinesis", "ListStreams")).toMatchObject({ StreamNames: ["elsewhere"] });
});

test("throttling and a paused delivery need attention, and the filter keeps whole pipelines", async ({
  page,
  startNode,
}) => {
  const node = await startNode();
  await Promise.all([node.createStream("clicks"), node.createStream("hot")]);
  await node.cli(["delivery", "create", "archive", "--from", "clicks", "--to", "lake/clicks/"]);
  await node.cli(["delivery", "pause", "archive"]);
  await page.goto(`${node.url}/_console/`);

  const attention = page.getByRole("list", { name: "Needs attention" });
  await expect(attention.getByRole("link", { name: "archive is paused" })).toHaveAttribute(
    "href",
    /\/delivery\/archive/,
  );
  const large = { PartitionKey: hostile.html, Data: Buffer.alloc(900_000).toString("base64") };
  await expect
    .poll(async () => {
      await node.aws("kinesis", "PutRecords", { StreamName: "hot", Records: Array(5).fill(large) });
      return attention.textContent();
    })
    .toContain("Stream hot is throttling writes");
  await screenshots(page, "overview-attention");
  await expectAccessible(page);

  await page.getByLabel("Filter the data flow").fill("ARCH");
  await expect(flow(page).getByRole("link")).toHaveText(["clicks", "archive", "lake"]);
  await expect(page).toHaveURL(/q=ARCH/);
  await page.getByLabel("Filter the data flow").fill(hostile.html);
  await expect(page.getByText("Nothing has that name")).toBeVisible();
});

test("a key that cannot list sees what it lacks and opens its stream by name", async ({ page, strictNode }) => {
  const name = unique("mine");
  const Statement = [{ Effect: "Allow", Action: "kinesis:*", Resource: `arn:aws:kinesis:*:*:stream/${name}` }];
  await page.goto(`${strictNode.url}/_console/`);
  await signIn(page, await strictNode.createKey({ policy: { Statement } }));

  await expect(
    page.getByText("allow kinesis:ListStreams, firehose:ListDeliveryStreams, kinesisanalytics"),
  ).toBeVisible();
  await expect(page.getByText("Node checks need operator access")).toBeVisible();
  await expect(page.getByRole("button", { name: "Start a sample pipeline" })).toBeHidden();
  await expect(page.getByRole("list", { name: "Needs attention" })).toBeHidden();
  await screenshots(page, "overview-limited");
  await page.getByLabel("Resource name").fill(name);
  await page.keyboard.press("Enter");
  await expect(page).toHaveURL(new RegExp(`/streams/${name}`));
});

test("a destination's error needs attention, and stays text", async ({ page, startNode }) => {
  const node = await startNode();
  const endpoint = createServer((_, response) => response.writeHead(500).end(hostile.html)).listen(0, "127.0.0.1");
  try {
    await once(endpoint, "listening");
    const DeliveryStreamName = "webhook-with-a-very-long-name-for-checkout";
    await node.aws("firehose", "CreateDeliveryStream", {
      DeliveryStreamName,
      HttpEndpointDestinationConfiguration: {
        EndpointConfiguration: { Url: `http://127.0.0.1:${(endpoint.address() as AddressInfo).port}/` },
        BufferingHints: { SizeInMBs: 1, IntervalInSeconds: 0 },
        S3Configuration: { RoleARN: "arn:aws:iam::000000000000:role/any", BucketARN: "arn:aws:s3:::failed" },
      },
    });
    const attempted = once(endpoint, "request");
    await expect(() => node.aws("firehose", "PutRecord", { DeliveryStreamName, Record: { Data: "e30=" } })).toPass();
    await attempted;
    await page.goto(`${node.url}/_console/`);
    await expect(page.getByRole("list", { name: "Needs attention" })).toContainText("<img data-injected");
    await expect(flow(page)).toContainText("Failing Sends to HTTP endpoint");
    await screenshots(page, "overview-failure");
  } finally {
    endpoint.close();
  }
});

test("a sample that the key could only create in part can be deleted", async ({ page, strictNode }) => {
  const Statement = [
    { Effect: "Allow", Action: ["kinesis:*", "firehose:List*", "kinesisanalytics:List*"], Resource: "*" },
  ];
  await page.goto(`${strictNode.url}/_console/?region=${unique("sample")}`);
  await signIn(page, await strictNode.createKey({ policy: { Statement } }));
  const start = page.getByRole("button", { name: "Start a sample pipeline" });
  await start.click();
  await expect(page.getByText("firehose:CreateDeliveryStream")).toBeVisible();
  await page.getByRole("button", { name: "Delete sample" }).click();
  await page.getByRole("button", { name: "Delete", exact: true }).click();
  await expect(start).toBeVisible();
});
