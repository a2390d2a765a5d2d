import { base64Encode } from "@bufbuild/protobuf/wire";
import { plainName, region } from "../../api";
import type { BrowsedRecord } from "../../gen/runnel/v1/browse_pb";
import { shellQuote } from "../../ui";
import { asText } from "./data";
import type { Search } from "./search";

/** A value that starts with a dash would be taken for another option. */
const option = (name: string, value: string) => `--${name}${value.startsWith("-") ? "=" : " "}${shellQuote(value)}`;
const aws = (operation: string) =>
  `aws kinesis ${operation} ${option("endpoint-url", location.origin)} ${option("region", region())}`;
const lines = (...parts: string[]) => parts.join(" \\\n  ");

export function putCommand(stream: string, key: string, data: Uint8Array): string {
  // The key is JSON, because the AWS CLI would replace an option such as file://x with that file's content.
  // The data is piped, because versions 1 and 2 disagree on whether an option is base64.
  const input = { StreamName: plainName(stream), PartitionKey: key };
  const text = asText(data);
  return lines(
    text === undefined ? `echo ${base64Encode(data)} | base64 -d` : `printf %s ${shellQuote(text)}`,
    `| ${aws("put-record")} --data fileb:///dev/stdin`,
    option("cli-input-json", JSON.stringify(input)),
  );
}

export function getCommand(stream: string, { shard, sequence }: BrowsedRecord): string {
  return lines(
    `${aws("get-records")} --limit 1`,
    `--shard-iterator "$(${aws("get-shard-iterator")}`,
    `${option("stream-name", plainName(stream))} --shard-id ${shard} --shard-iterator-type AT_SEQUENCE_NUMBER`,
    `--starting-sequence-number ${sequence} --query ShardIterator --output text)"`,
  );
}

/** Returns a pipeline that reads the records of a search, and filters them with jq. */
export function tailCommand(stream: string, { from, at, shard, key, text, jq }: Search): string {
  const words = ["runnel tail"];
  if (from !== "live") words.push(option("from", at || "horizon"), "--no-follow");
  if (shard) words.push(option("shard", shard));
  const filters = [
    key && `select(.partitionKey == ${JSON.stringify(key)})`,
    text &&
      `select(any(.partitionKey, .data // ""; ascii_downcase | contains(${JSON.stringify(text)} | ascii_downcase)))`,
    jq && `select(any(.data | fromjson | (${jq}${jq.includes("#") ? "\n" : ""}); .)?)`,
  ].filter(Boolean);
  words.push(`--output json ${stream.startsWith("-") ? "-- " : ""}${shellQuote(stream)}`);
  return filters.length ? lines(words.join(" "), `| jq -c ${shellQuote(filters.join(" | "))}`) : words.join(" ");
}
