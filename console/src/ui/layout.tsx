import type { ComponentChildren } from "preact";
import { useId, useLayoutEffect, useRef } from "preact/hooks";
import { Link } from "../app/router";
import { number } from "./format";

interface Headed {
  description?: ComponentChildren;
  actions?: ComponentChildren;
  children?: ComponentChildren;
}

export function Page({
  title,
  crumbs,
  badge,
  description,
  actions,
  children,
}: Headed & { title: string; crumbs?: { label: string; to: string }[]; badge?: ComponentChildren }) {
  useLayoutEffect(() => {
    document.title = `${title} · Runnel`;
  }, [title]);
  return (
    <div class="page">
      <div class="page-head">
        {!!crumbs?.length && (
          <nav class="crumbs" aria-label="Breadcrumb">
            {crumbs.map(({ label, to }) => (
              <span key={to}>
                <Link to={to}>{label}</Link>
              </span>
            ))}
          </nav>
        )}
        <div class="page-title">
          <div class="row">
            <h1>{title}</h1>
            {badge}
          </div>
          {description && <div class="muted">{description}</div>}
        </div>
        {actions && <div class="row">{actions}</div>}
      </div>
      {children}
    </div>
  );
}

export function Card({
  title,
  description,
  actions,
  flush,
  class: extra = "",
  children,
}: Headed & { title?: ComponentChildren; flush?: boolean; class?: string }) {
  const id = useId();
  return (
    <section class={`card ${extra}`} aria-labelledby={title ? id : undefined}>
      {(title || description || actions) && (
        <div class="card-head">
          {(title || description) && (
            <div class="card-title">
              {title && <h2 id={id}>{title}</h2>}
              {description && <div class="muted">{description}</div>}
            </div>
          )}
          {actions && <div class="row">{actions}</div>}
        </div>
      )}
      <div class={flush ? "card-flush" : "card-body stack"}>{children}</div>
    </section>
  );
}

interface ChoiceProps<T extends string> {
  label: string;
  value: T;
  /** An item with `to` is a link. The others are buttons that call onChange. */
  items: readonly { id: string; label: ComponentChildren; to?: string; count?: number | bigint }[];
  onChange?: (id: NoInfer<T>) => void;
}

function choices<T extends string>({ value, items, onChange }: ChoiceProps<T>) {
  return items.map(({ id, label, to, count }) => {
    const content = (
      <>
        {label}
        {count !== undefined && <span class="count">{number(count)}</span>}
      </>
    );
    return to ? (
      <Link key={id} to={to} aria-current={id === value ? "page" : undefined}>
        {content}
      </Link>
    ) : (
      <button key={id} type="button" aria-pressed={id === value} onClick={() => onChange?.(id as T)}>
        {content}
      </button>
    );
  });
}

/** Switches between the views of a page. */
export function Tabs<T extends string>(props: ChoiceProps<T>) {
  const ref = useRef<HTMLElement>(null);
  useLayoutEffect(() => {
    // On a narrow screen the current tab may be out of view.
    const bar = ref.current!;
    const tab = bar.querySelector<HTMLElement>("[aria-current], [aria-pressed=true]");
    if (tab) bar.scrollLeft = tab.offsetLeft - bar.offsetLeft - (bar.clientWidth - tab.clientWidth) / 2;
  }, [props.value]);
  return (
    <nav ref={ref} class="tabs" aria-label={props.label}>
      {choices(props)}
    </nav>
  );
}

/** Chooses one of a few options. */
export function Segmented<T extends string>(props: ChoiceProps<T>) {
  return (
    <div class="segmented" role="group" aria-label={props.label}>
      {choices(props)}
    </div>
  );
}

/** Lists labelled values. Falsy items are skipped, and an ARN gets a whole row. */
export function Facts({ items }: { items: readonly (readonly ComponentChildren[] | false | "" | null | undefined)[] }) {
  return (
    <dl class="facts">
      {items.map(
        (item, i) =>
          item && (
            <div key={i} data-wide={item[0] === "ARN"}>
              <dt>{item[0]}</dt>
              <dd>{item[1] === "" ? "–" : (item[1] ?? "–")}</dd>
            </div>
          ),
      )}
    </dl>
  );
}
