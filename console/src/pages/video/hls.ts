// Plays the node's HLS through Media Source Extensions. It reads only the tags that the node writes.
import { responseError } from "../../api";
import { request } from "../../api/http";

const readAheadSeconds = 70;
// A session's media time begins at 10 s. The player moves that to almost 0, with room for a codec's delay.
const originSeconds = 10;
const startSeconds = 0.1;

/** Pairs the end of a segment on the video element's clock, in seconds, with its Unix time in milliseconds. */
export interface Mark {
  seconds: number;
  time: number;
}

/** The sound has stopped while the picture goes on. A browser would wait for it forever. */
export class SoundStopped extends Error {}

export async function sleep(ms: number, signal: AbortSignal) {
  await new Promise((done) => setTimeout(done, ms));
  signal.throwIfAborted();
}

const event = (target: EventTarget, name: string) =>
  new Promise((done) => target.addEventListener(name, done, { once: true }));

const endOf = ({ buffered }: SourceBuffer) => (buffered.length ? buffered.end(buffered.length - 1) : 0);

function* segments(playlist: string) {
  let [sequence, init, start, seconds] = [0, "", 0, 0];
  for (const line of playlist.trim().split("\n")) {
    const [, tag, value = ""] = /^#([^:]+):?(.*)/.exec(line) ?? [];
    if (tag === "EXT-X-MEDIA-SEQUENCE") sequence = Number(value);
    else if (tag === "EXT-X-MAP") init = value.split('"')[1] ?? "";
    else if (tag === "EXT-X-PROGRAM-DATE-TIME") start = Date.parse(value);
    else if (tag === "EXTINF") seconds = parseFloat(value);
    else if (!tag) yield { uri: line, init, sequence: sequence++, start, seconds };
  }
}

async function attach(video: HTMLVideoElement, codecs = "") {
  const type = `video/mp4; codecs="${codecs}"`;
  if (!window.MediaSource) throw new Error("This browser lacks Media Source Extensions. Use runnel video url.");
  if (!MediaSource.isTypeSupported(type)) {
    const name = codecs.includes("avc") ? "H.264" : "H.265";
    throw new Error(`This browser cannot play ${name} (${codecs}). Use another browser, or save a clip.`);
  }
  const media = new MediaSource();
  const url = (video.src = URL.createObjectURL(media));
  await event(media, "sourceopen");
  URL.revokeObjectURL(url);
  const buffer = media.addSourceBuffer(type);
  buffer.timestampOffset = startSeconds - originSeconds;
  return { media, buffer };
}

async function append(buffer: SourceBuffer, data: ArrayBuffer, signal: AbortSignal) {
  for (;;) {
    try {
      buffer.appendBuffer(data);
      return await event(buffer, "updateend");
    } catch (error) {
      if ((error as Error).name !== "QuotaExceededError") throw error;
      await sleep(1000, signal); // The browser frees what has been played.
    }
  }
}

/** Moves a stalled video to the next data, which browsers do not do by themselves. */
export function skipHole(video: HTMLVideoElement) {
  if (video.readyState >= video.HAVE_FUTURE_DATA) return;
  for (let i = 0; i < video.buffered.length; i++) {
    if (video.buffered.end(i) < video.currentTime + 0.5) continue;
    if (video.buffered.start(i) > video.currentTime) video.currentTime = video.buffered.start(i) + 0.001;
    return;
  }
}

/**
 * Feeds a session to a video element, and yields a mark for each segment. If the tracks change, or a paused
 * viewer has missed segments, it returns the time at which a new session must continue.
 */
export async function* playSession(video: HTMLVideoElement, url: string, signal: AbortSignal) {
  // Behind a proxy, the node may not know the scheme that the page uses.
  const base = location.origin + new URL(url).pathname;
  async function get(uri = "") {
    const response = await request(new URL(uri, base), { signal });
    if (!response.ok) throw await responseError(response);
    return response;
  }
  const master = await (await get()).text();
  const { media, buffer } = await attach(video, /CODECS="(.*?)"/.exec(master)?.[1]);
  const load = async (uri: string) => append(buffer, await (await get(uri)).arrayBuffer(), signal);
  let last: { sequence: number; init: string } | undefined;
  let seconds = startSeconds;
  for (;;) {
    const playlist = await (await get(master.trim().split("\n").at(-1))).text();
    const live = !playlist.includes("#EXT-X-ENDLIST");
    const all = [...segments(playlist)];
    const first = !last;
    for (const segment of all) {
      if (!last) await load(segment.init);
      else if (segment.sequence <= last.sequence) continue;
      else if (segment.init !== last.init || segment.sequence > last.sequence + 1) {
        media.endOfStream();
        while (!live && !video.ended) await sleep(100, signal);
        return segment.start;
      }
      await load(segment.uri);
      last = segment;
      seconds += segment.seconds;
      if (master.includes("mp4a") && endOf(buffer) < seconds - segment.seconds - 2) throw new SoundStopped();
      skipHole(video);
      yield { seconds, time: segment.start + segment.seconds * 1000 } satisfies Mark;
      while (seconds > video.currentTime + readAheadSeconds) await sleep(500, signal);
    }
    if (!live) return void media.endOfStream();
    // Live video starts near its end, with enough in reserve to last until the next segment.
    const edge = seconds - Math.max(...all.map((s) => s.seconds)) - 1.5;
    if (first && edge > video.currentTime) video.currentTime = edge;
    await sleep(500, signal);
  }
}
