import { useState } from "preact/hooks";
import type { Query } from "../../api";
import { Link } from "../../app/router";
import { Button, fmt, Icon, Loaded, SearchInput } from "../../ui";
import { identifier } from "./language";
import type { CatalogTable } from "./tables";

const maxListed = 200;

interface Actions {
  onInsert: (text: string) => void;
  onPreview: (table: string) => void;
}

/** The tables of one database, which open to show their columns. */
export function Catalog({ tables, ...actions }: Actions & { tables: Query<CatalogTable[]> }) {
  const [filter, setFilter] = useState("");
  return (
    <Loaded query={tables}>
      {(all) => {
        if (!all.length)
          return (
            <p class="muted">
              This database has no tables. Let a <Link to="/crawlers">crawler</Link> find them in a bucket, or run{" "}
              <code>CREATE EXTERNAL TABLE</code>.
            </p>
          );
        const matching = all.filter(({ name }) => name.includes(filter.toLowerCase()));
        return (
          <>
            {(all.length > 8 || filter) && <SearchInput label="Filter tables" value={filter} onValue={setFilter} />}
            <ul class="query-tree" aria-label="Tables">
              {matching.slice(0, maxListed).map((table) => (
                <TableItem key={table.name} table={table} startOpen={all.length === 1} {...actions} />
              ))}
            </ul>
            {!matching.length && <p class="muted">No name matches the filter.</p>}
            {matching.length > maxListed && (
              <p class="muted">Filter to see the other {fmt.number(matching.length - maxListed)}.</p>
            )}
          </>
        );
      }}
    </Loaded>
  );
}

function TableItem({ table, startOpen, onInsert, onPreview }: Actions & { table: CatalogTable; startOpen: boolean }) {
  const [open, setOpen] = useState(startOpen);
  return (
    <li>
      <div>
        <button type="button" class="query-name" title={table.name} aria-expanded={open} onClick={() => setOpen(!open)}>
          <Icon name={open ? "down" : "right"} size={12} />
          <span class="truncate">{table.name}</span>
          {table.isView && <span class="muted">view</span>}
        </button>
        <Button
          small
          variant="ghost"
          icon="play"
          label={`Preview ${table.name}`}
          onClick={() => onPreview(table.name)}
        />
      </div>
      {open && (
        <ul>
          {table.columns.map(({ name, type, partition }) => (
            <li key={name}>
              <button
                type="button"
                class="query-name"
                title={`${name} ${type}`}
                onClick={() => onInsert(identifier(name))}
              >
                <span class="truncate">{name}</span>
                <span class="muted">
                  {type.replace(/<.*/s, "").slice(0, 16)}
                  {partition && ", partition"}
                </span>
              </button>
            </li>
          ))}
        </ul>
      )}
    </li>
  );
}
