import { AxeBuilder } from "@axe-core/playwright";
import { expect, type Page } from "@playwright/test";
import { join } from "node:path";

/** Waits for fonts, two frames and CSS transitions, so that colours and sizes are final. */
async function painted(page: Page) {
  await page.evaluate(async () => {
    await document.fonts.ready;
    await new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)));
    for (const animation of document.getAnimations()) {
      if (animation.effect?.getComputedTiming().endTime !== Infinity) animation.finish();
    }
  });
}

/** Checks the current view against WCAG 2.1 AA, and its contrast in the dark theme too. */
export async function expectAccessible(page: Page): Promise<void> {
  for (const colorScheme of ["dark", "light"] as const) {
    await page.emulateMedia({ colorScheme });
    const scan = async () => {
      await painted(page);
      // The console has no frames, so axe does not need the second page of its default mode.
      const axe = new AxeBuilder({ page }).setLegacyMode().options({ resultTypes: ["violations"] });
      if (colorScheme === "dark") axe.withRules("color-contrast");
      else axe.withTags(["wcag2a", "wcag2aa", "wcag21a", "wcag21aa"]);
      const { violations } = await axe.analyze();
      return violations.flatMap(({ id, nodes }) => nodes.map((n) => `${id} at ${n.target}: ${n.failureSummary}`));
    };
    // A live view can change in the middle of a scan. A real violation is still there in the next one.
    let violations = await scan();
    if (violations.length > 0) violations = await scan();
    expect.soft(violations, `accessibility in the ${colorScheme} theme`).toEqual([]);
  }
}

/** Saves NAME-dark.png, NAME-narrow.png and NAME-light.png in $RUNNEL_SCREENSHOTS, if that is set. */
export async function screenshots(page: Page, name: string): Promise<void> {
  const directory = process.env.RUNNEL_SCREENSHOTS;
  const wide = page.viewportSize();
  if (!directory || !wide) return;
  for (const view of ["dark", "narrow", "light"]) {
    await page.emulateMedia({ colorScheme: view === "dark" ? "dark" : "light" });
    await page.setViewportSize(view === "narrow" ? { width: 390, height: 844 } : wide);
    await painted(page);
    // Hiding the caret would inject a style, which the content security policy forbids.
    await page.screenshot({ path: join(directory, `${name}-${view}.png`), fullPage: true, caret: "initial" });
  }
}
