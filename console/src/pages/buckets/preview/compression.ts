import { Gunzip, Inflate } from "fflate";
import { Decompress } from "fzstd";
import { snappyUncompress } from "hyparquet/src/snappy.js";
import { readVarInt } from "hyparquet/src/thrift.js";
import { startsWith, viewOf } from "./source";

/** Emits the content in pieces of a few MiB at most. `whole` is false if `input` is only the start. */
type Codec = (input: Uint8Array, emit: (piece: Uint8Array) => void, whole: boolean) => void;

const maxWindowBytes = 32 << 20;
const maxMs = 20_000;

/** Deflate expands by at most 1,032 times, so small pieces of input bound the pieces of output. */
function feed(stream: Gunzip | Inflate, input: Uint8Array, whole: boolean) {
  for (let at = 0; at < input.length; at += 4096)
    stream.push(input.subarray(at, at + 4096), whole && at + 4096 >= input.length);
}

export const gzip: Codec = (input, emit, whole) => feed(new Gunzip(emit), input, whole);

const zip: Codec = (input, emit, whole) => {
  const field = (offset: number) => viewOf(input).getUint16(offset, true);
  if (field(8) !== 8 || field(6) & 1) throw new Error("the archive's first entry is encrypted or not deflated");
  feed(new Inflate(emit), input.subarray(30 + field(26) + field(28)), whole);
};

/** Walks the frames itself, because the decoder allocates whatever window a frame asks for. */
export const zstd: Codec = (input, emit, whole) => {
  let at = 0;
  const take = (length: number) => input.subarray(at, (at += length)).reduceRight((n, byte) => n * 256 + byte, 0);
  while (at < input.length) {
    const start = at;
    const magic = take(4);
    if (magic >>> 4 === 0x184d2a5) {
      at = take(4) + start + 8; // a skippable frame
      continue;
    }
    const flags = take(1);
    const single = (flags >> 5) & 1;
    const window = single ? 0 : 2 ** (10 + (take(1) >> 3));
    take([0, 1, 2, 4][flags & 3]!);
    const size = take([single, 2, 4, 8][flags >> 6]!);
    if ((single ? size : window) > maxWindowBytes) throw new Error("the Zstandard window is larger than 32 MiB");
    for (let block = 0; !(block & 1) && at < input.length;) {
      block = take(3);
      at += (block & 6) === 2 ? 1 : block >> 3;
    }
    at += flags & 4; // the checksum
    new Decompress(emit).push(input.subarray(start, at), whole || at < input.length);
  }
};

/** Reads Snappy blocks that follow a header. Each has a prefix that ends with its compressed length. */
const snappyBlocks =
  (header: number, prefix: number): Codec =>
  (input, emit, whole) => {
    for (let at = header + prefix; at < input.length; at += prefix) {
      const block = input.subarray(at, (at += viewOf(input).getUint32(at - 4)));
      if (at > input.length && !whole) return;
      const size = readVarInt({ view: viewOf(block), offset: 0 });
      if (size > 4 << 20) throw new Error("a Snappy block is larger than 4 MiB");
      const piece = new Uint8Array(size);
      snappyUncompress(block, piece);
      emit(piece);
    }
  };

export function detect(head: Uint8Array, key: string): [name: string, Codec] | undefined {
  if (startsWith(head, "\x1f\x8b")) return ["gzip", gzip];
  if (startsWith(head, "\x28\xb5\x2f\xfd")) return ["Zstandard", zstd];
  if (startsWith(head, "PK\x03\x04")) return ["ZIP, first entry", zip];
  if (startsWith(head, "\x82SNAPPY\0")) return ["Snappy", snappyBlocks(16, 4)];
  if (head[0] === 0 && /\.h?snappy$/.test(key)) return ["Hadoop Snappy", snappyBlocks(0, 8)];
}

/** Decompresses `input`, and stops as soon as it has more than `limit` bytes. */
export function expand(codec: Codec, input: Uint8Array, limit: number, whole = true) {
  const bytes = new Uint8Array(limit);
  const deadline = performance.now() + maxMs;
  let length = 0;
  try {
    codec(
      input,
      (piece) => {
        bytes.set(piece.subarray(0, limit - length), length);
        length += piece.length;
        if (length > limit || performance.now() > deadline) throw new Error("decompression takes too long");
      },
      whole,
    );
  } catch (error) {
    if (length <= limit) throw error;
  }
  return { bytes: bytes.subarray(0, length), cut: length > limit || !whole };
}
