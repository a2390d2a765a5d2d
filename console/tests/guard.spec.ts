import { expect, test } from "./fixtures";

test("the fixtures notice injected markup, CSP violations and uncaught errors", async ({ page, problems }) => {
  await page.goto("streams");
  await expect(page.getByRole("heading", { level: 1 })).toHaveText("Streams");
  await page.evaluate(() => {
    const element = document.body.appendChild(document.createElement("p"));
    element.setAttribute("data-injected", "");
    element.setAttribute("style", "color: red");
    setTimeout(() => {
      throw new Error("planted");
    });
  });
  for (const problem of ["became an element", "CSP violation: style-src", "uncaught error: Error: planted"]) {
    await expect.poll(() => problems.join()).toContain(problem);
  }
  await page.close();
  problems.length = 0;
});
