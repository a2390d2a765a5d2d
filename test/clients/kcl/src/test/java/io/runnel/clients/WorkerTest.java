package io.runnel.clients;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.awscore.client.builder.AwsClientBuilder;
import software.amazon.awssdk.core.SdkBytes;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.cloudwatch.CloudWatchAsyncClient;
import software.amazon.awssdk.services.dynamodb.DynamoDbAsyncClient;
import software.amazon.awssdk.services.dynamodb.model.KeySchemaElement;
import software.amazon.awssdk.services.dynamodb.model.KeyType;
import software.amazon.awssdk.services.dynamodb.model.ProjectionType;
import software.amazon.awssdk.services.dynamodb.model.ProvisionedThroughput;
import software.amazon.awssdk.services.dynamodb.model.ScalarAttributeType;
import software.amazon.awssdk.services.kinesis.KinesisAsyncClient;
import software.amazon.awssdk.services.kinesis.model.PutRecordsRequestEntry;
import software.amazon.awssdk.services.kinesis.model.StreamStatus;
import software.amazon.kinesis.common.ConfigsBuilder;
import software.amazon.kinesis.common.InitialPositionInStream;
import software.amazon.kinesis.common.InitialPositionInStreamExtended;
import software.amazon.kinesis.common.KinesisClientUtil;
import software.amazon.kinesis.coordinator.Scheduler;
import software.amazon.kinesis.exceptions.InvalidStateException;
import software.amazon.kinesis.exceptions.ShutdownException;
import software.amazon.kinesis.lifecycle.events.InitializationInput;
import software.amazon.kinesis.lifecycle.events.LeaseLostInput;
import software.amazon.kinesis.lifecycle.events.ProcessRecordsInput;
import software.amazon.kinesis.lifecycle.events.ShardEndedInput;
import software.amazon.kinesis.lifecycle.events.ShutdownRequestedInput;
import software.amazon.kinesis.metrics.NullMetricsFactory;
import software.amazon.kinesis.processor.ShardRecordProcessor;
import software.amazon.kinesis.processor.SingleStreamTracker;
import software.amazon.kinesis.retrieval.KinesisClientRecord;
import software.amazon.kinesis.retrieval.fanout.FanOutConfig;
import software.amazon.kinesis.retrieval.polling.PollingConfig;

/** A worker of the Kinesis Client Library reads a stream through a split. */
class WorkerTest {
  private static final String FIRST = "shardId-000000000000";

  private final KinesisAsyncClient kinesis = KinesisClientUtil.createKinesisAsyncClient(
      at(KinesisAsyncClient.builder(), System.getenv("RUNNEL_ENDPOINTS").split(",")[0]));
  private final ConcurrentLinkedQueue<String> seen = new ConcurrentLinkedQueue<>();
  private final ConcurrentLinkedQueue<String> ended = new ConcurrentLinkedQueue<>();

