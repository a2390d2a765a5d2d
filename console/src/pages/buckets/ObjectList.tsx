import { useState } from "preact/hooks";
import { isNotFound, region, useQuery } from "../../api";
import { Link, links } from "../../app/router";
import { fmt, Icon, Loaded, Table } from "../../ui";
import { buckets, folderOf, objectLink } from "./api";
import { Pager } from "./Pager";

interface Props {
  bucket: string;
  prefix: string;
  recursive: boolean;
  /** The first delivery will create the bucket, so its absence is not an error. */
  expected?: boolean;
  empty: string;
}

export function ObjectList({ bucket, prefix, recursive, expected, empty }: Props) {
  const [trail, setTrail] = useState<{ after: string; epoch: bigint }[]>([]);
  const query = useQuery(
    (signal) =>
      buckets.listObjects({ bucket, prefix, recursive, region: region(), limit: 500, ...trail.at(-1) }, { signal }),
    [bucket, prefix, recursive, trail],
    { every: 3000 },
  );
  const folder = folderOf(prefix);
  if (expected && isNotFound(query.error)) return <p class="table-empty">{empty}</p>;
  return (
    <Loaded query={query}>
      {({ entries, next, epoch }) => (
        <>
          <Table
            label="Objects"
            rows={entries.filter((e) => e.key !== folder)}
            rowKey={(e) => e.key}
            empty={empty}
            columns={[
              {
                header: "Name",
                width: "4fr",
                sort: (e) => e.key,
                cell: ({ key }) => (
                  <Link
                    class="buckets-entry"
                    to={key.endsWith("/") ? links.bucket(bucket, key) : objectLink(bucket, key)}
                  >
                    <Icon name={key.endsWith("/") ? "folder" : "file"} />
                    {key.slice(folder.length)}
                  </Link>
                ),
              },
              {
                header: "Size",
                width: 110,
                align: "right",
                sort: (e) => e.size,
                cell: (e) => (e.folder ? "" : fmt.bytes(e.size)),
              },
              {
                header: "Modified",
                width: 190,
                align: "right",
                sort: (e) => e.modifiedMs,
                cell: (e) => (e.folder ? "" : fmt.dateTime(e.modifiedMs)),
              },
            ]}
          />
          <Pager trail={trail} next={next ? { after: next, epoch } : undefined} onChange={setTrail} />
        </>
      )}
    </Loaded>
  );
}
