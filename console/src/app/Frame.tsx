import { Fragment, type ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { reachable } from "../api/http";
import { signOut, type Session } from "../api/session";
import { Button, Icon, Logo } from "../ui";
import { Jump } from "./Jump";
import { RegionSwitch } from "./RegionSwitch";
import { base, Link } from "./router";
import { sectionPath, sections, type Section } from "./sections";
import { useStore } from "./store";
import { theme, toggleTheme } from "./theme";

/** The sidebar and the page beside it. On a narrow screen the sidebar is a bar with a menu. */
export function Frame({ section, user, children }: { section?: Section; user: Session; children: ComponentChildren }) {
  const [open, setOpen] = useState(false);
  const close = () => setOpen(false);
  return (
    <div class="app">
      <a class="app-skip" href="#main">
        Skip to content
      </a>
      <header class="app-side" data-open={open} onKeyDown={(event) => event.key === "Escape" && close()}>
        <Link to="/" class="app-brand" onClick={close}>
          <Logo />
        </Link>
        <RegionSwitch home={user.region} section={section} />
        <Button
          class="app-menu"
          variant="ghost"
          icon={open ? "close" : "menu"}
          label="Menu"
          aria-expanded={open}
          onClick={() => setOpen(!open)}
        />
        <nav class="app-nav" aria-label="Main">
          <Jump onJump={close} />
          {sections.map((item) => (
            <Fragment key={item.id}>
              {item.heading && <p>{item.heading}</p>}
              <Link to={sectionPath(item)} aria-current={item === section ? "page" : undefined} onClick={close}>
                <Icon name={item.icon} />
                {item.label}
              </Link>
            </Fragment>
          ))}
        </nav>
        <a class="app-licenses" href={`${base}/licenses.txt`}>
          Third-party licences
        </a>
        <Footer user={user} />
      </header>
      <main id="main" class="app-main" tabIndex={-1}>
        {children}
      </main>
    </div>
  );
}

function Footer({ user }: { user: Session }) {
  const dark = useStore(theme) === "dark";
  const online = useStore(reachable);
  return (
    <div class="app-foot">
      <div class="grow">
        <div class="app-connection truncate" data-tone={online ? "ok" : "bad"}>
          {online ? user.user || user.accessKeyId || "Connected" : "No connection"}
        </div>
        <div class="muted mono" title="Account">
          {user.account}
        </div>
      </div>
      <Button
        variant="ghost"
        icon={dark ? "sun" : "moon"}
        label={dark ? "Use the light theme" : "Use the dark theme"}
        onClick={toggleTheme}
      />
      {user.auth === "strict" && <Button variant="ghost" icon="signout" label="Sign out" onClick={signOut} />}
    </div>
  );
}
