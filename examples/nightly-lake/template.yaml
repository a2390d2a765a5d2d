Description: Each night, turn new JSON orders into Parquet, load their sums into the warehouse, and report failures

Resources:
  Raw:
    Type: AWS::S3::Bucket
    Properties: {BucketName: nightly-raw}
  Clean:
    Type: AWS::S3::Bucket
    Properties: {BucketName: nightly-clean}
  Alerts:
    Type: AWS::Kinesis::Stream
    Properties: {Name: alerts, ShardCount: 1}
  Customers:
    Type: AWS::DynamoDB::Table
    Properties:
      TableName: customers
      BillingMode: PAY_PER_REQUEST
      AttributeDefinitions: [{AttributeName: id, AttributeType: S}]
      KeySchema: [{AttributeName: id, KeyType: HASH}]

  # Only a node with strict auth checks these rights.
  Role:
    Type: AWS::IAM::Role
    Properties:
      AssumeRolePolicyDocument:
        Statement:
          - {Effect: Allow, Principal: {Service: glue.amazonaws.com}, Action: "sts:AssumeRole"}
      ManagedPolicyArns: ["arn:aws:iam::aws:policy/service-role/AWSGlueServiceRole"]
      Policies:
        - PolicyName: nightly
          PolicyDocument:
            Statement:
              - {Effect: Allow, Action: "s3:*", Resource: "arn:aws:s3:::nightly-*"}
              - {Effect: Allow, Action: ["athena:StartQueryExecution", "athena:GetQuery*"], Resource: "*"}
              - {Effect: Allow, Action: "ssm:GetParameter", Resource: "arn:aws:ssm:*:*:parameter/nightly/*"}
              - {Effect: Allow, Action: "kinesis:PutRecord", Resource: !GetAtt Alerts.Arn}

  OrdersCrawler:
    Type: AWS::Glue::Crawler
    Properties:
      Name: orders
      Role: !GetAtt Role.Arn
      DatabaseName: shop
      Targets:
        S3Targets: [{Path: !Sub "s3://${Raw}/orders/"}]
  ItemsCrawler:
    Type: AWS::Glue::Crawler
    Properties:
      Name: items
      Role: !GetAtt Role.Arn
      DatabaseName: shop
      Targets:
        S3Targets: [{Path: !Sub "s3://${Clean}/items/"}]

  Flatten:
    Type: AWS::Glue::Job
    Properties:
      Name: flatten
      Role: !GetAtt Role.Arn
      Command: {Name: glueetl, ScriptLocation: "s3://nightly-scripts/flatten.py"}
      DefaultArguments:
        --job-bookmark-option: job-bookmark-enable
        --output: !Sub "s3://${Clean}/items/"
  Load:
    Type: AWS::Glue::Job
    Properties:
      Name: load
      Role: !GetAtt Role.Arn
      Command: {Name: pythonshell, ScriptLocation: "s3://nightly-scripts/load.py"}
      MaxRetries: 2
  Report:
    Type: AWS::Glue::Job
    Properties:
      Name: report
      Role: !GetAtt Role.Arn
      Command: {Name: pythonshell, ScriptLocation: "s3://nightly-scripts/report.py"}

  Nightly:
    Type: AWS::Glue::Workflow
    Properties: {Name: nightly, MaxConcurrentRuns: 1}
  AtTwo:
    Type: AWS::Glue::Trigger
    Properties:
      Name: at-two
      WorkflowName: !Ref Nightly
      StartOnCreation: true
      Type: SCHEDULED
      Schedule: cron(0 2 * * ? *)
      Actions: [{CrawlerName: !Ref OrdersCrawler}]
  AfterOrders:
    Type: AWS::Glue::Trigger
    Properties:
      Name: after-orders
      WorkflowName: !Ref Nightly
      StartOnCreation: true
      Type: CONDITIONAL
      Predicate:
        Conditions:
          - {LogicalOperator: EQUALS, CrawlerName: !Ref OrdersCrawler, CrawlState: SUCCEEDED}
      Actions: [{JobName: !Ref Flatten}]
  AfterFlatten:
    Type: AWS::Glue::Trigger
    Properties:
      Name: after-flatten
      WorkflowName: !Ref Nightly
      StartOnCreation: true
      Type: CONDITIONAL
      Predicate:
        Conditions:
          - {LogicalOperator: EQUALS, JobName: !Ref Flatten, State: SUCCEEDED}
      Actions: [{CrawlerName: !Ref ItemsCrawler}]
  AfterItems:
    Type: AWS::Glue::Trigger
    Properties:
      Name: after-items
      WorkflowName: !Ref Nightly
      StartOnCreation: true
      Type: CONDITIONAL
      Predicate:
        Conditions:
          - {LogicalOperator: EQUALS, CrawlerName: !Ref ItemsCrawler, CrawlState: SUCCEEDED}
      Actions: [{JobName: !Ref Load}]
  OnFailure:
    Type: AWS::Glue::Trigger
    Properties:
      Name: on-failure
      WorkflowName: !Ref Nightly
      StartOnCreation: true
      Type: CONDITIONAL
      Predicate:
        Logical: ANY
        Conditions:
          - {LogicalOperator: EQUALS, CrawlerName: !Ref OrdersCrawler, CrawlState: FAILED}
          - {LogicalOperator: EQUALS, JobName: !Ref Flatten, State: FAILED}
          - {LogicalOperator: EQUALS, JobName: !Ref Flatten, State: TIMEOUT}
          - {LogicalOperator: EQUALS, CrawlerName: !Ref ItemsCrawler, CrawlState: FAILED}
          - {LogicalOperator: EQUALS, JobName: !Ref Load, State: FAILED}
          - {LogicalOperator: EQUALS, JobName: !Ref Load, State: TIMEOUT}
      Actions: [{JobName: !Ref Report}]