  private static <B extends AwsClientBuilder<B, C>, C> B at(B builder, String endpoint) {
    return builder.endpointOverride(URI.create(endpoint)).region(Region.US_EAST_1)
        .credentialsProvider(StaticCredentialsProvider.create(AwsBasicCredentials.create("AKIAEXAMPLE", "any")));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  @Timeout(120)
  void readsThroughASplit(boolean fanOut) throws Exception {
    String stream = fanOut ? "kcl-fan-out" : "kcl-polling";
    kinesis.createStream(r -> r.streamName(stream).shardCount(1)).join();
    awaitActive(stream);
    put(stream, 0, 100);

    var worker = worker(stream, fanOut);
    var thread = new Thread(worker, stream);
    thread.setDaemon(true);
    thread.start();
    awaitSeen(100);
    kinesis.splitShard(r -> r.streamName(stream).shardToSplit(FIRST).newStartingHashKey("170141183460469231731687303715884105728")).join();
    awaitActive(stream);
    put(stream, 100, 200);
    awaitSeen(200);
    assertEquals(IntStream.range(0, 200).mapToObj(i -> "" + i).sorted().toList(), seen.stream().sorted().toList());
    assertEquals(List.of(FIRST), List.copyOf(ended));
    worker.startGracefulShutdown().get(60, TimeUnit.SECONDS);
    thread.join();
  }

  private Scheduler worker(String stream, boolean fanOut) {
    var dynamo = at(DynamoDbAsyncClient.builder(), System.getenv("DYNAMODB_ENDPOINT")).build();
    createLeaseTable(dynamo, stream);
    var unused = at(CloudWatchAsyncClient.builder(), "http://127.0.0.1:1").build();
    var from = InitialPositionInStreamExtended.newInitialPosition(InitialPositionInStream.TRIM_HORIZON);
    var configs = new ConfigsBuilder(new SingleStreamTracker(stream, from), stream, kinesis, dynamo, unused, "worker", Processor::new);
    var leases = configs.leaseManagementConfig().failoverTimeMillis(2000).shardSyncIntervalMillis(1000);
    // Otherwise the Scheduler calls the EC2 metadata address to choose its CPU metrics, even with AWS_EC2_METADATA_DISABLED set.
    leases.workerUtilizationAwareAssignmentConfig().disableWorkerMetrics(true);
    var retrieval = configs.retrievalConfig().retrievalSpecificConfig(fanOut
        ? new FanOutConfig(kinesis).streamName(stream).applicationName(stream)
        : new PollingConfig(stream, kinesis).idleTimeBetweenReadsInMillis(200));
    return new Scheduler(configs.checkpointConfig(), configs.coordinatorConfig().parentShardPollIntervalMillis(500), leases,
        configs.lifecycleConfig(), configs.metricsConfig().metricsFactory(new NullMetricsFactory()), configs.processorConfig(), retrieval);
  }

  /** Makes the table with its index: the library adds that later, which the DynamoDB in memory does not know. */
  private static void createLeaseTable(DynamoDbAsyncClient dynamo, String name) {
    var throughput = ProvisionedThroughput.builder().readCapacityUnits(10L).writeCapacityUnits(10L).build();
    var key = KeySchemaElement.builder().attributeName("leaseKey");
    dynamo.createTable(r -> r.tableName(name)
        .provisionedThroughput(throughput)
        .attributeDefinitions(a -> a.attributeName("leaseKey").attributeType(ScalarAttributeType.S),
            a -> a.attributeName("leaseOwner").attributeType(ScalarAttributeType.S))
        .keySchema(key.keyType(KeyType.HASH).build())
        .globalSecondaryIndexes(i -> i.indexName("LeaseOwnerToLeaseKeyIndex")
            .provisionedThroughput(throughput)
            .projection(p -> p.projectionType(ProjectionType.KEYS_ONLY))
            .keySchema(KeySchemaElement.builder().attributeName("leaseOwner").keyType(KeyType.HASH).build(),
                key.keyType(KeyType.RANGE).build()))).join();
    dynamo.waiter().waitUntilTableExists(r -> r.tableName(name)).join();
  }

  private void awaitActive(String stream) throws InterruptedException {
    while (kinesis.describeStreamSummary(r -> r.streamName(stream)).join().streamDescriptionSummary().streamStatus() != StreamStatus.ACTIVE) {
      TimeUnit.MILLISECONDS.sleep(50);
    }
  }

  private void awaitSeen(int count) throws InterruptedException {
    while (seen.size() < count) {
      TimeUnit.MILLISECONDS.sleep(50);
    }
  }

  private void put(String stream, int from, int to) {
    var entries = IntStream.range(from, to)
        .mapToObj(i -> PutRecordsRequestEntry.builder().partitionKey("" + i).data(SdkBytes.fromUtf8String("" + i)).build()).toList();
    assertEquals(0, kinesis.putRecords(r -> r.streamName(stream).records(entries)).join().failedRecordCount());
  }

  private final class Processor implements ShardRecordProcessor {
    private String shard;

    @Override
    public void initialize(InitializationInput input) {
      shard = input.shardId();
    }

    @Override
    public void processRecords(ProcessRecordsInput input) {
      for (KinesisClientRecord record : input.records()) {
        seen.add(StandardCharsets.UTF_8.decode(record.data()).toString());
      }
    }

    @Override
    public void leaseLost(LeaseLostInput input) {}

    @Override
    public void shardEnded(ShardEndedInput input) {
      ended.add(shard);
      try {
        input.checkpointer().checkpoint();
      } catch (InvalidStateException | ShutdownException e) {
        throw new IllegalStateException(e);
      }
    }

    @Override
    public void shutdownRequested(ShutdownRequestedInput input) {}
  }
}
