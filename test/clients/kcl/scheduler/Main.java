import java.net.URI;
import java.util.List;
import software.amazon.awssdk.auth.credentials.EnvironmentVariableCredentialsProvider;
import software.amazon.awssdk.awscore.client.builder.AwsClientBuilder;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.cloudwatch.CloudWatchAsyncClient;
import software.amazon.awssdk.services.dynamodb.DynamoDbAsyncClient;
import software.amazon.awssdk.services.kinesis.KinesisAsyncClient;
import software.amazon.kinesis.common.ConfigsBuilder;
import software.amazon.kinesis.common.InitialPositionInStream;
import software.amazon.kinesis.common.InitialPositionInStreamExtended;
import software.amazon.kinesis.common.KinesisClientUtil;
import software.amazon.kinesis.common.StreamConfig;
import software.amazon.kinesis.common.StreamIdentifier;
import software.amazon.kinesis.coordinator.Scheduler;
import software.amazon.kinesis.processor.FormerStreamsLeasesDeletionStrategy;
import software.amazon.kinesis.processor.MultiStreamTracker;
import software.amazon.kinesis.processor.SingleStreamTracker;
import software.amazon.kinesis.retrieval.fanout.FanOutConfig;
import software.amazon.kinesis.retrieval.polling.PollingConfig;

/**
 * A worker of KCL 2 or 3. Arguments: endpoint, application, worker, POLLING or FANOUT. It prints the events that
 * ../workers.py describes, and shuts down gracefully when its standard input ends.
 */
public final class Main {
  public static void main(String[] args) throws Exception {
    var scheduler = scheduler(URI.create(args[0]), args[1], args[2], args[3].equals("FANOUT"));
    new Thread(scheduler).start();
    System.in.readAllBytes();
    scheduler.startGracefulShutdown().get();
    System.exit(0);
  }

  private static Scheduler scheduler(URI endpoint, String application, String worker, boolean fanOut) {
    var kinesis = KinesisClientUtil.createKinesisAsyncClient(at(endpoint, KinesisAsyncClient.builder()));
    var dynamo = at(endpoint, DynamoDbAsyncClient.builder()).overrideConfiguration(o -> o.addExecutionInterceptor(new LeaseWrites())).build();
    var cloudWatch = at(endpoint, CloudWatchAsyncClient.builder()).build();
    var from = InitialPositionInStreamExtended.newInitialPosition(InitialPositionInStream.TRIM_HORIZON);
    boolean multiStream = Boolean.getBoolean("multiStream");
    var tracker = multiStream ? multiStreamTracker(application, from) : new SingleStreamTracker(application, from);
    var configs = new ConfigsBuilder(tracker, application, kinesis, dynamo, cloudWatch, worker, Processor::new);

    var leases = configs.leaseManagementConfig().failoverTimeMillis(5000).shardSyncIntervalMillis(1000)
        .cleanupLeasesUponShardCompletion(false);
    Version.configure(leases);
    var retrieval = configs.retrievalConfig().retrievalSpecificConfig(fanOut
        ? new FanOutConfig(kinesis).streamName(application).applicationName(application)
        : multiStream ? new PollingConfig(kinesis) : new PollingConfig(application, kinesis));
    return new Scheduler(configs.checkpointConfig(), configs.coordinatorConfig().parentShardPollIntervalMillis(500), leases,
        configs.lifecycleConfig(), configs.metricsConfig().metricsBufferTimeMillis(2000),
        configs.processorConfig().callProcessRecordsEvenForEmptyRecordList(true), retrieval);
  }

  private static MultiStreamTracker multiStreamTracker(String stream, InitialPositionInStreamExtended from) {
    return new MultiStreamTracker() {
      @Override
      public List<StreamConfig> streamConfigList() {
        return List.of(new StreamConfig(StreamIdentifier.multiStreamInstance("000000000000:" + stream + ":1"), from));
      }

      @Override
      public FormerStreamsLeasesDeletionStrategy formerStreamsLeasesDeletionStrategy() {
        return new FormerStreamsLeasesDeletionStrategy.NoLeaseDeletionStrategy();
      }
    };
  }

  private static <B extends AwsClientBuilder<B, C>, C> B at(URI endpoint, B builder) {
    Region region = Region.of(System.getenv().getOrDefault("AWS_REGION", "us-east-1"));
    return builder.endpointOverride(endpoint).region(region).credentialsProvider(EnvironmentVariableCredentialsProvider.create());
  }
}
