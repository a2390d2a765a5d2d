import { create } from "@bufbuild/protobuf";
import { useEffect, useRef, useState } from "preact/hooks";
import { fullName, useQuery } from "../../api";
import { links, navigate, useParam } from "../../app/router";
import {
  ApplicationSchema,
  SqlRowtime,
  type SqlDefinition,
  type SqlResource,
  type SqlSchema,
} from "../../gen/runnel/v1/sql_pb";
import { Button, Card, confirm, Empty, ErrorNotice, Field, FormDialog, Input, Loading, Page } from "../../ui";
import { useDraft } from "./draft";
import { SettingsFields } from "./lifecycle";
import { idOf, nameOf, queryLink, ResourceField, resourceOf, useResources } from "./resources";
import { asApplication, discover, inputStream, queryPath, sql } from "./service";
import { selectAll } from "./templates";
import { Workbench } from "./Workbench";

const crumbs = [{ label: "SQL", to: "/sql" }];

export function QueryPage() {
  const [id] = useParam("source", "");
  const source = resourceOf(id);
  return source ? <Query key={id} source={source} /> : <ChooseSource />;
}

function ChooseSource() {
  const resources = useResources();
  const [typed, setTyped] = useState<SqlResource>();
  // Arrow keys change a closed list at every step, so a choice by keyboard waits for Continue.
  const byKeyboard = useRef(false);
  const open = (source?: SqlResource) => source && navigate(queryLink(source));
  return (
    <Page title="New query" crumbs={crumbs}>
      <Card>
        {resources.none ? (
          <Empty
            icon="sql"
            title="Nothing to query in this region"
            action={<Button to="/streams">Go to streams</Button>}
          >
            Create a stream and put a few JSON or CSV records into it.
          </Empty>
        ) : (
          <form
            class="sql-choose stack"
            onKeyDown={() => (byKeyboard.current = true)}
            onSubmit={(event) => {
              event.preventDefault();
              open(typed);
            }}
          >
            <Empty icon="sql" title="Choose what to query">
              Runnel samples the source's JSON or CSV records to discover their columns.
            </Empty>
            <ResourceField
              label="Source"
              resources={resources}
              value={typed}
              onChange={(source, typing) => (typing || byKeyboard.current ? setTyped : open)(source)}
            />
            {typed && (
              <Button type="submit" variant="primary">
                Continue
              </Button>
            )}
          </form>
        )}
      </Card>
    </Page>
  );
}

function Query({ source }: { source: SqlResource }) {
  const [draft, setDraft] = useDraft(idOf(source));
  const [, setEditing] = useParam("edit", "");
  const [saving, setSaving] = useState(false);
  const definition = draft?.definition;
  const discard = async () => {
    if (
      !(await confirm({
        title: "Discard this query?",
        body: "Its code, schema and outputs are not saved.",
        action: "Discard",
      }))
    )
      return;
    navigate("/sql");
    setDraft(undefined);
  };
  const begin = (schema?: SqlSchema) => {
    setDraft(
      create(ApplicationSchema, {
        definition: { code: selectAll(inputStream()), input: { source, schema }, rowtime: SqlRowtime.ARRIVAL },
      }),
    );
    if (!schema) setEditing("source");
  };
  return (
    <Page
      title={`Query ${nameOf(source)}`}
      crumbs={crumbs}
      actions={
        <>
          {definition && <Button onClick={discard}>Discard</Button>}
          <Button to={queryPath}>Query another source</Button>
          <Button disabled={!definition?.input?.schema} onClick={() => setSaving(true)}>
            Save as application
          </Button>
        </>
      }
    >
      {definition ? (
        <Workbench
          definition={definition}
          onChange={(changes) => setDraft({ ...draft, definition: { ...definition, ...changes } })}
        />
      ) : (
        <Discovery source={source} onDone={begin} />
      )}
      {saving && definition && (
        <SaveDialog
          definition={definition}
          onClose={() => setSaving(false)}
          onSaved={(name) => {
            navigate(links.application(name));
            setDraft(undefined);
          }}
        />
      )}
    </Page>
  );
}

/** Samples the source until it has records, or the user chooses to write the schema. */
function Discovery({ source, onDone }: { source: SqlResource; onDone: (schema?: SqlSchema) => void }) {
  const [unreadable, setUnreadable] = useState(false);
  const { data, error, refresh } = useQuery((signal) => discover({ source }, signal), [], {
    every: 3000,
    enabled: !unreadable,
  });
  useEffect(() => (data?.schema ? onDone(data.schema) : setUnreadable(!!data?.rawRecords.length)), [data]);
  const byHand = <Button onClick={() => onDone()}>Write the schema</Button>;
  if (error)
    return (
      <>
        <ErrorNotice error={error} retry={refresh} />
        <div class="row">{byHand}</div>
      </>
    );
  if (!data || data.schema) return <Loading />;
  const put = (source.kind.case === "stream" ? links.records : links.delivery)(nameOf(source));
  return (
    <Card>
      {data.rawRecords.length > 0 ? (
        <Empty icon="sql" title="No schema fits these records" action={byHand}>
          {data.problem}
        </Empty>
      ) : (
        <Empty
          icon="sql"
          title="Waiting for a first record"
          action={
            <div class="row">
              <Button to={put}>Put a record</Button>
              {byHand}
            </div>
          }
        >
          The editor opens as soon as the source has a record from which to discover the columns.
        </Empty>
      )}
    </Card>
  );
}

function SaveDialog(props: { definition: SqlDefinition; onSaved: (name: string) => void; onClose: () => void }) {
  const [name, setName] = useState("");
  const [definition, setDefinition] = useState(props.definition);
  const rule = "Up to 128 letters, digits, hyphens, underscores and dots.";
  const valid = /^[\w.-]{1,128}$/.test(name);
  const save = async () => {
    await sql.createApplication({ application: fullName(name), definition: await asApplication(definition) });
    props.onSaved(name);
  };
  return (
    <FormDialog title="Save as application" submit="Save" disabled={!valid} onSubmit={save} onClose={props.onClose}>
      <p class="muted">
        Once started, an application runs on the cluster and writes to its outputs. A single query is saved as a stream
        and a pump that fills it.
      </p>
      <Field label="Name" hint={rule} error={name && !valid ? rule : undefined}>
        <Input autofocus value={name} onValue={setName} />
      </Field>
      <SettingsFields definition={definition} onChange={(changes) => setDefinition({ ...definition, ...changes })} />
    </FormDialog>
  );
}
