import { create } from "@bufbuild/protobuf";
import { useState } from "preact/hooks";
import { client, plainName, useQuery } from "../../api";
import { Link, links } from "../../app/router";
import { DeliveryService } from "../../gen/runnel/v1/delivery_pb";
import { SqlResourceSchema, type SqlResource } from "../../gen/runnel/v1/sql_pb";
import { StreamService } from "../../gen/runnel/v1/stream_pb";
import { Field, Input, Select } from "../../ui";
import { queryPath } from "./service";

const kinds = { stream: "Stream", deliveryStream: "Delivery stream", function: "Function" };
type Kind = keyof typeof kinds;

export const kindOf = (r?: SqlResource) => (r?.kind.case ? kinds[r.kind.case] : "");

export function nameOf(r?: SqlResource) {
  const name = r?.kind.value ?? "";
  return name.startsWith("arn:") ? name : plainName(name);
}

/** Returns the form of a resource in URLs and lists, such as stream/orders. */
export const idOf = (r?: SqlResource) => (r?.kind.case ? `${r.kind.case}/${nameOf(r)}` : "");

export function resourceOf(id: string) {
  const [, kind, value] = /^(stream|deliveryStream|function)\/(.+)$/.exec(id) ?? [];
  return value ? create(SqlResourceSchema, { kind: { case: kind as Kind, value } }) : undefined;
}

export const queryLink = (source: SqlResource) => `${queryPath}?${new URLSearchParams({ source: idOf(source) })}`;

export function ResourceLink({ resource }: { resource?: SqlResource }) {
  const name = nameOf(resource);
  switch (resource?.kind.case) {
    case "stream":
      return <Link to={links.stream(name)}>{name}</Link>;
    case "deliveryStream":
      return <Link to={links.delivery(name)}>{name}</Link>;
  }
  return <span>{name || "None"}</span>;
}

/** Lists the region's streams and delivery streams. A key may be able to use some that it cannot list. */
export function useResources() {
  const streams = useQuery((signal) => client(StreamService).listStreams({ limit: 1000 }, { signal }), []);
  const deliveries = useQuery((signal) => client(DeliveryService).listDeliveries({}, { signal }), []);
  const all = [
    ...(streams.data?.streams ?? []).map((s) => resourceOf(`stream/${s.name}`)),
    ...(deliveries.data?.deliveries ?? []).map((d) => resourceOf(`deliveryStream/${d.name}`)),
  ];
  return { all, none: !!streams.data && !!deliveries.data && all.length === 0 };
}

const byName = "name";

interface FieldProps {
  label: "Source" | "Destination";
  resources: ReturnType<typeof useResources>;
  value?: SqlResource;
  /** `typed` says that the name is being typed, and may be incomplete. */
  onChange: (resource: SqlResource | undefined, typed: boolean) => void;
}

export function ResourceField({ label, resources, value, onChange }: FieldProps) {
  const [typed, setTyped] = useState<{ kind: string; name: string }>();
  const functions = label === "Destination";
  const options = new Map([["", "Choose…"]]);
  for (const r of [...resources.all, typed ? undefined : value]) {
    if (r) options.set(idOf(r), r.kind.case === "stream" ? nameOf(r) : `${nameOf(r)} (${kindOf(r).toLowerCase()})`);
  }
  options.set(byName, functions ? "A function, or another name…" : "Another name…");
  const choose = (id: string) => {
    setTyped(id === byName ? { kind: functions ? "function" : "stream", name: "" } : undefined);
    onChange(resourceOf(id), id === byName);
  };
  const type = (kind: string, name: string) => {
    setTyped({ kind, name });
    onChange(resourceOf(`${kind}/${name.trim()}`), true);
  };
  return (
    <>
      <Field label={label}>
        <Select
          value={typed ? byName : idOf(value)}
          onValue={choose}
          options={[...options].map(([value, label]) => ({ value, label }))}
        />
      </Field>
      {typed && (
        <div class="sql-fields">
          <Field label="Kind">
            <Select
              value={typed.kind}
              onValue={(kind) => type(kind, typed.name)}
              options={Object.entries(kinds)
                .filter(([kind]) => functions || kind !== "function")
                .map(([value, label]) => ({ value, label }))}
            />
          </Field>
          <Field label="Name">
            <Input required value={typed.name} onValue={(name) => type(typed.kind, name)} />
          </Field>
        </div>
      )}
    </>
  );
}
