/** A failure to fetch an object, as opposed to a failure to decode it. */
export class FetchError extends Error {}

/** Random access to an object. It keeps the last chunk that it fetched. */
export class Source {
  private start = 0;
  private chunk: Uint8Array = new Uint8Array();
  /** The bytes that may still be fetched. */
  budget = Infinity;

  constructor(
    readonly size: number,
    private readonly fetchFrom: (offset: number) => Promise<Uint8Array>,
  ) {}

  /** Returns `length` bytes, or fewer at the end of the object. */
  async read(offset: number, length: number): Promise<Uint8Array<ArrayBuffer>> {
    if (!(offset >= 0 && offset <= this.size && length >= 0)) throw new Error("an offset is outside the object");
    const bytes = new Uint8Array(Math.min(length, this.size - offset));
    for (let filled = 0; filled < bytes.length;) {
      const at = offset + filled;
      if (at < this.start || at >= this.start + this.chunk.length) {
        if (this.budget <= 0) throw new Error("a preview may not read that much of the object");
        this.chunk = await this.fetchFrom(at).catch((cause: Error) => {
          throw new FetchError(cause.message, { cause });
        });
        this.start = at;
        this.budget -= this.chunk.length;
      }
      const part = this.chunk.subarray(at - this.start).subarray(0, bytes.length - filled);
      bytes.set(part, filled);
      filled += part.length;
    }
    return bytes;
  }
}

export const viewOf = (bytes: Uint8Array) => new DataView(bytes.buffer, bytes.byteOffset, bytes.length);

export const startsWith = (bytes: Uint8Array, magic: string) =>
  [...magic].every((c, i) => bytes[i] === c.charCodeAt(0));
