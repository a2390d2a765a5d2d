import { useErrorBoundary, useLayoutEffect } from "preact/hooks";
import { errorMessage, region, useQuery } from "../api";
import { loadSession, session } from "../api/session";
import { SignIn } from "../pages/signin";
import { Button, Card, Empty, ErrorNotice, Loading, Page } from "../ui";
import { Confirmations } from "../ui/dialog";
import { Toasts } from "../ui/toast";
import { Frame } from "./Frame";
import { match, navigated, useLocation } from "./router";
import { loadRoutes, sectionOf, type Section } from "./sections";
import { useStore } from "./store";

export function App() {
  const { path } = useLocation();
  const user = useStore(session);
  const start = useQuery(loadSession, []);
  if (!user) {
    return (
      <main class="app-start">
        {start.error ? <ErrorNotice error={start.error} retry={start.refresh} /> : <Loading />}
      </main>
    );
  }
  if (!user.signedIn) return <SignIn onSignedIn={start.refresh} />;
  const section = sectionOf(path);
  return (
    <>
      <Frame section={section} user={user}>
        {!section ? (
          <NotFound />
        ) : section.service && user.disabledServices?.includes(section.service) ? (
          <Disabled section={section} />
        ) : (
          <Outlet key={`${section.id} ${region()}`} section={section} path={path} />
        )}
      </Frame>
      <Confirmations />
      <Toasts />
    </>
  );
}

function Outlet({ section, path }: { section: Section; path: string }) {
  const routes = useQuery(() => loadRoutes(section), [section]);
  const [crash, recover] = useErrorBoundary((error) => reportError(error));
  const found = routes.data && match(routes.data, path);

  useLayoutEffect(() => {
    if (!found) return;
    if (crash) recover();
    // As after a page load, keyboards and screen readers continue at the top of the new page.
    const main = document.querySelector("main");
    if (navigated && !main?.contains(document.activeElement)) main?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [found?.key]);

  if (crash || routes.error) {
    return (
      <Page title={section.label}>
        <Card>
          <Empty
            icon="warning"
            title="This page cannot be shown"
            action={<Button onClick={() => location.reload()}>Reload</Button>}
          >
            {crash ? errorMessage(crash) : "The node is unreachable, or was upgraded after this tab was opened."}
          </Empty>
        </Card>
      </Page>
    );
  }
  if (!routes.data) return <Loading />;
  return found ? <found.route.component key={found.key} params={found.params} /> : <NotFound />;
}

function Disabled({ section }: { section: Section }) {
  return (
    <Page title={section.label}>
      <Card>
        <Empty icon={section.icon} title="This service is disabled on this node">
          Its data is kept. Add <span class="mono">{section.service}</span> to <span class="mono">--services</span> and
          restart the node, or open the console of a node that runs it.
        </Empty>
      </Card>
    </Page>
  );
}

function NotFound() {
  return (
    <Page title="Page not found">
      <Card>
        <Empty
          icon="search"
          title="There is no page at this address"
          action={<Button to="/">Go to the overview</Button>}
        />
      </Card>
    </Page>
  );
}
