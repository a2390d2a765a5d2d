import { client, region } from "../../api";
import { path } from "../../app/router";
import { BucketService, type ObjectSummary } from "../../gen/runnel/v1/bucket_pb";
import { Source } from "./preview/source";

export const buckets = client(BucketService);

export const objectLink = (bucket: string, key: string) => path(["buckets", bucket, "object"], { key });

export const folderOf = (key: string) => key.slice(0, key.lastIndexOf("/") + 1);

/** Returns the content of one version of an object. Reads fail once the object is replaced. */
export function contentOf(bucket: string, { key, etag, size }: ObjectSummary, signal: AbortSignal) {
  const request = { bucket, key, etag, region: region() };
  return new Source(
    Number(size),
    async (offset) => (await buckets.readObject({ ...request, offset: BigInt(offset) }, { signal })).data,
  );
}
