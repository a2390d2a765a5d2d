import type { Page } from "@playwright/test";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import { expect, expectAccessible, hostile, screenshots, signIn, test, unique } from "./fixtures";

const field = (page: Page, label: string) => page.getByRole("dialog").getByLabel(label, { exact: true });
const click = (page: Page, name: string) => page.getByRole("button", { name, exact: true }).click();
const open = (page: Page, name: string) => page.getByRole("main").getByRole("link", { name, exact: true }).click();
const stat = (page: Page, label: string) => page.locator(".stat", { hasText: label });

async function submit(page: Page, name: string) {
  await page.getByRole("dialog").getByRole("button", { name }).click();
  await expect(page.getByRole("dialog")).toBeHidden();
}

/** A destination that dead-letters every record that is not JSON. */
const jsonOnly = (bucket: string) =>
  JSON.stringify({
    ExtendedS3DestinationConfiguration: {
      RoleARN: "arn:aws:iam::000000000000:role/any",
      BucketARN: `arn:aws:s3:::${bucket}`,
      BufferingHints: { SizeInMBs: 1, IntervalInSeconds: 0 },
      ProcessingConfiguration: {
        Enabled: true,
        Processors: [
          { Type: "RecordDeAggregation", Parameters: [{ ParameterName: "SubRecordType", ParameterValue: "JSON" }] },
        ],
      },
    },
  });

test("delivers demo data from a stream as Parquet, in a second region", async ({ page, node }) => {
  const [name, region] = [unique("orders"), "eu-west-1"];
  await node.createStream(name, 1, region);
  const Columns = Object.entries({ product: "string", quantity: "int", price: "decimal(8,2)", time: "timestamp" }).map(
    ([Name, Type]) => ({ Name, Type }),
  );
  await node.aws("glue", "CreateDatabase", { DatabaseInput: { Name: name } }, region);
  await node.aws(
    "glue",
    "CreateTable",
    { DatabaseName: name, TableInput: { Name: name, StorageDescriptor: { Columns } } },
    region,
  );
  await page.goto(`delivery?region=${region}`);
  await click(page, "Create delivery stream");
  await field(page, "Source").selectOption(name);
  await field(page, "Format").selectOption("Parquet");
  for (const label of ["Name", "Bucket", "Catalog database", "Catalog table"]) await field(page, label).fill(name);
  await field(page, "Buffer interval (seconds)").fill("0");
  await expectAccessible(page);
  await screenshots(page, "delivery-create");
  await submit(page, "Create");

  await click(page, "Send demo data");
  const first = JSON.parse((await field(page, "Records").inputValue()).split("\n")[0]!);
  await submit(page, "Send 50 records");
  await expect(stat(page, "Delivered")).toContainText(/50\s*records/);
  await expect(stat(page, "Freshness")).toContainText("Up to date");
  await page.reload();
  await expect(page.getByRole("heading", { name: "Records per minute" })).toBeVisible();
  await expectAccessible(page);
  await screenshots(page, "delivery");
  await open(page, "Objects");
  await page.getByRole("table", { name: "Objects" }).getByRole("link").first().click();
  await expect(page.getByRole("table", { name: "Rows" })).toContainText(
    `${first.product}${first.quantity}${first.price.toFixed(2)}${first.time.slice(0, 19)}`,
  );
  await screenshots(page, "object-parquet");

  await page.goto(`delivery?region=${region}`);
  await expect(page.getByRole("row", { name })).toContainText("Up to date");
  await screenshots(page, "delivery-list");
  await page.getByRole("link", { name }).first().click();
  await click(page, "Pause");
  await submit(page, "Pause");
  await click(page, "Resume");
  await click(page, "Delete");
  await page.getByRole("dialog").getByRole("textbox").fill(name);
  await submit(page, "Delete");
  await expect
    .poll(async () => (await node.aws("firehose", "ListDeliveryStreams", {}, region)).DeliveryStreamNames)
    .not.toContain(name);
});

