# Cases of TestLifecycle. $NAME is unique to one scenario, $ID is the Ref of a fixture, and $ARN:SERVICE: begins an ARN.
#
#   base    the properties after an update
#   extra   overlays them at creation; the update must remove it, and its rollback must bring it back
#   show    calls that reveal the resource, independently of the type's own read
#   marker  appears in their output only while the resource exists (default: $NAME)
#   adds    appear only with extra
#   unnamed the same properties can be created twice
anchors:
  - &tags [{Key: team, Value: blue}]
  - &trust {Statement: [{Effect: Allow, Action: "sts:AssumeRole", Principal: {Service: [lambda.amazonaws.com, logs.amazonaws.com]}}]}
  - &reading {Version: "2012-10-17", Statement: [{Sid: Ours, Effect: Allow, Action: "kinesis:GetRecords", Resource: "*"}]}
  - &writing {Version: "2012-10-17", Statement: [{Sid: Ours, Effect: Allow, Action: "kinesis:PutRecord", Resource: "*"}]}
  - &role arn:aws:iam::000000000000:role/any
  - &stream $ARN:kinesis:stream/shared
  - &function $ARN:lambda:function:shared
  - &code {Role: *role, Runtime: python3.12, Handler: index.handler, Code: {ZipFile: "def handler(e, c): pass"}}
  - &schema {RecordFormat: {RecordFormatType: JSON, MappingParameters: {JSONMappingParameters: {RecordRowPath: $}}}, RecordColumns: [{Name: a, SqlType: INTEGER, Mapping: $.a}]}
  - &input1 {NamePrefix: IN, InputSchema: *schema, KinesisStreamsInput: {ResourceARN: *stream, RoleARN: *role}}
  - &input2 {NamePrefix: IN, InputSchema: *schema, KinesisStreamsInput: {ResourceARN: *stream}}
  - &bucket {BucketARN: "arn:aws:s3:::shared", RoleARN: *role}
  - &storage {BucketARN: "arn:aws:s3:::shared", ExpectedBucketOwner: "000000000000", CompressionType: NONE}

fixtures:
  - {type: "AWS::Kinesis::Stream", base: {Name: shared, StreamModeDetails: {StreamMode: ON_DEMAND}}}
  - {type: "AWS::S3::Bucket", base: {BucketName: shared}}
  - {type: "AWS::IAM::Role", base: {RoleName: shared, AssumeRolePolicyDocument: *trust, ManagedPolicyArns: ["arn:aws:iam::aws:policy/AdministratorAccess"]}}
  - {type: "AWS::IAM::Role", base: {RoleName: second, AssumeRolePolicyDocument: *trust}}
  - {type: "AWS::Lambda::Function", base: {FunctionName: shared, <<: *code}}
  - {type: "AWS::Logs::LogGroup", base: {LogGroupName: shared}}
  - {type: "AWS::Glue::Database", base: {DatabaseName: shared, DatabaseInput: {}}}
  - {type: "AWS::Glue::Table", base: {DatabaseName: shared, TableInput: {Name: shared, PartitionKeys: [{Name: day, Type: string}]}}}
  - {type: "AWS::Glue::Crawler", base: {Name: shared, Role: *role, DatabaseName: shared, Targets: {S3Targets: [{Path: "s3://shared/t/"}]}}}
  - {type: "AWS::Glue::Registry", base: {Name: shared}}
  - {type: "AWS::KinesisAnalytics::Application", base: {ApplicationName: shared, Inputs: [*input1]}}
  - {type: "AWS::KMS::Key", id: KEY1}
  - {type: "AWS::KMS::Key", id: KEY2}
  - {type: "AWS::SQS::Queue", id: QUEUE}
  - {type: "AWS::SNS::Topic", id: TOPIC}

