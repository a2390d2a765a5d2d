import type { Delivery } from "../../gen/runnel/v1/delivery_pb";

export type Config = Record<string, unknown>;

export interface Setting {
  label: string;
  /** The member of Firehose's configuration, with dots between the levels. */
  path: string;
  example?: string;
  initial?: string;
  options?: string[];
  optional?: boolean;
  type?: "number" | "password" | "boolean";
}

export interface Kind {
  /** Precedes DestinationConfiguration, DestinationUpdate and DestinationDescription. */
  id: string;
  label: string;
  /** Follows DeliveryTo in the names of CloudWatch metrics. */
  metric: string;
  /** The first setting is the destination's address. */
  settings: Setting[];
  needsRole?: boolean;
}

const buffering = (under = ""): Setting[] => [
  { label: "Buffer size (MiB)", path: `${under}BufferingHints.SizeInMBs`, type: "number", initial: "5" },
  {
    label: "Buffer interval (seconds)",
    path: `${under}BufferingHints.IntervalInSeconds`,
    type: "number",
    initial: "10",
  },
];
const login = (optional: boolean): Setting[] => [
  { label: "User", path: "Username", optional },
  { label: "Password", path: "Password", type: "password", optional },
];
const index: Setting = { label: "Index", path: "IndexName" };
const search = [
  { label: "URL", path: "ClusterEndpoint", example: "https://search.example.com:9200" },
  index,
  ...login(true),
  ...buffering(),
];
const tls: Setting = { label: "TLS", path: "TLS", type: "boolean", options: ["false", "true"], initial: "false" };

export const bucketKind: Kind = {
  id: "ExtendedS3",
  label: "Bucket",
  metric: "S3",
  needsRole: true,
  settings: [
    { label: "Bucket", path: "BucketARN", example: "lake" },
    { label: "Prefix", path: "Prefix", example: "clicks/", optional: true },
    {
      label: "Compression",
      path: "CompressionFormat",
      initial: "UNCOMPRESSED",
      options: ["UNCOMPRESSED", "GZIP", "ZSTD", "ZIP", "Snappy", "HADOOP_SNAPPY"],
    },
    { label: "Prefix for dead letters", path: "ErrorOutputPrefix", initial: "failed/", optional: true },
    ...buffering(),
  ],
};

export const kinds: Kind[] = [
  bucketKind,
  {
    id: "HttpEndpoint",
    label: "HTTP endpoint",
    metric: "HttpEndpoint",
    settings: [
      { label: "URL", path: "EndpointConfiguration.Url", example: "https://logs.example.com/in" },
      { label: "Access key", path: "EndpointConfiguration.AccessKey", type: "password", optional: true },
      ...buffering(),
      { label: "Retry for (seconds)", path: "RetryOptions.DurationInSeconds", type: "number", initial: "300" },
    ],
  },
  {
    id: "Kafka",
    label: "Kafka",
    metric: "Kafka",
    settings: [
      { label: "Bootstrap servers", path: "BootstrapServers", example: "kafka-1:9092,kafka-2:9092" },
      { label: "Topic", path: "TopicName" },
      ...buffering(),
      tls,
    ],
  },
  {
    id: "Amazonopensearchservice",
    label: "OpenSearch",
    metric: "AmazonOpenSearchService",
    settings: search,
    needsRole: true,
  },
  {
    id: "AmazonOpenSearchServerless",
    label: "OpenSearch Serverless",
    metric: "AmazonOpenSearchServerless",
    needsRole: true,
    settings: [{ label: "URL", path: "CollectionEndpoint" }, index, ...buffering()],
  },
  { id: "Elasticsearch", label: "Elasticsearch", metric: "Elasticsearch", settings: search, needsRole: true },
  {
    id: "Splunk",
    label: "Splunk",
    metric: "Splunk",
    settings: [
      { label: "URL", path: "HECEndpoint", example: "https://splunk.example.com:8088" },
      { label: "Token", path: "HECToken", type: "password" },
      ...buffering(),
      { label: "Endpoint type", path: "HECEndpointType", options: ["Raw", "Event"], initial: "Raw" },
    ],
  },
  {
    id: "Redshift",
    label: "PostgreSQL or Redshift",
    metric: "Redshift",
    needsRole: true,
    settings: [
      { label: "JDBC URL", path: "ClusterJDBCURL", example: "jdbc:postgresql://db:5432/shop" },
      { label: "Table", path: "CopyCommand.DataTableName" },
      ...login(false),
      ...buffering("S3Configuration."),
      { label: "COPY options", path: "CopyCommand.CopyOptions", initial: "json 'auto'", optional: true },
    ],
  },
  {
    id: "Iceberg",
    label: "Iceberg",
    metric: "Iceberg",
    needsRole: true,
    settings: [
      { label: "Table", path: "DestinationTableConfigurationList.0.DestinationTableName" },
      { label: "Database", path: "DestinationTableConfigurationList.0.DestinationDatabaseName" },
      ...buffering(),
      { label: "Warehouse", path: "CatalogConfiguration.WarehouseLocation", example: "s3://lake/warehouse" },
    ],
  },
  {
    id: "Stream",
    label: "Runnel stream",
    metric: "Stream",
    settings: [
      { label: "gRPC address", path: "Endpoint", example: "runnel.example.com:7070" },
      { label: "Stream", path: "StreamName" },
      ...buffering(),
      tls,
    ],
  },
];

