import type { BrowsedRecord, BrowseRecordsResponse } from "../../gen/runnel/v1/browse_pb";

/** A listed record has at most 16 KiB, so this also bounds the page's memory. */
export const maxRecords = 2000;
export const pageRecords = 100;
/** How long a tail is called sampled after it last skipped records. */
const sampledMs = 4000;

/** The records in the list, and the tokens that continue it at either end. */
export class Feed {
  records: BrowsedRecord[] = [];
  /** Continues after the last row. */
  pageToken?: Uint8Array;
  /** Resumes the tail above the first row. */
  followToken?: Uint8Array;
  /** How many records the current page still lacks. */
  wanted = pageRecords;
  started = false;
  end = false;
  /** Rows were dropped from the top, so the list no longer joins up with followToken. */
  detached = false;
  trimmed = false;
  matched = 0;
  scanned = 0;
  scannedToMs = 0n;
  skipped = 0;
  filterErrors = 0;
  filterError = "";
  /** Why the latest call may have missed records. */
  warning: string | null = null;
  private skippedAt = -Infinity;
  private batches: { records: BrowsedRecord[]; pageToken: Uint8Array }[] = [];

  get sampling() {
    return performance.now() - this.skippedAt < sampledMs;
  }

  add(response: BrowseRecordsResponse) {
    this.started = true;
    this.matched += response.records.length;
    this.scanned += Number(response.scanned);
    this.skipped += Number(response.skipped);
    this.filterErrors += Number(response.filterErrors);
    this.filterError ||= response.filterError;
    if (response.skipped) this.skippedAt = performance.now();
    if (response.followToken.length) this.followToken = response.followToken;
    if (!response.live) {
      this.pageToken = response.pageToken;
      this.end = response.end;
      this.wanted -= response.records.length;
      this.scannedToMs = response.scannedToMs || this.scannedToMs;
    }
    if (!response.records.length) return;
    if (response.live) this.batches.unshift(response);
    else this.batches.push(response);
    this.trim(response.live);
    this.records = this.batches.flatMap((batch) => batch.records);
  }

  /** Drops whole responses, because only their ends have tokens. */
  private trim(fromBottom: boolean) {
    while (this.batches.reduce((sum, batch) => sum + batch.records.length, 0) > maxRecords) {
      this.trimmed = true;
      if (fromBottom) {
        this.batches.pop();
        this.pageToken = this.batches.at(-1)?.pageToken;
        this.end = false;
        this.scannedToMs = 0n;
      } else {
        this.batches.shift();
        this.detached = true;
      }
    }
  }
}
