Transform: AWS::Serverless-2016-10-31
Resources:
  Every:
    Type: AWS::Serverless::Function
    Properties:
      Runtime: python3.13
      Handler: index.handler
      CodeUri: s3://code/app.zip
      Policies:
        - KinesisStreamReadPolicy: {StreamName: orders}
        - KinesisCrudPolicy: {StreamName: orders}
        - FirehoseWritePolicy: {DeliveryStreamName: orders}
        - FirehoseCrudPolicy: {DeliveryStreamName: orders}
        - DynamoDBReadPolicy: {TableName: orders}
        - DynamoDBWritePolicy: {TableName: orders}
        - DynamoDBCrudPolicy: {TableName: orders}
        - DynamoDBReconfigurePolicy: {TableName: orders}
        - S3ReadPolicy: {BucketName: orders}
        - S3WritePolicy: {BucketName: orders}
        - S3CrudPolicy: {BucketName: orders}
        - S3FullAccessPolicy: {BucketName: orders}
        - AthenaQueryPolicy: {WorkGroupName: orders}
        - LambdaInvokePolicy: {FunctionName: orders}
        - FilterLogEventsPolicy: {LogGroupName: orders}
        - CloudFormationDescribeStacksPolicy: {}
        - CloudWatchPutMetricPolicy: {}
        - CloudWatchDescribeAlarmHistoryPolicy: {}
        - CloudWatchDashboardPolicy: {}
        - KMSDecryptPolicy: {KeyId: orders}
        - KMSEncryptPolicy: {KeyId: orders}
        - KMSEncryptPolicy_v2: {KeyId: orders}
        - SSMParameterReadPolicy: {ParameterName: orders}
        - SSMParameterWithSlashPrefixReadPolicy: {ParameterName: orders}
        - SQSSendMessagePolicy: {QueueName: orders}
        - SQSPollerPolicy: {QueueName: orders}
        - SNSPublishMessagePolicy: {TopicName: orders}
        - SNSCrudPolicy: {TopicName: orders}
        - AWSSecretsManagerGetSecretValuePolicy: {SecretArn: orders}
        - VPCAccessPolicy: {}
