import { create } from "@bufbuild/protobuf";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { useAction } from "../../api";
import {
  SqlColumnSchema,
  SqlFormat,
  SqlSchemaSchema,
  type SqlColumn,
  type SqlSchema,
} from "../../gen/runnel/v1/sql_pb";
import { Button, ErrorNotice, Field, Input, Select } from "../../ui";
import { discover, formats, type Origin } from "./service";

const types = ["VARCHAR(1024)", "INTEGER", "BIGINT", "DECIMAL(18,2)", "DOUBLE", "BOOLEAN", "TIMESTAMP", "DATE", "TIME"];

// A text box cannot hold line breaks or be given a tab.
const escape = (text: string) => text.replaceAll("\n", "\\n").replaceAll("\r", "\\r").replaceAll("\t", "\\t");
const unescape = (text: string) => text.replaceAll("\\n", "\n").replaceAll("\\r", "\r").replaceAll("\\t", "\t");

const otherType = "Other…";

function TypeSelect(props: { label: string; value: string; onValue: (type: string) => void }) {
  const [typing, setTyping] = useState(false);
  const cell = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => cell.current?.querySelector("input")?.select(), [typing]);
  return (
    <div ref={cell}>
      {typing ? (
        <Input mono required {...props} />
      ) : (
        <Select
          {...props}
          options={[...new Set([...types, props.value]), otherType]}
          onValue={(type) => (type === otherType ? setTyping(true) : props.onValue(type))}
        />
      )}
    </div>
  );
}

interface Props {
  schema?: SqlSchema;
  origin?: Origin;
  onChange: (schema: SqlSchema) => void;
}

export function SchemaEditor({
  schema = create(SqlSchemaSchema, { format: SqlFormat.JSON }),
  origin,
  onChange,
}: Props) {
  const { columns } = schema;
  const json = schema.format !== SqlFormat.CSV;
  const set = (changes: Partial<SqlSchema>) => onChange({ ...schema, ...changes });
  const setColumn = (i: number, changes: Partial<SqlColumn>) =>
    set({ columns: columns.with(i, { ...columns[i]!, ...changes }) });
  const discovery = useAction(async () => {
    const found = await discover(origin!);
    if (!found.schema) throw new Error(found.problem);
    onChange(found.schema);
  });
  return (
    <>
      <div class="sql-fields">
        <Field label="Format">
          <Select
            value={String(schema.format)}
            options={formats}
            onValue={(format) => onChange(create(SqlSchemaSchema, { format: Number(format), columns }))}
          />
        </Field>
        {json ? (
          <Field label="Row path">
            <Input mono placeholder="$" value={schema.rowPath} onValue={(rowPath) => set({ rowPath })} />
          </Field>
        ) : (
          <>
            <Field label="Column delimiter">
              <Input
                mono
                placeholder=","
                value={escape(schema.columnDelimiter)}
                onValue={(text) => set({ columnDelimiter: unescape(text), header: [], minFields: 0, maxFields: 0 })}
              />
            </Field>
            <Field label="Row delimiter">
              <Input
                mono
                placeholder="\n"
                value={escape(schema.rowDelimiter)}
                onValue={(text) => set({ rowDelimiter: unescape(text) })}
              />
            </Field>
          </>
        )}
      </div>
      {columns.length > 0 && (
        <table class="sql-schema" aria-label="Schema">
          <thead>
            <tr>
              <th>Column</th>
              <th class="sql-schema-type">Type</th>
              {json && <th>JSON path</th>}
              <th>
                <span class="sr-only">Remove</span>
              </th>
            </tr>
          </thead>
          <tbody>
            {columns.map((c, i) => (
              <tr key={i}>
                <td>
                  <Input
                    mono
                    required
                    label={`Name of column ${i + 1}`}
                    value={c.name}
                    onValue={(name) => setColumn(i, { name })}
                  />
                </td>
                <td>
                  <TypeSelect
                    label={`Type of column ${i + 1}`}
                    value={c.type}
                    onValue={(type) => setColumn(i, { type, inferred: false })}
                  />
                </td>
                {json && (
                  <td>
                    <Input
                      mono
                      label={`Path of column ${i + 1}`}
                      placeholder={`$.${c.name}`}
                      value={c.mapping}
                      onValue={(mapping) => setColumn(i, { mapping })}
                    />
                  </td>
                )}
                <td>
                  <Button
                    variant="ghost"
                    icon="close"
                    label={`Remove column ${i + 1}`}
                    onClick={() => set({ columns: columns.toSpliced(i, 1) })}
                  />
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      )}

      <div class="row">
        <Button
          small
          icon="plus"
          onClick={() => set({ columns: [...columns, create(SqlColumnSchema, { type: types[0] })] })}
        >
          Add column
        </Button>
        <Button small icon="refresh" disabled={!origin} busy={discovery.busy} onClick={() => void discovery.run()}>
          Discover schema
        </Button>
      </div>
      {!!discovery.error && <ErrorNotice error={discovery.error} />}
    </>
  );
}
