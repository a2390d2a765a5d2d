import { useState } from "preact/hooks";
import { useQuery } from "../../api";
import { SqlFormat, type DiscoverInputSchemaResponse, type SqlInput } from "../../gen/runnel/v1/sql_pb";
import { CodeBlock, Field, FormDialog, Loading, Notice, Select } from "../../ui";
import { valuesOf } from "./rows";
import { discover, inputStream } from "./service";
import { candidates, fit, templates, type Role, type SampledColumn } from "./templates";

const roleLabels = { key: "Key column", number: "Numeric column", text: "Text column" };

/** Finds each column's samples by its path or position, because the user may have renamed it. */
function withSamples({ schema }: SqlInput, found?: DiscoverInputSchemaResponse): SampledColumn[] {
  const rows = found?.rows.map(valuesOf) ?? [];
  return (schema?.columns ?? []).map(({ name, type, mapping }, position) => {
    const i =
      schema?.format === SqlFormat.CSV
        ? position
        : found?.schema?.columns.findIndex((c) => c.mapping === (mapping || `$.${name}`));
    return { name, type, samples: rows.flatMap((row) => row[i ?? -1] ?? []) };
  });
}

export function TemplateDialog({
  input,
  onUse,
  onClose,
}: {
  input: SqlInput;
  onUse: (code: string) => void;
  onClose: () => void;
}) {
  // If sampling fails, the templates go by the columns' types alone.
  const sample = useQuery((signal) => discover(input, signal), []);
  const [template, setTemplate] = useState(templates[0]!);
  const [chosen, setChosen] = useState<Partial<Record<Role, string>>>({});
  const fitted = fit(inputStream(input), withSamples(input, sample.data), chosen);
  const code = template.write(fitted);
  return (
    <FormDialog
      wide
      title="Templates"
      submit="Use template"
      disabled={!code || sample.loading}
      onSubmit={async () => onUse(code!)}
      onClose={onClose}
    >
      <div class="sql-templates">
        <div role="radiogroup" aria-label="Template">
          {templates.map((t) => (
            <label key={t.title}>
              <input type="radio" name="template" checked={t === template} onChange={() => setTemplate(t)} />
              {t.title}
            </label>
          ))}
        </div>
        <div class="stack">
          <p>{template.description}</p>
          {sample.loading ? (
            <Loading />
          ) : code ? (
            <>
              <div class="sql-fields">
                {template.roles.map(
                  (role) =>
                    fitted[role] && (
                      <Field key={role} label={roleLabels[role]}>
                        <Select
                          value={fitted[role].name}
                          onValue={(name) => setChosen({ ...chosen, [role]: name })}
                          options={candidates(fitted.columns, role).map((c) => c.name)}
                        />
                      </Field>
                    ),
                )}
              </div>
              <CodeBlock text={code} />
              <p class="muted">The template replaces the code in the editor, where you can undo that.</p>
            </>
          ) : (
            <Notice tone="info">
              This template needs a {roleLabels[template.roles[0]!].toLowerCase()}. Edit the schema to add one, or to
              change a column's type.
            </Notice>
          )}
        </div>
      </div>
    </FormDialog>
  );
}
