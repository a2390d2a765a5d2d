Transform: AWS::Serverless-2016-10-31
Parameters:
  Stage: {Type: String, Default: blue-1}
  OwnRole: {Type: String, Default: ""}
Conditions:
  HasRole: {Fn::Not: [{Fn::Equals: [{Ref: OwnRole}, ""]}]}
  Blue: {Fn::Equals: [{Ref: Stage}, blue-1]}
Globals:
  Function:
    Runtime: python3.13
    Handler: index.handler
    CodeUri: s3://code/a%20b/app.zip?versionId=7
    Architectures: [arm64]
    Environment: {Variables: {LEVEL: info, TABLE: {Ref: Totals}}}
    Layers: [{Ref: Shared}]
    Tags: {team: data}
Resources:
  Orders: {Type: AWS::Kinesis::Stream}
  Archive: {Type: AWS::S3::Bucket}
  Alerts: {Type: AWS::SNS::Topic}
  Totals: {Type: AWS::Serverless::SimpleTable}
  Customers:
    Type: AWS::Serverless::SimpleTable
    Properties:
      PrimaryKey: {Name: number, Type: Number}
      ProvisionedThroughput: {ReadCapacityUnits: 1, WriteCapacityUnits: 2}
      Tags: {team: sales}
  Shared:
    Type: AWS::Serverless::LayerVersion
    Properties: {ContentUri: {Bucket: code, Key: layer.zip}, RetentionPolicy: delete}
  Reports:
    Type: AWS::Serverless::Application
    DependsOn: Access
    Properties: {Location: "https://s3.amazonaws.com/code/reports.yaml", Parameters: {Source: {Ref: Consumer.Alias}}}
  Consumer:
    Type: AWS::Serverless::Function
    Condition: Blue
    DependsOn: Archive
    Properties:
      Architectures: [x86_64]
      Environment: {Variables: {LEVEL: debug}}
      Layers: ["arn:aws:lambda:us-east-1:000000000000:layer:other:1"]
      AutoPublishAlias: {Ref: Stage}
      Tracing: Active
      PropagateTags: true
      VpcConfig: {SubnetIds: [subnet-1], SecurityGroupIds: [sg-1]}
      DeadLetterQueue: {Type: SNS, TargetArn: {Ref: Alerts}}
      EventInvokeConfig:
        MaximumRetryAttempts: 0
        DestinationConfig:
          OnSuccess: {Type: Lambda, Destination: {Fn::GetAtt: [Inline, Arn]}}
          OnFailure: {Type: SQS}
      Policies:
        - AmazonKinesisFullAccess
        - AWSLambdaKinesisExecutionRole
        - Statement: [{Effect: Deny, Action: "s3:*", Resource: "*"}]
        - Fn::If: [HasRole, {Ref: AWS::NoValue}, {DynamoDBCrudPolicy: {TableName: {Ref: Totals}}}]
      Events:
        Orders:
          Type: Kinesis
          Properties:
            Stream: {Fn::GetAtt: [Orders, Arn]}
            StartingPosition: LATEST
            TumblingWindowInSeconds: 10
            DestinationConfig: {OnFailure: {Type: S3, Destination: {Fn::GetAtt: [Archive, Arn]}}}
        Errors: {Type: CloudWatchLogs, Properties: {LogGroupName: /shop, FilterPattern: ERROR}}
  Inline:
    Type: AWS::Serverless::Function
    Description: Has inline code
    IgnoreGlobals: [Layers]
    Properties:
      InlineCode: "def handler(event, context): pass"
      Role: {Fn::If: [HasRole, {Ref: OwnRole}, {Ref: AWS::NoValue}]}
      Events:
        All: {Type: CloudWatchLogs, Properties: {LogGroupName: /shop, FilterPattern: ""}}
  Writer:
    Type: AWS::Serverless::Function
    Properties: {AutoPublishAlias: live, AutoPublishCodeSha256: 0123456789abcdef, Description: Writes, RolePath: /shop/}
    Connectors:
      Calls:
        Properties: {Destination: [{Id: Inline}, {Id: Alerts}], Permissions: [Write]}
  Access:
    Type: AWS::Serverless::Connector
    Properties:
      Source: {Id: Writer}
      Destination: [{Id: Totals}, {Id: Archive}, {Type: AWS::SQS::Queue, Arn: "arn:aws:sqs:us-east-1:000000000000:jobs"}]
      Permissions: [Read, Write]
Outputs:
  Version: {Value: {Fn::GetAtt: [Consumer, Version.Version]}}
  Names: {Value: {Fn::Sub: "${Consumer.Alias} ${Shared} ${!Shared} ${Consumer.Arn}"}}
  Failures: {Value: {Ref: Consumer.DestinationQueue}}
