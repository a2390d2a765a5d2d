import type { BrowserContext } from "@playwright/test";
import { readFileSync } from "node:fs";
import { basename, join } from "node:path";

/** Serves a build directory in place of the node's embedded assets, under the node's own security headers. */
export async function serveLocalBuild(context: BrowserContext, directory: string): Promise<void> {
  await context.route(/^http:\/\/127\.0\.0\.1:\d+\/_console\/(?!api\/|aws\/|session)/, async (route, request) => {
    const { pathname } = new URL(request.url());
    if (pathname.startsWith("/_console/static/")) {
      return route.fulfill({ path: join(directory, "static", basename(pathname)) });
    }
    if (!request.isNavigationRequest()) return route.fallback();
    const response = await route.fetch({ maxRetries: 1 }).catch(() => undefined);
    if (!response) return route.abort("connectionrefused");
    const nonce = /<meta name="csp-nonce"[^>]*>/.exec(await response.text());
    if (!nonce) return route.fulfill({ response });
    const body = readFileSync(join(directory, "index.html"), "utf8").replace("<head>", `<head>${nonce[0]}`);
    const headers = response.headers();
    delete headers["content-length"];
    delete headers["content-encoding"];
    return route.fulfill({ headers, body });
  });
}
