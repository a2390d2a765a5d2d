import { type DescMessage, fromBinary, type MessageShape, toBinary } from "@bufbuild/protobuf";
import { base64Decode, base64Encode } from "@bufbuild/protobuf/wire";

/** Returns the message that the tab has stored under a key, unless it is missing or unreadable. */
export function loadMessage<D extends DescMessage>(schema: D, key: string): MessageShape<D> | undefined {
  try {
    const text = sessionStorage.getItem(key);
    return text === null ? undefined : fromBinary(schema, base64Decode(text));
  } catch {
    return undefined;
  }
}

/** Stores a message for as long as the tab is open, or removes it. The format is binary; see scripts/binaryOnly.js. */
export function storeMessage<D extends DescMessage>(schema: D, key: string, message: MessageShape<D> | undefined) {
  try {
    sessionStorage.removeItem(key);
    if (message) sessionStorage.setItem(key, base64Encode(toBinary(schema, message)));
  } catch {
    // If storage is full or forbidden, the message lasts as long as the page that holds it.
  }
}
