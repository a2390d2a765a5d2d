import { client, plainName, useQuery } from "../../api";
import type { Chart } from "../../gen/runnel/v1/query_pb";
import { StreamService } from "../../gen/runnel/v1/stream_pb";
import { Button, Field, fmt, Input, Select } from "../../ui";
import type { Change } from "./draft";

const rangesInSeconds = [300, 900, 3600, 6 * 3600, 24 * 3600, 0];

/** Chooses the stream, if any, whose recent records the query can read as a table. */
export function StreamChoice({
  draft: { stream, streamSeconds },
  onChange,
  onPreview,
}: {
  draft: Chart;
  onChange: Change;
  onPreview: (table: string) => void;
}) {
  const streams = useQuery((signal) => client(StreamService).listStreams({ limit: 10_000 }, { signal }), []);
  const names = new Set([...(streams.data?.streams ?? []).map(({ name }) => plainName(name)), stream].filter(Boolean));
  const choose = (name: string) => onChange({ stream: name, streamSeconds: !name ? 0 : stream ? streamSeconds : 900 });
  return (
    <>
      <Field label="Stream" hint="Its records become a table with the stream's name.">
        {streams.error ? (
          <Input mono value={stream} onValue={choose} />
        ) : (
          <Select value={stream} options={[{ value: "", label: "None" }, ...names]} onValue={choose} />
        )}
      </Field>
      {stream && (
        <div class="row">
          <Select
            class="grow"
            label="Time range"
            value={String(streamSeconds)}
            options={[...new Set([...rangesInSeconds, streamSeconds])].map((seconds) => ({
              value: String(seconds),
              label: seconds ? `Last ${fmt.duration(seconds * 1000)}` : "All records",
            }))}
            onValue={(seconds) => onChange({ streamSeconds: Number(seconds) })}
          />
          <Button icon="play" label={`Preview ${stream}`} onClick={() => onPreview(stream)} />
        </div>
      )}
    </>
  );
}
