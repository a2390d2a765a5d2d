import { useState } from "preact/hooks";
import { client, useQuery } from "../../api";
import { Compression, CompressionService, type GetCompressionResponse } from "../../gen/runnel/v1/compression_pb";
import type { Stream } from "../../gen/runnel/v1/stream_pb";
import { Field, FormDialog, Notice, Select, toast } from "../../ui";
import type { TabProps } from "./data";

const service = client(CompressionService);

// Both lists are indexed by Compression.
const names = ["Default", "None", "Fast", "Small"];
const hints = [
  "Fast, or none while the stream is encrypted.",
  "For records that are already compressed.",
  "Uses little CPU time.",
  "Stores fewer bytes than Fast, and uses more CPU time.",
];

export function useCompression(stream: Stream) {
  return useQuery((signal) => service.getCompression({ stream: stream.name }, { signal }), [stream.id], {
    every: 10_000,
  });
}

export function compressionText({ setting, effective, encrypted, needsFinalize }: GetCompressionResponse): string {
  if (needsFinalize) return "None until the upgrade is finalized";
  const name = names[effective] ?? "Unknown";
  return setting === Compression.UNSPECIFIED ? `${name} (default${encrypted ? " when encrypted" : ""})` : name;
}

type Props = TabProps & { current: GetCompressionResponse; onClose: () => void };

export function CompressionDialog({ stream, current, onChange, onClose }: Props) {
  const [setting, setSetting] = useState(current.setting);
  const risky = current.encrypted && (setting === Compression.FAST || setting === Compression.SMALL);

  async function save() {
    await service.setCompression({ stream: stream.name, setting });
    toast("Changed the compression");
    onChange();
  }

  return (
    <FormDialog
      title="Change compression"
      submit="Save"
      danger={risky}
      disabled={current.needsFinalize || setting === current.setting}
      onSubmit={save}
      onClose={onClose}
    >
      <p>This applies to new records. Consumers and quotas see no difference.</p>
      <Field label="Compression" hint={hints[setting]}>
        <Select options={names} value={names[setting] ?? ""} onValue={(name) => setSetting(names.indexOf(name))} />
      </Field>
      {current.needsFinalize && (
        <Notice tone="warn" title="The upgrade is not finalized">
          Upgrade every node, then run <code>runnel cluster finalize</code>.
        </Notice>
      )}
      {risky && (
        <Notice tone="warn" title="This stream is encrypted">
          Someone who can put records and see the stored size could guess what other records contain.
        </Notice>
      )}
    </FormDialog>
  );
}
