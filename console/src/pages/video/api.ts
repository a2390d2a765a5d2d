import { AwsError, postAws } from "../../api";

export interface VideoStream {
  StreamName: string;
  DeviceName?: string;
  DataRetentionInHours: number;
  CreationTime: number;
}

export function post(operation: string, input: object, signal?: AbortSignal, videoOnly = false) {
  const headers = { "X-Runnel-Video-Only": String(videoOnly) };
  return postAws(`kinesisvideo/${operation}`, { headers, body: JSON.stringify(input), signal });
}

/** Reports whether MP4 cannot hold one of the tracks. Many cameras send such sound. */
export const isUnsupported = (error: unknown) =>
  error instanceof AwsError && error.type.startsWith("UnsupportedStream");

export const call = async <T>(operation: string, input: object, signal?: AbortSignal) =>
  (await (await post(operation, input, signal)).json()) as T;

/** Joins the lists in one field of all pages of an operation. */
export async function list<T>(operation: string, field: string, input: object, signal?: AbortSignal) {
  const items: T[] = [];
  let NextToken: unknown;
  do {
    const page = await call<Record<string, unknown>>(operation, { ...input, MaxResults: 1000, NextToken }, signal);
    items.push(...((page[field] ?? []) as T[]));
    NextToken = page.NextToken;
  } while (NextToken);
  return items;
}

export const listVideoStreams = (signal: AbortSignal) => list<VideoStream>("ListStreams", "StreamInfoList", {}, signal);
