import type { ComponentChildren } from "preact";
import { errorMessage, isDenied, isDisabled, isNotFound, region, type Query } from "../api";
import { Button } from "./button";
import { Icon, type IconName } from "./icon";
import type { Tone } from "./indicators";

interface Message {
  title?: ComponentChildren;
  action?: ComponentChildren;
  children?: ComponentChildren;
}

export function Loading() {
  return (
    <div class="loading" role="status" aria-busy="true">
      <span class="sr-only">Loading…</span>
      <i />
      <i />
      <i />
    </div>
  );
}

export function Empty({ icon = "streams", title, action, children }: Message & { icon?: IconName }) {
  return (
    <div class="empty">
      <span class="empty-icon">
        <Icon name={icon} size={20} />
      </span>
      <p class="empty-title">{title}</p>
      {children && <div class="empty-text">{children}</div>}
      {action && <div class="row">{action}</div>}
    </div>
  );
}

const icons: Record<Tone, IconName> = { neutral: "info", info: "info", ok: "check", warn: "warning", bad: "warning" };

export function Notice({ tone = "info", title, action, children }: Message & { tone?: Tone }) {
  return (
    <div class="notice" data-tone={tone} role={tone === "bad" ? "alert" : undefined}>
      <Icon name={icons[tone]} />
      <div class="notice-text">
        {title && <strong>{title}</strong>}
        {children && <div>{children}</div>}
      </div>
      {action}
    </div>
  );
}

/** Shows an error, or nothing if there is none. */
export function ErrorNotice({ error, retry }: { error: unknown; retry?: () => unknown }) {
  if (!error) return null;
  if (isDisabled(error)) return <Notice>{errorMessage(error)}</Notice>;
  return (
    <Notice
      tone="bad"
      title={isDenied(error) && "Access denied"}
      action={
        retry && (
          <Button small onClick={() => retry()}>
            Try again
          </Button>
        )
      }
    >
      {errorMessage(error)}
    </Notice>
  );
}

/** Shows a query's progress, error or data. After a failed poll the data stays, marked as out of date. */
export function Loaded<T>({ query, children }: { query: Query<T>; children: (data: T) => ComponentChildren }) {
  const { data, error, loading, refresh } = query;
  if (isNotFound(error)) {
    return (
      <Empty icon="search" title="Not found">
        <p>{errorMessage(error)}</p>
        <p>Check the name, and that {region()} is the right region.</p>
      </Empty>
    );
  }
  if (loading) return <Loading />;
  if (data === undefined || isDenied(error)) return <ErrorNotice error={error} retry={refresh} />;
  return (
    <>
      {error && (
        <Notice tone="warn" title="This view may be out of date">
          {errorMessage(error)}
        </Notice>
      )}
      {children(data)}
    </>
  );
}