/** What every destination but a bucket has in addition. Without a bucket, the cluster keeps the dead letters. */
export const errorOutput: Setting[] = [
  {
    label: "Bucket for dead letters",
    path: "S3Configuration.BucketARN",
    example: "None: the cluster keeps them",
    optional: true,
  },
  { label: "Prefix for dead letters", path: "S3Configuration.ErrorOutputPrefix", initial: "failed/", optional: true },
];

const bucketArn = /^(arn:aws:s3:::|s3:\/\/)?/;

/** Returns a member of a destination's description as a form shows it. */
export function readSetting(description: Config, path: string): string {
  const names = path.replace("S3Configuration", "S3DestinationDescription").split(".");
  const text = String(names.reduce<unknown>((value, name) => (value as Config | undefined)?.[name], description) ?? "");
  return path.endsWith("BucketARN") ? text.replace(bucketArn, "") : text;
}

export function writeSetting(config: Config, { path, type }: Pick<Setting, "path" | "type">, text: string) {
  if (path.endsWith("BucketARN")) text = text.replace(bucketArn, "arn:aws:s3:::");
  const value = type === "number" ? Number(text) : type === "boolean" ? text === "true" : text;
  path.split(".").forEach((name, i, names) => {
    if (i === names.length - 1) config[name] = value;
    else config = (config[name] ??= names[i + 1] === "0" ? [] : {}) as Config;
  });
}

export function destinationOf(delivery: Delivery) {
  const described = JSON.parse(delivery.destination) as Record<string, Config>;
  const kind = kinds.find(({ id }) => described[`${id}DestinationDescription`]) ?? bucketKind;
  const config = described[`${kind.id}DestinationDescription`] ?? {};
  const read = (path: string) => readSetting(config, path);
  const store = kind === bucketKind ? "" : "S3Configuration.";
  const bucket = read(`${store}BucketARN`);
  // Keys have only the part before the first expression in common.
  const prefix = read(`${store}Prefix`).replace(/!\{.*/s, "");
  const address = kind === bucketKind ? `${bucket}/${prefix}` : read(kind.settings[0]!.path);
  const bufferMs =
    1000 * Number(read("BufferingHints.IntervalInSeconds") || read(`${store}BufferingHints.IntervalInSeconds`));
  return { kind, config, bucket, prefix, address, bufferMs };
}
