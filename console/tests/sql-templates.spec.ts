import { createClient } from "@connectrpc/connect";
import { createGrpcWebTransport } from "@connectrpc/connect-web";
import { SqlPosition_Kind, SqlService } from "../src/gen/runnel/v1/sql_pb";
import { fit, templates } from "../src/pages/sql/templates";
import { expect, hostile, test, unique } from "./fixtures";

const inputs = [
  {
    title: "a shop's reports",
    fitting: 7,
    record: { timestamp: "2026-03-05T10:17:42.120533+00:00", requests_orders: "154,12" },
  },
  {
    title: "sensors",
    fitting: 10,
    record: { id: 7, at: "2026-03-05 10:17:42", room: "it's\t2.5", temp: -21.5, ok: true },
  },
  { title: "one number", fitting: 9, record: { n: 1 } },
  { title: "one boolean", fitting: 6, record: { ok: true } },
  { title: "CSV", fitting: 10, record: "tea,3.5\npot,120\n" },
  {
    title: "the templates' own names",
    fitting: 10,
    record: { records: "a;b", average: 1, parts: 2, field_1: 3, parsed: 4 },
  },
  { title: "hostile names", fitting: 10, record: { a: hostile.shell, b: 1 }, prefix: `"' -- 🌊` },
];

for (const { title, fitting, record, prefix = "" } of inputs) {
  test(`every template compiles as an application and gives rows for ${title}`, async ({ node }) => {
    const sql = createClient(SqlService, createGrpcWebTransport({ baseUrl: `${node.url}/_console/api` }));
    const options = { headers: { "X-Runnel-Console": "1" } };
    const source = { kind: { case: "stream" as const, value: unique("templates") } };
    await node.createStream(source.kind.value);
    await node.put(source.kind.value, [
      { key: "k", data: typeof record === "string" ? record : JSON.stringify(record) },
    ]);
    const { schema, rows } = await sql.discoverInputSchema({ source, wideTypes: true }, options);
    for (const column of schema!.columns) column.name = prefix + column.name;
    const columns = schema!.columns.map((c, i) => ({ ...c, samples: rows.map((row) => row.values[i]!) }));
    const queries = templates.flatMap((template) => template.write(fit("SOURCE_SQL_STREAM_001", columns)) ?? []);
    expect(queries).toHaveLength(fitting);

    for (const code of queries) {
      const input = { source, schema };
      const checked = await sql.validateSql({ definition: { input, code } }, options);
      expect(checked.errors, code).toEqual([]);
      const request = {
        definition: { input, code: checked.applicationCode },
        from: { kind: SqlPosition_Kind.TRIM_HORIZON },
        untilCaughtUp: true,
      };
      const filled = new Set<string>();
      for await (const { event } of sql.previewSql(request, options)) {
        if (event.case === "rows") filled.add(event.value.stream);
      }
      expect([...filled], code).toEqual(["DESTINATION_SQL_STREAM"]);
    }
  });
}
