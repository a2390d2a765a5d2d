import type { SqlProgress } from "../../gen/runnel/v1/sql_pb";
import { fmt, Notice } from "../../ui";

export const hasLosses = (progress?: SqlProgress) => !!(progress?.cuts.length || progress?.ignoredMembers.length);

/** Shows the data that a run has left out without rejecting its row. */
export function Losses({ progress }: { progress?: SqlProgress }) {
  const { cuts = [], ignoredMembers = [] } = progress ?? {};
  return (
    <>
      {cuts.length > 0 && (
        <Notice tone="warn" title="Text was cut">
          {cuts.map((cut) => `${fmt.plural(Number(cut.values), "value")} too long for ${cut.place}`).join("; ")}. Give
          those columns longer types.
        </Notice>
      )}
      {ignoredMembers.length > 0 && (
        <Notice tone="warn" title="Records have members that the schema lacks">
          {ignoredMembers.join(", ")}. Edit the schema to read them.
        </Notice>
      )}
    </>
  );
}
