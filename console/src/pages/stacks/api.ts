import { awsQuery, awsQueryList, plainName } from "../../api";
import { links } from "../../app/router";

export const maxEvents = 1000;

export interface Stack {
  StackId: string;
  StackName: string;
  StackStatus: string;
  StackStatusReason?: string;
  Description?: string;
  TemplateDescription?: string;
  ParentId?: string;
  RoleARN?: string;
  CreationTime: string;
  LastUpdatedTime?: string;
  DeletionTime?: string;
  EnableTerminationProtection?: string;
  Parameters?: { ParameterKey: string; ParameterValue?: string; ResolvedValue?: string }[];
  Outputs?: { OutputKey: string; OutputValue?: string; Description?: string; ExportName?: string }[];
}

export interface Resource {
  LogicalResourceId: string;
  PhysicalResourceId?: string;
  ResourceType: string;
  ResourceStatus: string;
  ResourceStatusReason?: string;
}

export interface StackEvent extends Resource {
  Timestamp: string;
}

export const listStacks = (signal: AbortSignal) =>
  awsQueryList<Stack>("cloudformation", "ListStacks", "StackSummaries", {}, signal);

export const describeStack = async (StackName: string, signal: AbortSignal) =>
  (await awsQuery<{ Stacks: [Stack] }>("cloudformation", "DescribeStacks", { StackName }, signal)).Stacks[0];

export const listResources = (StackName: string, signal: AbortSignal) =>
  awsQueryList<Resource>("cloudformation", "ListStackResources", "StackResourceSummaries", { StackName }, signal);

export const listEvents = (StackName: string, signal: AbortSignal) =>
  awsQueryList<StackEvent>("cloudformation", "DescribeStackEvents", "StackEvents", { StackName }, signal, maxEvents);

export const stackName = (nameOrArn: string) => nameOrArn.split("/")[1] ?? nameOrArn;

export const isDeleted = (stack: Stack) => stack.StackStatus === "DELETE_COMPLETE";

export const changedMs = (s: Stack) => Date.parse(s.DeletionTime ?? s.LastUpdatedTime ?? s.CreationTime);

/** Splits a reason into its text and the word, if any, with which the engine marks a difference from AWS. */
export function reasonOf({ ResourceStatusReason: reason = "" }: Resource) {
  const [, mark, text = reason] = /^(Recorded|Skipped|Warning): (.*)/s.exec(reason) ?? [];
  return { mark, text };
}

const pages: Record<string, (id: string) => string> = {
  "AWS::CloudFormation::Stack": links.stack,
  "AWS::CloudWatch::Alarm": links.alarm,
  "AWS::DynamoDB::Table": links.table,
  "AWS::Glue::Job": links.job,
  "AWS::Glue::Workflow": links.workflow,
  "AWS::IAM::Role": links.role,
  "AWS::Kinesis::Stream": links.stream,
  "AWS::KinesisAnalytics::Application": links.application,
  "AWS::KinesisAnalyticsV2::Application": links.application,
  "AWS::KinesisFirehose::DeliveryStream": links.delivery,
  "AWS::KinesisVideo::Stream": links.video,
  "AWS::KMS::Key": (id) => links.kmsKey(plainName(id)),
  "AWS::Lambda::Function": links.function,
  "AWS::Logs::LogGroup": links.logGroup,
  "AWS::S3::Bucket": links.bucket,
};

/** Returns the path of a resource's own page, if it has one. */
export function pageOf(resource: Resource) {
  const { PhysicalResourceId: id, ResourceType: type, ResourceStatus: status } = resource;
  return id && status !== "DELETE_COMPLETE" && reasonOf(resource).mark !== "Skipped" ? pages[type]?.(id) : undefined;
}
