import { postAws } from "../../api";

export interface VideoStream {
  StreamName: string;
  DeviceName?: string;
  DataRetentionInHours: number;
  CreationTime: number;
}

export const post = (operation: string, input: object, signal?: AbortSignal) =>
  postAws(`kinesisvideo/${operation}`, { body: JSON.stringify(input), signal });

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
