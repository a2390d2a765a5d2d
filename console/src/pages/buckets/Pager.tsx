import { Button } from "../../ui";
import "./buckets.css";

/** Pages through a list with cursors. `trail` holds the cursors that led to the current page. */
export function Pager<T>({ trail, next, onChange }: { trail: T[]; next?: T; onChange: (trail: T[]) => void }) {
  if (trail.length === 0 && !next) return null;
  return (
    <div class="row buckets-pager">
      <span class="muted">Page {trail.length + 1}</span>
      <Button
        small
        icon="left"
        label="Previous page"
        disabled={trail.length === 0}
        onClick={() => onChange(trail.slice(0, -1))}
      />
      <Button small icon="right" label="Next page" disabled={!next} onClick={() => onChange([...trail, next!])} />
    </div>
  );
}
