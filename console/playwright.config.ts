import { defineConfig } from "@playwright/test";
import { launchOptions } from "./tests/support/chromium";

const ci = Boolean(process.env.CI);
const wait = 20_000;

export default defineConfig({
  testDir: "tests",
  testMatch: process.env.RUNNEL_CONSOLE_BENCH ? "*.bench.ts" : "*.spec.ts",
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
