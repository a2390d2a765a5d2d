import { create } from "@bufbuild/protobuf";
import { useState } from "preact/hooks";
import { Link } from "../../app/router";
import {
  SqlFormat,
  SqlOutputSchema,
  type SqlDefinition,
  type SqlOutput,
  type SqlStream,
} from "../../gen/runnel/v1/sql_pb";
import { Button, Field, FormDialog, Notice, Select } from "../../ui";
import type { Change } from "./draft";
import { idOf, nameOf, ResourceField, ResourceLink, useResources } from "./resources";
import { errorStream, formats, validate } from "./service";

const maxOutputs = 3;

interface Props {
  definition: SqlDefinition;
  streams: SqlStream[];
  main?: string;
  saved?: boolean;
  onChange: Change;
}

export function Outputs(props: Props) {
  const { outputs } = props.definition;
  const [connecting, setConnecting] = useState(false);
  return (
    <>
      <section>
        <header>
          <h2>Outputs</h2>
          {outputs.length < maxOutputs && (
            <Button small onClick={() => setConnecting(true)}>
              Connect output
            </Button>
          )}
        </header>
        {outputs.length === 0 && (
          <p class="muted">An application can write to streams, delivery streams and functions.</p>
        )}
        {outputs.map((o, i) => (
          <div class="sql-output" key={i}>
            <div>
              <p class="truncate">
                <ResourceLink resource={o.destination} /> <span class="muted">as {SqlFormat[o.format]}</span>
              </p>
              <p class="truncate muted mono" title={o.name}>
                {o.name}
              </p>
            </div>
            <Button
              small
              variant="ghost"
              icon="close"
              label={`Disconnect ${nameOf(o.destination)}`}
              onClick={() => props.onChange({ outputs: outputs.toSpliced(i, 1) })}
            />
          </div>
        ))}
        {outputs.length > 0 && !props.saved && (
          <p class="muted">Nothing is written until you save this as an application and start it.</p>
        )}
      </section>
      {connecting && <OutputDialog {...props} onClose={() => setConnecting(false)} />}
    </>
  );
}

function OutputDialog({
  definition,
  streams,
  main = "DESTINATION_SQL_STREAM",
  onChange,
  onClose,
}: Props & { onClose: () => void }) {
  const resources = useResources();
  const [chosen, setChosen] = useState<Partial<SqlOutput>>({});
  const output = { ...create(SqlOutputSchema, { name: main, format: SqlFormat.JSON }), ...chosen };
  const connect = async () => {
    const outputs = [...definition.outputs, output];
    await validate({ ...definition, outputs });
    onChange({ outputs });
  };
  return (
    <FormDialog
      title="Connect output"
      submit="Connect"
      disabled={!output.destination}
      onSubmit={connect}
      onClose={onClose}
    >
      <ResourceField
        label="Destination"
        resources={resources}
        value={output.destination}
        onChange={(destination) => setChosen({ ...chosen, destination })}
      />
      {output.destination && idOf(output.destination) === idOf(definition.input?.source) && (
        <Notice tone="warn">This is also the source, so the application would read its own results again.</Notice>
      )}
      <div class="sql-fields">
        <Field label="Rows to write">
          <Select
            value={output.name}
            onValue={(name) => setChosen({ ...chosen, name })}
            options={[...new Set([main, ...streams.map((s) => s.name), errorStream])]}
          />
        </Field>
        <Field label="Format">
          <Select
            value={String(output.format)}
            onValue={(format) => setChosen({ ...chosen, format: Number(format) })}
            options={formats}
          />
        </Field>
      </div>
      <p class="muted ">
        You can first create a <Link to="/streams">stream</Link>, or a <Link to="/delivery">delivery stream</Link> that
        writes to a bucket. This browser tab keeps your changes until you come back.
      </p>
    </FormDialog>
  );
}