cases:
  - type: AWS::Kinesis::Stream
    base: {Name: $NAME}
    extra: {ShardCount: "3", RetentionPeriodHours: 48, MaxRecordSizeInKiB: 2048, DesiredShardLevelMetrics: [IncomingBytes], StreamEncryption: {EncryptionType: KMS, KeyId: alias/aws/kinesis}, Tags: *tags}
    show: {DescribeStreamSummary: {StreamName: $NAME}, ListTagsForStream: {StreamName: $NAME}}
    adds: ['Count":3', 'Hours":48', 'KiB":2048', IncomingBytes, KMS, blue]
  - type: AWS::Kinesis::Stream
    base: {Name: $NAME, ShardCount: 4}
    extra: {ShardCount: null, StreamModeDetails: {StreamMode: ON_DEMAND}, RecordDistributionStrategy: AUTO}
    show: {DescribeStreamSummary: {StreamName: $NAME}}
    adds: [ON_DEMAND, AUTO]
  - type: AWS::Kinesis::StreamConsumer
    base: {ConsumerName: $NAME, StreamARN: *stream}
    extra: {Tags: *tags}
    show: {ListStreamConsumers: {StreamARN: *stream}}
  - type: AWS::Kinesis::ResourcePolicy
    base: {ResourceArn: *stream, ResourcePolicy: {Statement: [&grant {Sid: $NAME, Effect: Allow, Principal: {AWS: "111111111111"}, Action: "kinesis:GetRecords", Resource: *stream}]}}
    extra: {ResourcePolicy: {Statement: [{<<: *grant, Action: "kinesis:PutRecord"}]}}
    show: {GetResourcePolicy: {ResourceARN: *stream}}
    adds: [PutRecord]
  - type: AWS::Kinesis::Queue
    base: {QueueName: $NAME, StreamConfigurationList: [{StreamARN: *stream}]}
    extra: {QueueAttributes: {VisibilityTimeoutSeconds: 77, DeadLetterConfiguration: {TargetType: NONE}}, Tags: *tags}
    show: {DescribeQueue: {QueueARN: "$ARN:kinesis:queue/$NAME"}, ListTagsForResource: {ResourceARN: "$ARN:kinesis:queue/$NAME"}}
    adds: [":77", NONE, blue]
  - type: AWS::Kinesis::Channel
    base: {ChannelName: $NAME, ServiceExecutionRoleARN: *role, StreamConfigurationList: [{StreamARN: *stream, RecordConfiguration: {RecordFormatType: JSON}}], S3DestinationConfiguration: {StorageConfiguration: *storage}}
    extra: {S3DestinationConfiguration: {StorageConfiguration: *storage, DataFreshnessInSeconds: 777}, LoggingConfiguration: {CloudWatchLogs: {Enabled: true}}}
    show: {DescribeChannel: {ChannelARN: "$ARN:kinesis:channel/$NAME"}}
    marker: ChannelId
    adds: [":777", "true"]
  - type: AWS::KinesisFirehose::DeliveryStream
    base: {DeliveryStreamName: $NAME, ExtendedS3DestinationConfiguration: *bucket}
    extra:
      ExtendedS3DestinationConfiguration:
        {<<: *bucket, Prefix: raw/, FileExtension: .txt, CustomTimeZone: Europe/Paris, CompressionFormat: GZIP, BufferingHints: {IntervalInSeconds: "77"},
        CloudWatchLoggingOptions: {Enabled: "true", LogGroupName: shared, LogStreamName: errors}, ProcessingConfiguration: {Enabled: true, Processors: [{Type: AppendDelimiterToRecord}]}}
      DeliveryStreamEncryptionConfigurationInput: {KeyType: AWS_OWNED_CMK}
      Tags: *tags
    show: &delivery {DescribeDeliveryStream: {DeliveryStreamName: $NAME}, ListTagsForDeliveryStream: {DeliveryStreamName: $NAME}}
    adds: [raw/, .txt, Paris, GZIP, ":77", errors, AppendDelimiter, ENABLED, blue]
  - type: AWS::KinesisFirehose::DeliveryStream
    base:
      DeliveryStreamName: $NAME
      RedshiftDestinationConfiguration: &redshift {RoleARN: *role, ClusterJDBCURL: "jdbc:redshift://127.0.0.1:5439/dev", Username: u, Password: password, CopyCommand: {DataTableName: t}, S3Configuration: *bucket}
    extra: {RedshiftDestinationConfiguration: {<<: *redshift, RetryOptions: {DurationInSeconds: 77}, S3Configuration: {<<: *bucket, Prefix: raw/, BufferingHints: {SizeInMBs: 99}}}}
    show: *delivery
    marker: $WAREHOUSE/dev?sslmode=prefer
    adds: [":77", raw/, ":99"]
  - type: AWS::S3::Bucket
    base: {BucketName: $NAME}
    extra:
      AccessControl: Private
      VersioningConfiguration: {Status: Enabled}
      AccelerateConfiguration: {AccelerationStatus: Enabled}
      OwnershipControls: {Rules: [{ObjectOwnership: ObjectWriter}]}
      PublicAccessBlockConfiguration: {BlockPublicAcls: "false"}
      BucketEncryption: {ServerSideEncryptionConfiguration: [{ServerSideEncryptionByDefault: {SSEAlgorithm: "aws:kms"}}]}
      CorsConfiguration: {CorsRules: [{AllowedMethods: [GET], AllowedOrigins: ["*"], MaxAge: 5}]}
      LoggingConfiguration: {DestinationBucketName: shared}
      LifecycleConfiguration:
        Rules:
          - {Id: a, Status: Enabled, Prefix: tmp/, TagFilters: [{Key: k, Value: v}], ExpirationInDays: 77, Transitions: [{StorageClass: GLACIER, TransitionInDays: 30}]}
          - {Status: Enabled, NoncurrentVersionExpirationInDays: 3, AbortIncompleteMultipartUpload: {DaysAfterInitiation: 1}}
      Tags: *tags
    show:
      {GetBucketTagging: &b {Bucket: $NAME}, GetBucketVersioning: *b, GetBucketOwnershipControls: *b, GetPublicAccessBlock: *b, GetBucketEncryption: *b,
      GetBucketCors: *b, GetBucketLogging: *b, GetBucketLifecycleConfiguration: *b, GetBucketAccelerateConfiguration: *b}
    marker: TagSet
    adds: [Enabled, ObjectWriter, 'BlockPublicAcls":"false', "aws:kms", MaxAgeSeconds, shared, tmp/, '"Days":"77"', GLACIER, NoncurrentDays, blue]
  - type: AWS::S3::BucketPolicy
    base: {Bucket: shared, PolicyDocument: {Statement: [&object {<<: *grant, Principal: {AWS: "000000000000"}, Action: "s3:GetObject", Resource: "arn:aws:s3:::shared/*"}]}}
    extra: {PolicyDocument: {Statement: [{<<: *object, Action: "s3:PutObject"}]}}
    show: {GetBucketPolicy: {Bucket: shared}}
    adds: [PutObject]
  - type: AWS::Lambda::Function
    base: {FunctionName: $NAME, <<: *code}
    extra:
      {Code: {ZipFile: "def handler(e, c): return 1"}, Description: words, Timeout: "77", MemorySize: 999, Environment: {Variables: {COUNT: 5}}, Architectures: [arm64], TracingConfig: {Mode: Active},
      LoggingConfig: {LogFormat: JSON, LogGroup: shared, ApplicationLogLevel: WARN}, VpcConfig: {SubnetIds: [subnet-1], SecurityGroupIds: [sg-1]}, ReservedConcurrentExecutions: 2, Tags: *tags}
    show: {GetFunction: {FunctionName: $NAME}}
    marker: FunctionArn
    adds: [words, '":77,', '":999,', '"COUNT":"5"', arm64, 'Mode":"Active', '"JSON"', '"WARN"', shared, subnet-1, ReservedConcurrent, '"blue"']
  - type: AWS::Lambda::Version
    base: {FunctionName: shared, Description: $NAME}
    show: {ListVersionsByFunction: {FunctionName: shared}}
  - type: AWS::Lambda::LayerVersion
    base: {LayerName: shared, Description: $NAME, Content: {S3Bucket: shared, S3Key: layer.zip}, CompatibleRuntimes: [python3.12]}
    show: {ListLayerVersions: {LayerName: shared}}
    unnamed: true
  - type: AWS::Lambda::Alias
    base: {FunctionName: *function, Name: $NAME, FunctionVersion: $LATEST}
    extra: {Description: words}
    show: {ListAliases: {FunctionName: shared}}
    adds: [words]
  - type: AWS::Lambda::Permission
    base: {FunctionName: *function, Action: "lambda:InvokeFunction", Principal: logs.amazonaws.com, SourceArn: "$ARN:logs:log-group:$NAME"}
    show: {GetPolicy: {FunctionName: shared}}
    unnamed: true
  - type: AWS::Lambda::EventInvokeConfig
    base: {FunctionName: shared, Qualifier: $LATEST, MaximumRetryAttempts: 1}
    extra: {MaximumEventAgeInSeconds: 77}
    show: {GetFunctionEventInvokeConfig: {FunctionName: shared}}
    marker: MaximumRetryAttempts
    adds: [":77"]
  - type: AWS::Lambda::EventSourceMapping
    base: {FunctionName: shared, EventSourceArn: *stream, StartingPosition: LATEST}
    extra:
      {BatchSize: "77", Enabled: false, TumblingWindowInSeconds: 99, FilterCriteria: {Filters: [{Pattern: '{"data": {"a": [1]}}'}]},
      FunctionResponseTypes: [ReportBatchItemFailures], DestinationConfig: {OnFailure: {Destination: "arn:aws:s3:::shared"}}, Tags: *tags}
    show: {ListEventSourceMappings: {}}
    marker: UUID
    adds: ['":77', '":99', Disabled, Pattern, ReportBatch, "aws:s3"]
  - type: AWS::DynamoDB::Table
    base: {TableName: $NAME, BillingMode: PAY_PER_REQUEST, AttributeDefinitions: [&id {AttributeName: id, AttributeType: S}], KeySchema: [{AttributeName: id, KeyType: HASH}]}
    extra:
      BillingMode: null
      ProvisionedThroughput: &capacity {ReadCapacityUnits: "77", WriteCapacityUnits: 1}
      AttributeDefinitions: [*id, {AttributeName: day, AttributeType: S}]
      GlobalSecondaryIndexes: [{IndexName: byDay, KeySchema: [{AttributeName: day, KeyType: HASH}], Projection: {ProjectionType: ALL}, ProvisionedThroughput: *capacity}]
      SSESpecification: {SSEEnabled: true}
      TimeToLiveSpecification: {AttributeName: expires, Enabled: true}
      PointInTimeRecoverySpecification: {PointInTimeRecoveryEnabled: true}
      KinesisStreamSpecification: {StreamArn: *stream}
      Tags: *tags
    show: {DescribeTable: &t {TableName: $NAME}, DescribeTimeToLive: *t, DescribeKinesisStreamingDestination: *t, DescribeContinuousBackups: *t, ListTagsOfResource: {ResourceArn: "$ARN:dynamodb:table/$NAME"}}
    marker: TableArn
    adds: ['":77', byDay, 'LiveStatus":"ENABLED', 'RecoveryStatus":"ENABLED', 'DestinationStatus":"ACTIVE', blue]
  - type: AWS::IAM::Role
    base: {RoleName: $NAME, AssumeRolePolicyDocument: *trust}
    extra:
      AssumeRolePolicyDocument: '{"Statement": [{"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"Service": "firehose.amazonaws.com"}}]}'
      Description: words
      MaxSessionDuration: 7777
      Policies: [{PolicyName: inline, PolicyDocument: *reading}]
      ManagedPolicyArns: ["arn:aws:iam::aws:policy/ReadOnlyAccess"]
      Tags: *tags
    show: {GetRole: &r {RoleName: $NAME}, ListRolePolicies: *r, ListAttachedRolePolicies: *r}
    adds: [firehose, words, '"7777"', inline, ReadOnlyAccess, blue]
  - type: AWS::IAM::RolePolicy
    base: {RoleName: shared, PolicyName: $NAME, PolicyDocument: *reading}
    extra: {PolicyDocument: *writing}
    show: {GetRolePolicy: {RoleName: shared, PolicyName: $NAME}}
    adds: [PutRecord]
  - type: AWS::IAM::Policy
    base: {Roles: [shared], PolicyName: $NAME, PolicyDocument: *reading}
    extra: {Roles: [shared, second], PolicyDocument: *writing}
    show: {GetRolePolicy: {RoleName: shared, PolicyName: $NAME}, ListRolePolicies: {RoleName: second}}
    marker: Ours
    adds: [PutRecord, member]
  - type: AWS::IAM::ManagedPolicy
    base: {ManagedPolicyName: $NAME, Path: /app/, PolicyDocument: *reading}
    extra: {Roles: [second], PolicyDocument: *writing}
    show: {GetPolicy: {PolicyArn: "arn:aws:iam::000000000000:policy/app/$NAME"}, ListAttachedRolePolicies: {RoleName: second}}
    marker: PolicyId
    adds: [PolicyArn]
  - type: AWS::IAM::OIDCProvider
    base: {Url: "https://$NAME.invalid", ClientIdList: [first]}
    extra: {ClientIdList: [first, second], ThumbprintList: [aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa], Tags: *tags}
    show: {GetOpenIDConnectProvider: {OpenIDConnectProviderArn: "arn:aws:iam::000000000000:oidc-provider/$NAME.invalid"}}
    adds: [second, aaaaaaaa, blue]
  - type: AWS::KinesisVideo::Stream
    base: {Name: $NAME, DeviceName: porch, MediaType: video/h264}
    extra: {DataRetentionInHours: "48", DeviceName: garage, MediaType: video/h265, Tags: *tags}
    show: {ListStreams: {}, ListTagsForStream: {StreamName: $NAME}}
    adds: ['"DataRetentionInHours":48', garage, video/h265, blue]
  - type: AWS::Logs::LogGroup
    base: {LogGroupName: $NAME}
    extra: {RetentionInDays: "7", KmsKeyId: "$ARN:kms:key/$KEY1", Tags: *tags}
    show: {DescribeLogGroups: {}, ListTagsForResource: {resourceArn: "$ARN:logs:log-group:$NAME"}}
    adds: [retentionInDays, kmsKeyId, blue]
  - type: AWS::Logs::LogStream
    base: {LogGroupName: shared, LogStreamName: $NAME}
    show: {DescribeLogStreams: {logGroupName: shared}}
  - type: AWS::Logs::SubscriptionFilter
    base: {LogGroupName: shared, FilterName: $NAME, FilterPattern: "", DestinationArn: *stream, RoleArn: "arn:aws:iam::000000000000:role/shared"}
    extra: {FilterPattern: ERROR, Distribution: Random}
    show: {DescribeSubscriptionFilters: {logGroupName: shared}}
    adds: [ERROR, Random]
  - type: Custom::LogRetention
    base: {ServiceToken: *function, LogGroupName: $NAME, RemovalPolicy: destroy}
    extra: {RetentionInDays: 7}
    show: {DescribeLogGroups: {}}
    adds: [retentionInDays]
    unnamed: true
  - type: AWS::SSM::Parameter
    base: {Name: /app/$NAME, Type: String, Value: 1}
    extra: {Value: second, Description: words, AllowedPattern: "[a-z]+", Tags: {team: blue}}
    show: {DescribeParameters: {}, GetParameter: {Name: /app/$NAME}, ListTagsForResource: {ResourceType: Parameter, ResourceId: /app/$NAME}}
    adds: [second, words, a-z, blue]
  - type: AWS::KMS::Key
    base: {Description: $NAME}
    extra: {Description: $NAME words, EnableKeyRotation: true, KeyPolicy: {Statement: [{<<: *grant, Principal: {AWS: "000000000000"}, Action: "kms:*", Resource: "*"}]}, Tags: *tags}
    show: {ListKeys: {}} # the test adds each enabled key's description
    adds: [words, 'RotationEnabled":true', blue]
    unnamed: true
  - type: AWS::KMS::Alias
    base: {AliasName: alias/$NAME, TargetKeyId: $KEY1}
    extra: {TargetKeyId: "$ARN:kms:key/$KEY2"}
    show: {ListAliases: {}}
    adds: [$KEY2]
  - type: AWS::CloudWatch::Alarm
    base: {AlarmName: $NAME, Namespace: App, MetricName: m, Statistic: Sum, Period: "60", EvaluationPeriods: 1, Threshold: "0.5", ComparisonOperator: GreaterThanThreshold}
    extra: {AlarmDescription: words, Dimensions: [{Name: shard, Value: 1}], Tags: *tags}
    show: {DescribeAlarms: {}, ListTagsForResource: {ResourceARN: "$ARN:cloudwatch:alarm:$NAME"}}
    adds: [words, shard, blue]
  - type: AWS::Glue::Database
    base: {CatalogId: "000000000000", DatabaseInput: {Name: $NAME}}
    extra: {DatabaseInput: {Name: $NAME, Description: words}}
    show: {GetDatabases: {}}
    adds: [words]
  - type: AWS::Glue::Table
    base: {CatalogId: "000000000000", DatabaseName: shared, TableInput: {Name: $NAME}}
    extra: {TableInput: {Name: $NAME, Parameters: {projection.enabled: true}, StorageDescriptor: {Location: "s3://shared/t", Columns: [{Name: Rate, Type: INT}], SerdeInfo: {Parameters: {a.b: 1}}}}}
    show: {GetTables: {DatabaseName: shared}}
    adds: ['"projection.enabled":"true"', "s3:"]
  - type: AWS::Glue::Partition
    base: {DatabaseName: shared, TableName: shared, PartitionInput: {Values: [$NAME]}}
    extra: {PartitionInput: {Values: [$NAME], StorageDescriptor: {Location: "s3://shared/p"}}}
    show: {GetPartitions: {DatabaseName: shared, TableName: shared}}
    adds: ["s3:"]
  - type: AWS::Glue::Crawler
    base: {Name: $NAME, Role: *role, DatabaseName: shared, Targets: {S3Targets: [{Path: "s3://shared/t/"}]}}
    extra: {Description: words, TablePrefix: raw_, Schedule: {ScheduleExpression: "cron(0 3 1 1 ? *)"}, SchemaChangePolicy: {DeleteBehavior: LOG}, Configuration: {Version: 1}, Tags: {team: blue}}
    show: {GetCrawlers: {}, GetTags: {ResourceArn: "$ARN:glue:crawler/$NAME"}}
    adds: [words, raw_, cron, LOG, '\"Version', blue]
  - type: AWS::Glue::Job
    base: {Name: $NAME, Role: *role, Command: {Name: pythonshell, ScriptLocation: "s3://shared/job.py", PythonVersion: 3.9}}
    extra: {Description: words, MaxRetries: "2", MaxCapacity: 1, DefaultArguments: {--day: 17}, ExecutionProperty: {MaxConcurrentRuns: 3}, Tags: {team: blue}}
    show: {GetJobs: {}, GetTags: {ResourceArn: "$ARN:glue:job/$NAME"}}
    adds: [words, 'Retries":2', 'MaxCapacity":1', '--day":"17"', 'Runs":3', blue]
  - type: AWS::Glue::Workflow
    base: {Name: $NAME}
    extra: {Description: words, DefaultRunProperties: {day: monday}, MaxConcurrentRuns: 3, Tags: {team: blue}}
    show: {GetWorkflow: {Name: $NAME}, GetTags: {ResourceArn: "$ARN:glue:workflow/$NAME"}}
    adds: [words, monday, 'Runs":3', blue]
  - type: AWS::Glue::Trigger
    base: {Name: $NAME, Type: SCHEDULED, Schedule: "cron(0 3 1 1 ? 2100)", Actions: [{CrawlerName: shared}]}
    extra: {Description: words, Schedule: "cron(0 4 1 1 ? 2100)", StartOnCreation: true, Tags: {team: blue}}
    show: {GetTriggers: {}, GetTags: {ResourceArn: "$ARN:glue:trigger/$NAME"}}
    adds: [words, cron(0 4, '"ACTIVATED', blue]
  - type: AWS::DataPipeline::Pipeline
    unnamed: true
    base:
      Name: $NAME
      Activate: false
      PipelineObjects:
        - {Id: Default, Name: Default, Fields: [{Key: scheduleType, StringValue: cron}, {Key: schedule, RefValue: Daily}]}
        - {Id: Daily, Name: Daily, Fields: [{Key: type, StringValue: Schedule}, {Key: period, StringValue: 1 day}, {Key: startDateTime, StringValue: "2100-01-01T00:00:00"}]}
        - {Id: Machine, Name: Machine, Fields: [{Key: type, StringValue: Ec2Resource}]}
        - {Id: Greet, Name: Greet, Fields: [{Key: type, StringValue: ShellCommandActivity}, {Key: command, StringValue: echo}, {Key: runsOn, RefValue: Machine}]}
    extra: {Activate: true, PipelineTags: *tags, ParameterObjects: [{Id: myDay, Attributes: [{Key: type, StringValue: String}]}], ParameterValues: [{Id: myDay, StringValue: monday}]}
    show: {ListPipelines: {}}
    adds: [SCHEDULED, monday, blue]
  - type: AWS::Glue::Registry
    base: {Name: $NAME}
    extra: {Description: words, Tags: *tags}
    show: {ListRegistries: {}}
    adds: [words]
  - type: AWS::Glue::Schema
    base: {Name: $NAME, Registry: {Arn: "$ARN:glue:registry/shared"}, DataFormat: JSON, Compatibility: NONE, SchemaDefinition: "{}"}
    extra: {Description: words, Compatibility: FULL, CheckpointVersion: {IsLatest: true}}
    show: {GetSchema: {SchemaId: {RegistryName: shared, SchemaName: $NAME}}}
    adds: [words, FULL]
  - type: AWS::Athena::WorkGroup
    base: {Name: $NAME}
    extra: {Description: words, State: DISABLED, WorkGroupConfiguration: {BytesScannedCutoffPerQuery: "77777777", ResultConfiguration: {OutputLocation: "s3://shared/results/"}}, Tags: *tags}
    show: {GetWorkGroup: {WorkGroup: $NAME}, ListTagsForResource: {ResourceARN: "$ARN:athena:workgroup/$NAME"}}
    adds: [words, DISABLED, "77777777", "s3:", blue]
  - type: AWS::Athena::NamedQuery
    base: {Database: shared, QueryString: SELECT 1}
    show: {ListNamedQueries: {}}
    marker: "-"
    unnamed: true
  - type: AWS::Athena::PreparedStatement
    base: {WorkGroup: primary, StatementName: $NAME, QueryStatement: SELECT 1}
    extra: {Description: words}
    show: {GetPreparedStatement: {WorkGroup: primary, StatementName: $NAME}}
    adds: [words]
  - type: AWS::KinesisAnalytics::Application
    base: {ApplicationName: $NAME, Inputs: [*input1]}
    extra: {ApplicationCode: "-- words", Inputs: [{<<: *input1, InputParallelism: {Count: 2}, InputProcessingConfiguration: {InputLambdaProcessor: {ResourceARN: *function, RoleARN: *role}}}]}
    show: {DescribeApplication: {ApplicationName: $NAME}}
    adds: [words, IN_002, lambda]
  - type: AWS::KinesisAnalyticsV2::Application
    base: {ApplicationName: $NAME, RuntimeEnvironment: SQL-1_0, ServiceExecutionRole: *role, ApplicationConfiguration: {SqlApplicationConfiguration: {Inputs: [*input2]}}}
    extra:
      ApplicationConfiguration:
        SqlApplicationConfiguration: {Inputs: [{<<: *input2, InputProcessingConfiguration: {InputLambdaProcessor: {ResourceARN: *function}}}]}
        ApplicationCodeConfiguration: {CodeContentType: PLAINTEXT, CodeContent: {TextContent: "-- words"}}
      Tags: *tags
    show: {DescribeApplication: {ApplicationName: $NAME}}
    adds: [words, lambda]
  - type: AWS::KinesisAnalytics::ApplicationOutput
    base: {ApplicationName: shared, Output: {Name: $NAME, DestinationSchema: {RecordFormatType: JSON}, KinesisStreamsOutput: {ResourceARN: *stream, RoleARN: *role}}}
    extra: {Output: {Name: $NAME, DestinationSchema: {RecordFormatType: CSV}, LambdaOutput: {ResourceARN: *function, RoleARN: *role}}}
    show: &application {DescribeApplication: {ApplicationName: shared}}
    adds: [CSV, lambda]
  - type: AWS::KinesisAnalyticsV2::ApplicationOutput
    base: {ApplicationName: shared, Output: {Name: $NAME, DestinationSchema: {RecordFormatType: JSON}, KinesisStreamsOutput: {ResourceARN: *stream}}}
    extra: {Output: {Name: $NAME, DestinationSchema: {RecordFormatType: CSV}, LambdaOutput: {ResourceARN: *function}}}
    show: *application
    adds: [CSV, lambda]
  - type: AWS::KinesisAnalytics::ApplicationReferenceDataSource
    base: {ApplicationName: shared, ReferenceDataSource: &reference {TableName: $NAME, ReferenceSchema: *schema, S3ReferenceDataSource: &file {BucketARN: "arn:aws:s3:::shared", FileKey: first, ReferenceRoleARN: *role}}}
    extra: {ReferenceDataSource: {<<: *reference, S3ReferenceDataSource: {<<: *file, FileKey: second}}}
    show: *application
    adds: [second]
  - type: AWS::KinesisAnalyticsV2::ApplicationReferenceDataSource
    base: {ApplicationName: shared, ReferenceDataSource: {<<: *reference, S3ReferenceDataSource: {BucketARN: "arn:aws:s3:::shared", FileKey: first}}}
    extra: {ReferenceDataSource: {<<: *reference, S3ReferenceDataSource: {BucketARN: "arn:aws:s3:::shared", FileKey: second}}}
    show: *application
    adds: [second]
  - type: AWS::KinesisAnalyticsV2::ApplicationCloudWatchLoggingOption
    base: {ApplicationName: shared, CloudWatchLoggingOption: {LogStreamARN: "$ARN:logs:log-group:shared:log-stream:$NAME"}}
    extra: {CloudWatchLoggingOption: {LogStreamARN: "$ARN:logs:log-group:second:log-stream:$NAME"}}
    show: *application
    adds: [second]
  - type: AWS::SQS::Queue
    base: {QueueName: $NAME}
    extra: {VisibilityTimeout: "77", Tags: *tags}
    show: {GetQueueAttributes: {QueueUrl: /123456789012/$NAME, AttributeName.1: All}, ListQueueTags: {QueueUrl: /123456789012/$NAME}}
    adds: ['"77"', blue]
  - type: AWS::SQS::QueuePolicy
    base: {Queues: [$QUEUE], PolicyDocument: *reading}
    extra: {PolicyDocument: *writing}
    show: {GetQueueAttributes: {QueueUrl: $QUEUE, AttributeName.1: All}}
    marker: Ours
    adds: [PutRecord]
  - type: AWS::SNS::Topic
    base: {TopicName: $NAME}
    extra: {DisplayName: words, Subscription: [{Protocol: lambda, Endpoint: *function}], Tags: *tags}
    show: {GetTopicAttributes: &topic {TopicArn: &topicARN "arn:aws:sns:eu-west-1:123456789012:$NAME"}, ListSubscriptionsByTopic: *topic, ListTagsForResource: {ResourceArn: *topicARN}}
    marker: Attributes
    adds: [words, lambda, blue]
  - type: AWS::SNS::Subscription
    base: {TopicArn: $TOPIC, Protocol: lambda, Endpoint: "$ARN:lambda:function:$NAME"}
    extra: {FilterPolicy: {kind: [a]}}
    show: {ListSubscriptionsByTopic: {TopicArn: $TOPIC}}
  - type: AWS::SNS::TopicPolicy
    base: {Topics: [$TOPIC], PolicyDocument: *reading}
    extra: {PolicyDocument: *writing}
    show: {GetTopicAttributes: {TopicArn: $TOPIC}}
    marker: Ours
    adds: [PutRecord]
