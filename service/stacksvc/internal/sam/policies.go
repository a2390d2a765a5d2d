package sam

import "strings"

// grant is a statement that allows actions of one service. Both lists are separated by white space.
// A resource is "*", a variable that holds an ARN, or the last part of an ARN in the stack's account and region.
// Each ${Variable} is a required argument.
type grant struct{ service, actions, resources string }

// policyTemplate returns the grants of a policy template, or nil if Runnel lacks the template.
func policyTemplate(name string) []grant {
	const (
		stream   = "stream/${StreamName}"
		delivery = "deliverystream/${DeliveryStreamName}"
		table    = "table/${TableName} table/${TableName}/index/*"
		bucket   = "${BucketName} ${BucketName}/*"
		key      = "key/${KeyId}"

		readTable      = "BatchGetItem DescribeTable GetItem Query Scan "
		writeTable     = "BatchWriteItem PutItem UpdateItem "
		listBucket     = "GetBucketLocation GetLifecycleConfiguration ListBucket "
		readObjects    = "GetObject GetObjectVersion "
		writeBucket    = "PutLifecycleConfiguration PutObject PutObjectAcl "
		readParameters = "GetParameter GetParameters GetParametersByPath"
	)
	switch name {
	case "KinesisStreamReadPolicy":
		return []grant{
			{"kinesis", "DescribeLimits ListStreams", "stream/*"},
			{"kinesis", "DescribeStream DescribeStreamSummary GetRecords GetShardIterator", stream},
		}
	case "KinesisCrudPolicy":
		return []grant{{"kinesis", `AddTagsToStream CreateStream DecreaseStreamRetentionPeriod DeleteStream DescribeStream
			DescribeStreamSummary GetShardIterator IncreaseStreamRetentionPeriod ListTagsForStream MergeShards PutRecord
			PutRecords RemoveTagsFromStream SplitShard`, stream}}
	case "FirehoseWritePolicy":
		return []grant{{"firehose", "PutRecord PutRecordBatch", delivery}}
	case "FirehoseCrudPolicy":
		return []grant{{"firehose", "CreateDeliveryStream DeleteDeliveryStream DescribeDeliveryStream PutRecord PutRecordBatch UpdateDestination", delivery}}
	case "DynamoDBReadPolicy":
		return []grant{{"dynamodb", readTable, table}}
	case "DynamoDBWritePolicy":
		return []grant{{"dynamodb", writeTable, table}}
	case "DynamoDBCrudPolicy":
		return []grant{{"dynamodb", readTable + writeTable + "ConditionCheckItem DeleteItem", table}}
	case "DynamoDBReconfigurePolicy":
		return []grant{{"dynamodb", "UpdateTable", "table/${TableName}"}}
	case "S3ReadPolicy":
		return []grant{{"s3", listBucket + readObjects, bucket}}
	case "S3WritePolicy":
		return []grant{{"s3", writeBucket, bucket}}
	case "S3CrudPolicy":
		return []grant{{"s3", listBucket + readObjects + writeBucket + "DeleteObject", bucket}}
	case "S3FullAccessPolicy":
		return []grant{
			{"s3", readObjects + `DeleteObject DeleteObjectTagging DeleteObjectVersionTagging GetObjectAcl GetObjectTagging
				GetObjectVersionTagging PutObject PutObjectAcl PutObjectTagging PutObjectVersionTagging`, "${BucketName}/*"},
			{"s3", listBucket + "PutLifecycleConfiguration", "${BucketName}"},
		}
	case "AthenaQueryPolicy":
		return []grant{
			{"athena", "GetCatalogs GetExecutionEngine GetExecutionEngines GetNamespace GetNamespaces GetTable GetTables ListWorkGroups", "*"},
			{"athena", `BatchGetNamedQuery BatchGetQueryExecution CreateNamedQuery DeleteNamedQuery GetNamedQuery GetQueryExecution
				GetQueryResults GetQueryResultsStream GetWorkGroup ListNamedQueries ListQueryExecutions StartQueryExecution
				StopQueryExecution`, "workgroup/${WorkGroupName}"},
		}
	case "LambdaInvokePolicy":
		return []grant{{"lambda", "InvokeFunction", "function:${FunctionName}*"}}
	case "FilterLogEventsPolicy":
		return []grant{{"logs", "FilterLogEvents", "log-group:${LogGroupName}:log-stream:*"}}
	case "CloudFormationDescribeStacksPolicy":
		return []grant{{"cloudformation", "DescribeStacks", "stack/*"}}
	case "CloudWatchPutMetricPolicy":
		return []grant{{"cloudwatch", "PutMetricData", "*"}}
	case "CloudWatchDescribeAlarmHistoryPolicy":
		return []grant{{"cloudwatch", "DescribeAlarmHistory", "*"}}
	case "CloudWatchDashboardPolicy":
		return []grant{{"cloudwatch", "GetDashboard ListDashboards ListMetrics PutDashboard", "*"}}
	case "KMSDecryptPolicy":
		return []grant{{"kms", "Decrypt", key}}
	case "KMSEncryptPolicy":
		return []grant{{"kms", "Encrypt", key}}
	case "KMSEncryptPolicy_v2":
		return []grant{{"kms", "Encrypt GenerateDataKey GenerateDataKeyPair GenerateDataKeyPairWithoutPlaintext GenerateDataKeyWithoutPlaintext", key}}
	case "SSMParameterReadPolicy":
		return []grant{{"ssm", "DescribeParameters", "*"}, {"ssm", readParameters, "parameter/${ParameterName}"}}
	case "SSMParameterWithSlashPrefixReadPolicy":
		return []grant{{"ssm", "DescribeParameters", "*"}, {"ssm", readParameters, "parameter${ParameterName}"}}
	case "SQSSendMessagePolicy":
		return []grant{{"sqs", "SendMessage*", "${QueueName}"}}
	case "SQSPollerPolicy":
		return []grant{{"sqs", `ChangeMessageVisibility ChangeMessageVisibilityBatch DeleteMessage DeleteMessageBatch
			GetQueueAttributes ReceiveMessage`, "${QueueName}"}}
	case "SNSPublishMessagePolicy":
		return []grant{{"sns", "Publish", "${TopicName}"}}
	case "SNSCrudPolicy":
		return []grant{{"sns", "CreateTopic ListSubscriptionsByTopic Publish SetTopicAttributes Subscribe", "${TopicName}*"}}
	case "AWSSecretsManagerGetSecretValuePolicy":
		return []grant{{"secretsmanager", "GetSecretValue", "${SecretArn}"}}
	case "VPCAccessPolicy":
		return []grant{{"ec2", "CreateNetworkInterface DeleteNetworkInterface DescribeNetworkInterfaces DetachNetworkInterface", "*"}}
	}
	return nil
}

func statements(grants []grant, arguments node) list {
	var all list
	for _, g := range grants {
		var actions, resources list
		for action := range strings.FieldsSeq(g.actions) {
			actions = append(actions, g.service+":"+action)
		}
		for resource := range strings.FieldsSeq(g.resources) {
			resources = append(resources, resourceARN(g.service, resource, arguments))
		}
		all = append(all, allow(actions, resources))
	}
	return all
}

// resourceARN expands one resource of a grant.
func resourceARN(service, resource string, arguments node) any {
	variables := object{}
	mapVariables(resource, nil, func(name string) string {
		variables[name] = arguments.require(name).value
		return name
	})
	switch {
	case resource == "*":
		return resource
	case strings.Contains(resource, "Arn}"):
	case service == "s3":
		resource = "arn:${AWS::Partition}:s3:::" + resource
	default:
		resource = "arn:${AWS::Partition}:" + service + ":${AWS::Region}:${AWS::AccountId}:" + resource
	}
	if len(variables) == 0 {
		return object{"Fn::Sub": resource}
	}
	return object{"Fn::Sub": list{resource, variables}}
}
