import { create, equals } from "@bufbuild/protobuf";
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { fullName, isNotFound, plainName, useAction, useQuery } from "../../api";
import { navigate } from "../../app/router";
import {
  ApplicationSchema,
  SqlDefinitionSchema,
  type Application,
  type ApplicationActivity,
  type DescribeApplicationResponse,
} from "../../gen/runnel/v1/sql_pb";
import {
  Badge,
  Button,
  Card,
  confirm,
  Empty,
  ErrorNotice,
  fmt,
  Loading,
  Notice,
  Page,
  Stat,
  Stats,
  toast,
} from "../../ui";
import { ApplicationStatus } from "./Applications";
import { useDraft, type Change } from "./draft";
import { SettingsDialog, StartDialog } from "./lifecycle";
import { Losses } from "./Losses";
import { asApplication, sql } from "./service";
import { Workbench } from "./Workbench";

const crumbs = [{ label: "SQL", to: "/sql" }];

export function ApplicationPage({ name }: { name: string }) {
  const { data, error, refresh } = useQuery(
    (signal) => sql.describeApplication({ application: fullName(name) }, { signal }),
    [name],
    { every: 2000 },
  );
  if (data?.application && !isNotFound(error))
    return <Described key={String(data.application.createdMs)} described={data} error={error} refresh={refresh} />;
  return (
    <Page title={name} crumbs={crumbs}>
      {isNotFound(error) ? (
        <Card>
          <Empty icon="sql" title="No such application" action={<Button to="/sql">See all applications</Button>}>
            It was deleted, or is in another region.
          </Empty>
        </Card>
      ) : error ? (
        <ErrorNotice error={error} retry={refresh} />
      ) : (
        <Loading />
      )}
    </Page>
  );
}

/** Lays the user's unsaved changes over an application. */
function useEdits(polled: Application) {
  // A poll can be older than the response to the last save.
  const [written, setWritten] = useState(polled);
  const latest = written.version > polled.version ? written : polled;
  const saved = useMemo(
    () => create(SqlDefinitionSchema, latest.definition),
    [latest.version, latest.definition?.rowtime],
  );
  const [draft, setDraft] = useDraft(`application/${polled.name}/${polled.createdMs}`);
  const definition = draft?.definition ?? saved;

  const change: Change = (changes) => {
    const next = { ...definition, ...changes };
    setDraft(
      equals(SqlDefinitionSchema, next, saved)
        ? undefined
        : create(ApplicationSchema, { version: (draft ?? latest).version, definition: next }),
    );
  };
  const [saving, setSaving] = useState(false);
  const current = useRef(draft);
  current.current = draft;
  const save = async (version = draft?.version) => {
    if (!draft) return;
    setSaving(true);
    try {
      const { application = polled } = await sql.updateApplication({
        application: polled.name,
        version,
        definition: await asApplication(definition, polled.status !== "READY"),
      });
      setWritten(application);
      // Keep what was typed while the call ran.
      setDraft(
        current.current && current.current !== draft ? { ...current.current, version: application.version } : undefined,
      );
      toast(`Saved version ${application.version}`);
    } finally {
      setSaving(false);
    }
  };
  const discard = async () => {
    if (
      await confirm({
        title: "Discard your changes?",
        body: `The page returns to version ${latest.version}.`,
        action: "Discard",
      })
    )
      setDraft(undefined);
  };
  return {
    definition,
    unsaved: !!draft,
    outdated: !!draft && !saving && draft.version !== latest.version,
    change,
    save,
    discard,
  };
}

