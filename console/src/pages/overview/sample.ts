// The sample pipeline, and the generator that feeds it from the browser.
import { account, client, fullName, isInUse, isNotFound, isTransient } from "../../api";
import { session } from "../../api/session";
import { Store, useStore } from "../../app/store";
import { DeliveryService } from "../../gen/runnel/v1/delivery_pb";
import { RecordService } from "../../gen/runnel/v1/record_pb";
import { SqlPosition_Kind, SqlService, type Application } from "../../gen/runnel/v1/sql_pb";
import { StreamService, StreamStatus } from "../../gen/runnel/v1/stream_pb";
import { toastError } from "../../ui";

export const SAMPLE = {
  stream: "sample-orders",
  application: "sample-revenue",
  archive: "sample-archive",
  report: "sample-report",
};
export const SEND_MINUTES = 10;

const DESCRIPTION = "Revenue by city. Part of the console's sample pipeline.";
const CODE = `CREATE OR REPLACE STREAM "DESTINATION_SQL_STREAM" (
  "city" VARCHAR(32), "orders" INTEGER, "revenue" DECIMAL(12, 2));

CREATE OR REPLACE PUMP "REVENUE_PUMP" AS
  INSERT INTO "DESTINATION_SQL_STREAM"
  SELECT STREAM "city", COUNT(*), SUM("amount")
  FROM "SOURCE_SQL_STREAM_001" AS s
  GROUP BY "city", STEP(s.ROWTIME BY INTERVAL '2' SECOND);
`;
const COLUMNS = { customer: "VARCHAR(32)", city: "VARCHAR(32)", product: "VARCHAR(32)", amount: "DECIMAL(10,2)" };
const CITIES = ["Lisbon", "Nairobi", "Osaka", "Oslo", "Lima", "Toronto"];
const PRODUCTS = ["kettle", "lantern", "notebook", "raincoat", "compass"];

const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

/** The description distinguishes the sample from a user's resources with the same names. */
export function isSample({ name, definition }: Application): boolean {
  return name === fullName(SAMPLE.application) && definition?.description === DESCRIPTION;
}

/** Resolved before the first call, because the user may switch regions meanwhile. */
function fullNames(): typeof SAMPLE {
  const { stream, application, archive, report } = SAMPLE;
  return {
    stream: fullName(stream),
    application: fullName(application),
    archive: fullName(archive),
    report: fullName(report),
  };
}

/** Ignores the error that says a step is already done, so that a failed run can be repeated. */
async function step(call: Promise<unknown>, alreadyDone: (error: unknown) => boolean) {
  try {
    await call;
  } catch (error) {
    if (!alreadyDone(error)) throw error;
  }
}

async function untilActive(name: string, active: () => Promise<boolean>) {
  const deadline = Date.now() + 60_000;
  while (!(await active())) {
    if (Date.now() > deadline) throw new Error(`${name} did not become active within a minute.`);
    await sleep(250);
  }
}

export async function createSample() {
  const { stream, application, archive, report } = fullNames();
  const [streams, deliveries, sql] = [client(StreamService), client(DeliveryService), client(SqlService)];
  // Bucket names are global, and in strict mode a bucket belongs to one account.
  const lake = account() === session.value?.homeAccount ? "sample-lake" : `sample-lake-${account()}`;

  await step(streams.createStream({ name: stream, shards: 2 }), isInUse);
  await untilActive(
    stream,
    async () => (await streams.describeStream({ name: stream })).stream?.status === StreamStatus.ACTIVE,
  );
  for (const [name, source, prefix] of [
    [archive, stream, "orders/"],
    [report, "", "revenue/"],
  ] as const) {
    const bucket = { name: lake, prefix, bufferMib: 1, bufferSeconds: 10, compression: "GZIP" };
    await step(deliveries.createDelivery({ name, source, bucket }), isInUse);
    await untilActive(name, async () => (await deliveries.describeDelivery({ name })).delivery?.status === "ACTIVE");
  }
  const columns = Object.entries(COLUMNS).map(([name, type]) => ({ name, type, mapping: `$.${name}` }));
  const created = sql.createApplication({
    application,
    definition: {
      description: DESCRIPTION,
      code: CODE,
      input: { source: { kind: { case: "stream", value: stream } }, schema: { columns } },
      outputs: [{ name: "DESTINATION_SQL_STREAM", destination: { kind: { case: "deliveryStream", value: report } } }],
    },
  });
  await step(created, isInUse);
  await step(sql.startApplication({ application, from: { kind: SqlPosition_Kind.TRIM_HORIZON } }), isInUse);
  startSending(stream);
}

export async function deleteSample() {
  const { stream, application, archive, report } = fullNames();
  stopSending();
  // A key that could create only a part of the sample may not delete the rest, even though it is absent.
  const { applications } = await client(SqlService).listApplications({});
  const { deliveries } = await client(DeliveryService).listDeliveries({});
  if (applications.some(({ name }) => name === application))
    await step(client(SqlService).deleteApplication({ application }), isNotFound);
  for (const { name } of deliveries) {
    if (name === archive || name === report) await step(client(DeliveryService).deleteDelivery({ name }), isNotFound);
  }
  await step(client(StreamService).deleteStream({ name: stream }), isNotFound);
}

function order() {
  const below = (limit: number) => Math.floor(Math.random() * limit);
  const pick = (values: string[]) => values[below(values.length)];
  const customer = `customer-${String(below(500))}`;
  const fields = { customer, city: pick(CITIES), product: pick(PRODUCTS), amount: (500 + below(12_000)) / 100 };
  return { partitionKey: customer, data: new TextEncoder().encode(`${JSON.stringify(fields)}\n`) };
}

/** Outlives the page, so that the other pages have live data to show. */
const sender = new Store<{ stream: string } | undefined>(undefined);

export const useSending = () => useStore(sender)?.stream === fullName(SAMPLE.stream);

export function stopSending() {
  sender.set(undefined);
}

export function startSending(stream = fullName(SAMPLE.stream)) {
  const self = { stream };
  sender.set(self);
  const deadline = Date.now() + SEND_MINUTES * 60_000;
  async function send() {
    while (sender.value === self && Date.now() < deadline) {
      const length = Math.round(24 + 8 * Math.sin(Date.now() / 7000) + 6 * Math.random());
      await step(client(RecordService).putRecords({ stream, records: Array.from({ length }, order) }), isTransient);
      await sleep(500);
    }
  }
  void send()
    .catch((error: unknown) => {
      if (!isNotFound(error)) toastError(error);
    })
    .finally(() => {
      if (sender.value === self) stopSending();
    });
}
