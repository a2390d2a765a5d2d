import type { BrowserContext } from "@playwright/test";

/** Returns a list that collects what no page of the context may ever do. */
export async function watchForProblems(context: BrowserContext): Promise<string[]> {
  const problems: string[] = [];
  context.on("weberror", (event) => problems.push(`uncaught error: ${event.error().stack || event.error()}`));
  context.on("dialog", (dialog) => {
    if (dialog.type() !== "beforeunload") problems.push(`native ${dialog.type()}: ${dialog.message()}`);
    dialog.accept().catch(() => {}); // The page may have closed.
  });
  await context.exposeFunction("reportProblem", (problem: string) => problems.push(problem));
  await context.addInitScript(() => {
    const report = (text: string) => (window as unknown as { reportProblem(text: string): void }).reportProblem(text);
    document.addEventListener("securitypolicyviolation", (event) =>
      report(`CSP violation: ${event.violatedDirective} blocked ${event.blockedURI} in ${event.sourceFile}`),
    );
    new MutationObserver(() => {
      if (document.querySelector("[data-injected]")) report("hostile text became an element");
    }).observe(document, { childList: true, subtree: true });
  });
  return problems;
}
