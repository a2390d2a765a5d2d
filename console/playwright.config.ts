import { defineConfig } from "@playwright/test";
import { launchOptions } from "./tests/support/chromium";

const ci = Boolean(process.env.CI);
const wait = 20_000;

// These pages of other services than streams do not fit the budget of .ci/run. The long suite tests them.
const slow = "{functions,heart-rates,jobs,shop-metrics,sql,stacks,video}.spec.ts";

export default defineConfig({
  testDir: "tests",
  testMatch: process.env.RUNNEL_CONSOLE_BENCH ? "*.bench.ts" : "*.spec.ts",
  testIgnore: process.env.RUNNEL_CONSOLE_SHORT ? slow : [],
  workers: 1,
  forbidOnly: ci,
  maxFailures: ci ? 3 : 0,
  reporter: "list",
  reportSlowTests: null,
  timeout: 6 * wait,
  expect: { timeout: wait },
  use: {
    launchOptions,
    actionTimeout: wait,
    viewport: { width: 1360, height: 860 },
    locale: "en-US",
    timezoneId: "UTC",
    permissions: ["clipboard-read", "clipboard-write"],
    contextOptions: { reducedMotion: "reduce" },
    screenshot: "only-on-failure",
  },
});
