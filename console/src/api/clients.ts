import type { DescService } from "@bufbuild/protobuf";
import { createClient, type Client, type Interceptor } from "@connectrpc/connect";
import { createGrpcWebTransport } from "@connectrpc/connect-web";
import { base } from "../app/router";
import { responseError } from "./errors";
import { request } from "./http";
import { region } from "./names";
import { recheckSession } from "./session";

const inSession: Interceptor = (next) => async (call) => {
  if (!call.header.has("runnel-region")) call.header.set("runnel-region", region());
  try {
    return await next(call);
  } catch (error) {
    recheckSession(error);
    throw error;
  }
};

const transport = createGrpcWebTransport({ baseUrl: `${base}/api`, fetch: request, interceptors: [inSession] });

export const client = <S extends DescService>(service: S): Client<S> => createClient(service, transport);

// The target prefix and the JSON protocol version, by signing name.
const services = {
  kinesis: ["Kinesis_20131202", "1.1"],
  firehose: ["Firehose_20150804", "1.1"],
  kinesisanalytics: ["KinesisAnalytics_20150814", "1.1"],
  dynamodb: ["DynamoDB_20120810", "1.0"],
  athena: ["AmazonAthena", "1.1"],
  glue: ["AWSGlue", "1.1"],
  monitoring: ["GraniteServiceVersion20100801", "1.0"],
} as const;

/** Calls an AWS JSON operation in the current region. */
export async function aws<T = unknown>(
  service: keyof typeof services,
  operation: string,
  body: object = {},
  signal?: AbortSignal,
): Promise<T> {
  const [target, version] = services[service];
  const response = await request(`${base}/aws/${service}`, {
    method: "POST",
    headers: {
      "Content-Type": `application/x-amz-json-${version}`,
      "X-Amz-Target": `${target}.${operation}`,
      "X-Runnel-Region": region(),
    },
    body: JSON.stringify(body),
    signal,
  });
  if (!response.ok) {
    const error = await responseError(response);
    recheckSession(error);
    throw error;
  }
  return JSON.parse((await response.text()) || "{}") as T;
}

/** Calls a paginated AWS operation until it has no NextToken, and joins the lists in one field of its responses. */
export async function awsList<T>(
  service: keyof typeof services,
  operation: string,
  field: string,
  body: object,
  signal?: AbortSignal,
) {
  const items: T[] = [];
  let NextToken: unknown;
  do {
    const page = await aws<Record<string, unknown>>(service, operation, { ...body, NextToken }, signal);
    items.push(...((page[field] ?? []) as T[]));
    NextToken = page.NextToken;
  } while (NextToken);
  return items;
}
