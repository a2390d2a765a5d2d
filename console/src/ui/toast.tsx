import { useLayoutEffect, useRef } from "preact/hooks";
import { errorMessage } from "../api";
import { Store, useStore } from "../app/store";
import { Icon } from "./icon";

interface Toast {
  text: string;
  failed: boolean;
}

const toasts = new Store<Toast[]>([]);
const dismiss = (item: Toast) => toasts.set(toasts.value.filter((other) => other !== item));

function show(item: Toast) {
  toasts.set([...toasts.value.filter(({ text }) => text !== item.text).slice(-2), item]);
  if (!item.failed) setTimeout(() => dismiss(item), 6000);
}

export const toast = (text: string) => show({ text, failed: false });

/** Shows a failure until the user dismisses it. */
export const toastError = (error: unknown) => show({ text: errorMessage(error), failed: true });

export function Toasts() {
  const items = useStore(toasts);
  const ref = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    // Reopening the popover lifts it above a dialog.
    if (document.querySelector("dialog[open]")) ref.current?.togglePopover(false);
    ref.current?.togglePopover(true);
  }, [items]);
  return (
    <div ref={ref} class="toasts" popover="manual" aria-live="polite">
      {items.map((item) => (
        <div key={item.text} class="toast" data-tone={item.failed ? "bad" : "ok"}>
          <Icon name={item.failed ? "warning" : "check"} />
          <span class="grow">{item.text}</span>
          {item.failed && (
            <button
              class="button button-ghost button-small button-square"
              aria-label="Dismiss"
              onClick={() => dismiss(item)}
            >
              <Icon name="close" />
            </button>
          )}
        </div>
      ))}
    </div>
  );
}
