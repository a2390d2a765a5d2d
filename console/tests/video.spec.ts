import type { Page } from "@playwright/test";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import {
  type AccessKey,
  expect,
  expectAccessible,
  type RunnelNode,
  screenshots,
  signIn,
  test,
  unique,
} from "./fixtures";

const ffmpeg = (...args: string[]) => execFileSync("ffmpeg", ["-v", "error", ...args], { encoding: "utf8" });
const checksums = (file: string) =>
  ffmpeg("-i", file, ..."-an -fps_mode passthrough -f framemd5 -".split(" ")).match(/\w{32}$/gm) ?? [];
const position = (page: Page) => page.locator("video").evaluate((video: HTMLVideoElement) => video.currentTime);
const frames = (page: Page) =>
  page.locator("video").evaluate((video: HTMLVideoElement) => video.getVideoPlaybackQuality().totalVideoFrames);

/** Creates a stream. Each call of record uploads one second of video: 20 frames, with B-frames and sound. */
async function camera(node: RunnelNode, encoder: string, key?: AccessKey) {
  const name = unique("door");
  const file = join(node.directory, `${name}.mkv`);
  ffmpeg(...`-f lavfi -i testsrc2=160x90:20 -f lavfi -i sine -t 1 -c:a aac -c:v ${encoder}`.split(" "), file);
  const cli = (...args: string[]) => node.cli(["video", ...args, "--region", "eu-west-1"], { key });
  await cli("create", name);
  return { name, file, record: (at: number) => cli("put", name, file, "--start", new Date(at).toISOString()) };
}

test("plays live video, shows a gap, and plays and saves a past minute", async ({ page, strictNode }) => {
  const policy = { Statement: { Effect: "Allow", Action: "kinesisvideo:*", Resource: "*" } };
  const key = await strictNode.createKey({ policy });
  const { name, file, record } = await camera(strictNode, "libx264", key);
  const main = page.getByRole("main");
  const timeline = page.getByRole("slider", { name: "Timeline" });
  const past = Math.floor(Date.now() / 1000) * 1000 - 300_000;
  const clock = (seconds: number) => new Date(past + seconds * 1000).toISOString().slice(11, 19);

  await page.goto(`${strictNode.url}/_console/video?region=eu-west-1`);
  await signIn(page, key);
  await page.getByRole("link", { name }).click();
  await expect(main).toContainText("No live video");

  await record(past);
  await expect.poll(() => position(page)).toBeGreaterThan(0.3);
  await record(past + 31_000); // The session is open, so this arrives through the live playlist.
  await expect(main).toContainText(new RegExp(`Showing \\S+ ${clock(31)}`));
  expect(await frames(page)).toBeGreaterThan(20);
  await expect(main).toContainText(`1 gap: ${clock(1)} to ${clock(31)} (30 s)`);
  await expect(main).toContainText(`No video since ${clock(32)}`);
  await screenshots(page, "video-live");

  await timeline.press("Home");
  await expect(timeline).toHaveAttribute("aria-valuetext", new RegExp(`${clock(0)}, recorded`));
  await expectAccessible(page);
  const download = page.waitForEvent("download");
  await page.getByRole("button", { name: "Save this minute" }).click();
  const sent = checksums(file);
  expect(sent).toHaveLength(20);
  expect(checksums(await (await download).path())).toEqual([...sent, ...sent]);
  await expect(page.locator("video")).toHaveJSProperty("ended", true);
  expect(await frames(page)).toBeGreaterThanOrEqual(40);

  await timeline.press("PageUp");
  await expect(timeline).toHaveAttribute("aria-valuetext", new RegExp(`${clock(31)}, recorded`));
  await page.keyboard.press("ArrowRight");
  await expect(main).toContainText("No video in this minute");
  await screenshots(page, "video-nothing");
  await page.getByTitle("Gap:").click();
  await expect(main).toContainText(new RegExp(`Showing \\S+ (${clock(31)}|${clock(32)})`));
  await page.getByLabel("Start time").fill("2020-02-03T04:05:06");
  await page.keyboard.press("Enter");
  await expect(timeline).toHaveAttribute("aria-valuetext", "2020-02-03 04:05:06, no video");
  await timeline.press("End");
  await expect(timeline).toHaveAttribute("aria-valuetext", "Live");
});

test("names a codec that the browser lacks, and leaves out sound that MP4 cannot hold", async ({ page, node }) => {
  // Chromium decodes H.265 only with a GPU, which the tests turn off.
  const { name, record } = await camera(node, "libx265 -x265-params log-level=error -c:a pcm_alaw");
  await record(Date.now() - 2000);
  await page.goto(`video/${name}?region=eu-west-1`);
  await expect(page.getByRole("main").getByRole("alert")).toContainText("This browser cannot play H.265");
  await page.getByRole("button", { name: "Save the last minute" }).click();
  await expect(page.getByText("The clip has no sound")).toBeVisible();
  await screenshots(page, "video-codec");
});
