import { create } from "@bufbuild/protobuf";
import { useState } from "preact/hooks";
import { useParam } from "../../app/router";
import {
  SqlInputSchema,
  SqlObjectSchema,
  SqlReferenceSchema,
  type SqlDefinition,
  type SqlSchema,
} from "../../gen/runnel/v1/sql_pb";
import { Button, Field, FormDialog, Input } from "../../ui";
import type { Change } from "./draft";
import { nameOf, ResourceField, ResourceLink, useResources } from "./resources";
import { Sample } from "./Sample";
import { SchemaEditor } from "./SchemaEditor";
import { inputStream, nameableColumns, validate } from "./service";
import { quote } from "./templates";

interface Props {
  definition: SqlDefinition;
  /** A query is identified by its source, so only an application can change it. */
  fixedSource: boolean;
  onChange: Change;
}

/** The source and the reference table, with their columns. */
export function Inputs({ definition, fixedSource, onChange, onInsert }: Props & { onInsert: (text: string) => void }) {
  const { input, reference } = definition;
  const [editing, setEditing] = useParam("edit", "");
  const dialog = { definition, fixedSource, onChange, onClose: () => setEditing("") };
  return (
    <>
      <section>
        <header>
          <h2>Source</h2>
          <Button small onClick={() => setEditing("source")}>
            {input ? "Edit schema" : "Choose a source"}
          </Button>
        </header>
        {input && (
          <>
            <p class="truncate">
              <ResourceLink resource={input.source} />
            </p>
            <Columns name={inputStream(input)} schema={input.schema} onInsert={onInsert} />
          </>
        )}
      </section>
      <section>
        <header>
          <h2>Reference table</h2>
          {reference && (
            <Button
              small
              variant="ghost"
              icon="close"
              label="Remove reference table"
              onClick={() => onChange({ reference: undefined })}
            />
          )}
          <Button
            small
            variant="ghost"
            icon={reference ? "edit" : "plus"}
            label={`${reference ? "Edit" : "Add"} reference table`}
            onClick={() => setEditing("reference")}
          />
        </header>
        {reference && <Columns name={reference.table} schema={reference.schema} onInsert={onInsert} />}
      </section>
      {editing === "source" && <SourceDialog {...dialog} />}
      {editing === "reference" && <ReferenceDialog {...dialog} />}
    </>
  );
}

function Columns({ name, schema, onInsert }: { name: string; schema?: SqlSchema; onInsert: (text: string) => void }) {
  return (
    <ul class="sql-columns" aria-label={`Columns of ${name}`}>
      {[{ name, type: "" }, ...nameableColumns(schema)].map((c, i) => (
        <li key={i}>
          <button type="button" title={`Insert ${quote(c.name)}`} onClick={() => onInsert(quote(c.name))}>
            <span class="truncate">{c.name}</span> <span class="muted">{c.type.replace(/\(.*/, "").toLowerCase()}</span>
          </button>
        </li>
      ))}
    </ul>
  );
}

function SourceDialog({ definition, fixedSource, onChange, onClose }: Props & { onClose: () => void }) {
  const resources = useResources();
  const [input, setInput] = useState(create(SqlInputSchema, definition.input));
  // The sample calls the function, so a name counts only once it is complete.
  const [preprocessor, setPreprocessor] = useState(input.preprocessor);
  const complete = !!input.source && !!input.schema?.columns.length;
  const apply = async () => {
    const checked = await validate({ ...definition, input, code: "", outputs: [] });
    if (checked?.warnings.length) throw new Error(checked.warnings[0]);
    onChange({ input });
  };
  return (
    <FormDialog wide title="Source and schema" submit="Apply" disabled={!complete} onSubmit={apply} onClose={onClose}>
      <div class="sql-fields">
        {fixedSource ? (
          <Field label="Source">
            <Input disabled value={nameOf(input.source)} />
          </Field>
        ) : (
          <ResourceField
            label="Source"
            resources={resources}
            value={input.source}
            onChange={(source) => setInput({ ...input, source })}
          />
        )}
        <Field label="Preprocessor function">
          <Input
            placeholder="Optional"
            value={preprocessor}
            onValue={setPreprocessor}
            onChange={() => setInput({ ...input, preprocessor })}
          />
        </Field>
      </div>
      <SchemaEditor
        schema={input.schema}
        origin={input.source && input}
        onChange={(schema) => setInput((old) => ({ ...old, schema }))}
      />
      {input.source && <Sample input={input} />}
    </FormDialog>
  );
}

function ReferenceDialog({ definition, onChange, onClose }: Props & { onClose: () => void }) {
  const [table, setTable] = useState(definition.reference?.table ?? "LOOKUP");
  const [object, setObject] = useState(create(SqlObjectSchema, definition.reference?.object));
  const [schema, setSchema] = useState(definition.reference?.schema);
  const apply = async () => {
    const reference = create(SqlReferenceSchema, { table, object, schema });
    await validate({ ...definition, reference });
    onChange({ reference });
  };
  return (
    <FormDialog
      wide
      title="Reference table"
      submit="Apply"
      disabled={!schema?.columns.length}
      onSubmit={apply}
      onClose={onClose}
    >
      <p class="muted">A JSON or CSV object that the code can join with the source.</p>
      <div class="sql-fields">
        <Field label="Table name">
          <Input required mono value={table} onValue={setTable} />
        </Field>
        <Field label="Bucket">
          <Input required value={object.bucket} onValue={(bucket) => setObject({ ...object, bucket })} />
        </Field>
        <Field label="Object key">
          <Input required value={object.key} onValue={(key) => setObject({ ...object, key })} />
        </Field>
      </div>
      <SchemaEditor
        schema={schema}
        origin={object.bucket && object.key ? { object } : undefined}
        onChange={setSchema}
      />
    </FormDialog>
  );
}
