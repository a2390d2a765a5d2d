import { useRef, useState } from "preact/hooks";
import { AwsError, isNotFound, useStream } from "../../api";
import { Empty, ErrorNotice } from "../../ui";
import { call } from "./api";
import { type Mark, playSession, skipHole, sleep } from "./hls";
import { findMinute, selector, type Source, type Span } from "./recordings";

interface Props {
  source: Source;
  /** The start of the minute to play. Without it, the player is live. */
  at?: number;
  /** Receives the time of the picture that is shown. */
  onTime: (time?: number) => void;
}

async function openSession(source: Source, span: Span | undefined, signal: AbortSignal) {
  const input = {
    StreamName: source.name,
    PlaybackMode: span ? "ON_DEMAND" : "LIVE",
    HLSFragmentSelector: selector(source, span),
    DiscontinuityMode: "ON_DISCONTINUITY",
    DisplayFragmentTimestamp: "ALWAYS",
    Expires: 3600,
  };
  const session = await call<{ HLSStreamingSessionURL: string }>("GetHLSStreamingSessionURL", input, signal);
  return session.HLSStreamingSessionURL;
}

export function Player({ source, at, onTime }: Props) {
  const ref = useRef<HTMLVideoElement>(null);
  const marks = useRef<Mark[]>([]);
  const [missing, setMissing] = useState(false);
  const [undecodable, setUndecodable] = useState("");

  async function* play(signal: AbortSignal) {
    const span = at ? await findMinute(source, at, signal) : undefined;
    for (let pause = 0; ; pause = 1000) {
      marks.current = [];
      onTime();
      await sleep(pause, signal);
      try {
        const url = await openSession(source, span, signal);
        setMissing(false);
        const next = ref.current && (yield* playSession(ref.current, url, signal));
        if (!next) return;
        if (span) span.from = Math.max(next, span.from + 1);
      } catch (error) {
        // A live session that has worked has probably expired.
        const renew = !at && marks.current.length > 0 && error instanceof AwsError;
        if (!renew && !isNotFound(error)) throw error;
        setMissing(!renew);
      }
    }
  }
  const { error, restart } = useStream(play, (mark) => marks.current.push(mark), [source.name, source.clock, at]);

  function reportTime({ currentTime }: HTMLVideoElement) {
    const mark = marks.current.find(({ seconds }) => seconds > currentTime) ?? marks.current.at(-1);
    if (mark) onTime(mark.time - (mark.seconds - currentTime) * 1000);
  }
  return (
    <>
      <ErrorNotice error={undecodable || error} retry={restart} />
      <div class="video-screen">
        <video
          ref={ref}
          aria-label={`Video of ${source.name}`}
          hidden={missing || !!error}
          controls
          autoplay
          muted
          playsInline
          onLoadStart={() => setUndecodable("")}
          onError={(e) => setUndecodable(`This browser cannot decode the video. ${e.currentTarget.error?.message}`)}
          onWaiting={(e) => skipHole(e.currentTarget)}
          onSeeking={(e) => skipHole(e.currentTarget)}
          onTimeUpdate={(e) => reportTime(e.currentTarget)}
        />
        {missing && (
          <Empty icon="video" title={at ? "No video in this minute" : "No live video"}>
            {at ? "Choose a recorded part of the timeline." : "It starts here as soon as the camera sends."}
          </Empty>
        )}
      </div>
    </>
  );
}
