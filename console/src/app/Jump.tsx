import { useLayoutEffect, useState } from "preact/hooks";
import { region, useQuery } from "../api";
import { Dialog, Icon, Notice } from "../ui";
import type { Destination } from "./destinations";
import { navigate } from "./router";
import { sectionPath, sections } from "./sections";

const pages = sections.map((s): Destination => ({ name: s.label, kind: "Page", icon: s.icon, to: sectionPath(s) }));
const maxShown = 10;

/** The button and the shortcut that find a page or a resource by name. */
export function Jump({ onJump }: { onJump: () => void }) {
  const [open, setOpen] = useState(false);
  useLayoutEffect(() => {
    function shortcut(event: KeyboardEvent) {
      if (event.key !== "k" || !(event.ctrlKey || event.metaKey) || event.defaultPrevented) return;
      event.preventDefault();
      if (!document.querySelector("dialog[open]")) setOpen(true);
    }
    addEventListener("keydown", shortcut);
    return () => removeEventListener("keydown", shortcut);
  }, []);
  function go({ to }: Destination) {
    setOpen(false);
    onJump();
    navigate(to);
  }
  return (
    <>
      <button class="jump-button" aria-keyshortcuts="Control+K Meta+K" onClick={() => setOpen(true)}>
        <Icon name="search" />
        Jump to
        <kbd aria-hidden="true">{navigator.userAgent.includes("Mac") ? "⌘K" : "Ctrl K"}</kbd>
      </button>
      {open && (
        <Dialog title="Jump to" onClose={() => setOpen(false)}>
          <Finder go={go} />
        </Dialog>
      )}
    </>
  );
}

function search(all: Destination[], text: string) {
  if (!text) return pages;
  const position = ({ name }: Destination) => name.toLowerCase().indexOf(text);
  return all
    .filter((item) => position(item) >= 0)
    .sort((a, b) => position(a) - position(b) || a.name.length - b.name.length)
    .slice(0, maxShown);
}

function Finder({ go }: { go: (destination: Destination) => void }) {
  const [{ text, active }, setState] = useState({ text: "", active: 0 });
  const { data, error, loading } = useQuery(
    async (signal) => (await import("./destinations")).listDestinations(signal),
    [region()],
  );
  const matches = search([...pages, ...(data?.found ?? [])], text.trim().toLowerCase());

  function keyDown(event: KeyboardEvent) {
    if (!matches[active]) return;
    if (event.key === "Enter") go(matches[active]);
    else if (event.key === "ArrowDown") setState({ text, active: (active + 1) % matches.length });
    else if (event.key === "ArrowUp") setState({ text, active: (active || matches.length) - 1 });
    else return;
    event.preventDefault();
  }

  return (
    <>
      <input
        class="control"
        role="combobox"
        aria-label="Name"
        aria-controls="jump-list"
        aria-expanded={matches.length > 0}
        aria-activedescendant={matches[active] && `jump-${active}`}
        placeholder="A page, stream, application, bucket or table"
        autocomplete="off"
        spellcheck={false}
        value={text}
        onInput={(event) => setState({ text: event.currentTarget.value, active: 0 })}
        onKeyDown={keyDown}
      />
      <div id="jump-list" class="jump-list" role="listbox" aria-label="Matches" hidden={matches.length === 0}>
        {matches.map((item, i) => (
          <div key={item.to} id={`jump-${i}`} role="option" aria-selected={i === active} onClick={() => go(item)}>
            <Icon name={item.icon} />
            <span class="grow truncate">{item.name}</span>
            <small class="muted">{item.kind}</small>
          </div>
        ))}
      </div>
      {matches.length === 0 && (
        <p class="muted" role="status">
          {loading ? "Searching…" : `Nothing in ${region()} has that name.`}
        </p>
      )}
      {(error || data?.incomplete) && <Notice tone="warn">Some resources could not be listed.</Notice>}
    </>
  );
}