function Described({
  described,
  error,
  refresh,
}: {
  described: DescribeApplicationResponse;
  error: unknown;
  refresh: () => void;
}) {
  const a = described.application!;
  const name = plainName(a.name);
  const { definition, unsaved, outdated, change, save, discard } = useEdits(a);
  const [dialog, setDialog] = useState<"start" | "settings">();
  const saving = useAction((version?: bigint) => save(version).finally(refresh));
  useLayoutEffect(saving.reset, [definition]);
  const close = () => setDialog(undefined);
  const running = ["STARTING", "RUNNING", "UPDATING"].includes(a.status);

  const stop = async () => {
    const body = "Its outputs receive nothing until you start it again. It keeps its position and its open windows.";
    if (!(await confirm({ title: `Stop ${name}?`, body, action: "Stop" }))) return;
    await sql.stopApplication({ application: a.name });
    refresh();
  };
  const remove = async () => {
    const body = "Its code, position and open windows are lost. Its source and destinations remain.";
    if (!(await confirm({ title: `Delete ${name}?`, body, action: "Delete", typed: name }))) return;
    await sql.deleteApplication({ application: a.name });
    toast(`Deleted ${name}`);
    navigate("/sql");
  };

  return (
    <Page
      title={name}
      crumbs={crumbs}
      description={definition.description}
      badge={
        <>
          <ApplicationStatus application={a} />
          {unsaved && <Badge tone="warn">Unsaved changes</Badge>}
        </>
      }
      actions={
        <>
          <Button variant="danger" onClick={remove}>
            Delete
          </Button>
          <Button onClick={() => setDialog("settings")}>Settings</Button>
          {unsaved && <Button onClick={discard}>Discard</Button>}
          {unsaved && (
            <Button variant="primary" disabled={outdated} onClick={() => saving.run()}>
              Save
            </Button>
          )}
          {running ? (
            <Button icon="stop" onClick={stop}>
              Stop
            </Button>
          ) : (
            <Button
              variant={unsaved ? undefined : "primary"}
              icon="play"
              disabled={a.status !== "READY"}
              onClick={() => setDialog("start")}
            >
              Start
            </Button>
          )}
        </>
      }
    >
      {!!error && <ErrorNotice error={error} retry={refresh} />}
      <ErrorNotice error={saving.error} />
      {outdated && (
        <Notice
          tone="warn"
          title="The application changed while you were editing"
          action={
            <Button small onClick={() => saving.run(a.version)}>
              Overwrite
            </Button>
          }
        >
          Discard your changes to see version {String(a.version)}, or overwrite it with yours.
        </Notice>
      )}
      {a.stopReason && (
        <Notice tone="bad" title="The application stopped by itself. Fix the cause, then start it again.">
          {a.stopReason}
        </Notice>
      )}
      {a.activity?.problems.map((problem) => (
        <Notice key={problem} tone="warn" title="The application is delayed">
          {problem}
        </Notice>
      ))}
      <Losses progress={a.activity?.progress} />
      {running && <Activity activity={a.activity} />}
      <Workbench
        definition={definition}
        onChange={change}
        saved
        live={running ? { application: a.name, streams: described.streams } : undefined}
      />
      {dialog === "settings" && (
        <SettingsDialog application={a} definition={definition} onChange={change} onClose={close} />
      )}
      {dialog === "start" && (
        <StartDialog
          unsaved={unsaved}
          hasOutput={definition.outputs.length > 0}
          onClose={close}
          onStart={async (from) => {
            await save();
            await sql.startApplication({ application: a.name, from });
            refresh();
          }}
        />
      )}
    </Page>
  );
}

function Activity({ activity: a }: { activity?: ApplicationActivity }) {
  const show = (value: number | bigint | undefined, format: (n: number) => string) =>
    value === undefined ? "–" : format(Number(value));
  const total = (count?: bigint) => show(count, (n) => `${fmt.number(n)} in this run`);
  return (
    <Stats>
      <Stat
        label="Records in"
        value={show(a?.inputRecordsPerSecond, fmt.rate)}
        hint={total(a?.progress?.inputRecords)}
      />
      <Stat label="Rows out" value={show(a?.outputRowsPerSecond, fmt.rate)} hint={total(a?.progress?.outputRows)} />
      <Stat
        label="Errors"
        value={show(a?.errorRowsPerSecond, fmt.rate)}
        hint={total(a?.progress?.errorRows)}
        tone={a?.errorRowsPerSecond ? "bad" : undefined}
      />
      <Stat label="Lag" value={show(a?.progress?.lagMs, fmt.duration)} hint="Behind the source" />
      <Stat
        label="State"
        value={show(a?.progress?.stateBytes, fmt.bytes)}
        hint={a?.node ? `On node ${a.node}` : "In windows and joins"}
      />
    </Stats>
  );
}