test("reads dead letters, corrects the destination and retries them", async ({ page }) => {
  const received = new Set<string>();
  const server = createServer(async (request, response) => {
    const { requestId, records } = (await json(request)) as { requestId: string; records: { data: string }[] };
    const ok = request.url === "/right" && request.headers["x-amz-firehose-access-key"] === "secret";
    if (ok) for (const { data } of records) received.add(atob(data));
    response.statusCode = ok ? 200 : 400;
    response.setHeader("Content-Type", "application/json");
    response.end(JSON.stringify({ requestId, timestamp: Date.now(), errorMessage: ok ? undefined : hostile.html }));
  })
    .listen(0, "127.0.0.1")
    .unref();
  await once(server, "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const name = unique("webhook");
  await page.goto("delivery?create=1");
  await field(page, "Destination").selectOption("HTTP endpoint");
  const form = {
    Name: name,
    URL: `${url}/wrong`,
    "Access key": "secret",
    "Bucket for dead letters": name,
    "Buffer interval (seconds)": "0",
    "Retry for (seconds)": "0",
  };
  for (const [label, value] of Object.entries(form)) await field(page, label).fill(value);
  await submit(page, "Create");
  await click(page, "Send demo data");
  await field(page, "Records").fill(`${hostile.script}\nsecond`);
  await submit(page, "Send 2 records");
  await expect(stat(page, "Dead-lettered")).toContainText(/2\s*records/);
  await expect(page.getByText("Last failure")).toBeVisible();
  await screenshots(page, "delivery-failing");

  await open(page, "Dead letters");
  await page.getByRole("cell", { name: hostile.script }).click();
  await expect(page.getByRole("dialog")).toContainText("<img data-injected");
  await screenshots(page, "dead-letter");
  await page.keyboard.press("Escape");
  await expectAccessible(page);
  await click(page, "Edit");
  await field(page, "URL").fill(`${url}/right`);
  await expect(page.getByText("needs the access key, enter it again")).toBeVisible();
  await field(page, "Access key").fill("secret");
  await submit(page, "Save");
  await click(page, "Retry all");
  await submit(page, "Retry");
  await expect(page.getByText("No dead letters")).toBeVisible();
  await expect(page.getByText("Delivered 2 records")).toBeVisible();
  expect(received).toEqual(new Set([`${hostile.script}\n`, "second\n"]));
  server.close();
});

test("dead letters need rights to their objects, and reading them is audited", async ({ page, strictNode: node }) => {
  const name = unique("private");
  const key = await node.createKey();
  await node.cli(["delivery", "create", name, "--destination", "-"], { input: jsonOnly(name), key });
  await node.cli(["delivery", "put", name], { input: "confidential\n", key });
  const Action = ["firehose:DescribeDeliveryStream"];
  for (const lacking of ["firehose:ReadDeadLetters", "s3:ListBucket", "s3:GetObject", ""]) {
    await page.context().clearCookies();
    await page.goto(`${node.url}/_console/delivery/${name}`);
    await signIn(
      page,
      await node.createKey({
        policy: { Version: "2012-10-17", Statement: [{ Effect: "Allow", Action, Resource: "*" }] },
      }),
    );
    await expect(page.getByText("details need firehose:UpdateDestination")).toBeVisible();
    await open(page, "Dead letters");
    await expect(page.getByRole("main")).toContainText(lacking || "confidential");
    Action.push(lacking);
  }
  await expect.poll(() => readFileSync(node.auditLog, "utf8")).toMatch(/firehose:ReadDeadLetters.*"ok"/);
  await node.cli(["delivery", "assign-bucket", name, "111111111111"]);
  await click(page, "Refresh");
  await expect(page.getByText(`Access denied to bucket ${name}`)).toBeVisible();
});

test("every node shows the failures of the whole cluster", async ({ page, startCluster }) => {
  const nodes = await startCluster();
  await expect(async () => {
    // An earlier attempt may have created it; if none has, the put fails.
    await nodes[0].cli(["delivery", "create", "d", "--destination", "-"], { input: jsonOnly("lake") }).catch(() => {});
    await nodes[0].cli(["delivery", "put", "d"], { input: "not JSON\n" });
  }).toPass();
  for (const node of nodes) {
    await page.goto(`${node.url}/_console/delivery/d`);
    await expect(stat(page, "Dead-lettered")).toContainText(/[1-9]/);
    await expect(page.getByText("Last failure")).toBeVisible();
  }
  await open(page, "Dead letters");
  await expect(page.getByRole("table", { name: "Dead letters" })).toContainText("not JSON");
});

test("the node accepts the form of each other destination", async ({ page }) => {
  // Nothing is put, so nothing connects to this address.
  const server = createServer().listen(0, "127.0.0.1").unref();
  await once(server, "listening");
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const search = { URL: `https://${address}`, Index: "i" };
  const forms = {
    Kafka: { "Bootstrap servers": address, Topic: "t" },
    OpenSearch: search,
    Elasticsearch: search,
    "OpenSearch Serverless": search,
    Splunk: { URL: search.URL, Token: "t", "Bucket for dead letters": "unused" },
    "PostgreSQL or Redshift": {
      "JDBC URL": `jdbc:postgresql://${address}/db`,
      Table: "t",
      User: "u",
      Password: "password",
    },
    "Runnel stream": { "gRPC address": address, Stream: "s" },
  };
  await page.goto("delivery?region=ap-south-2");
  for (const [label, form] of Object.entries(forms)) {
    await click(page, "Create delivery stream");
    await field(page, "Destination").selectOption({ label });
    for (const [name, value] of Object.entries({ Name: unique("other"), ...form })) await field(page, name).fill(value);
    await submit(page, "Create");
    await expect(page.getByText(`→ ${label}`)).toContainText(address);
    await open(page, "Dead letters");
    await expect(
      page.getByText(label === "Splunk" ? "kept in the bucket unused" : "kept in the cluster"),
    ).toBeVisible();
    await open(page, "Delivery");
  }
  server.close();
});
