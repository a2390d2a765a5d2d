package io.runnel.clients;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.net.URI;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.configuration.ConfigurationUtils;
import org.apache.flink.connector.kinesis.sink.KinesisStreamsSink;
import org.apache.flink.connector.kinesis.source.KinesisStreamsSource;
import org.apache.flink.core.execution.JobClient;
import org.apache.flink.kinesis.shaded.com.amazonaws.auth.AWSStaticCredentialsProvider;
import org.apache.flink.kinesis.shaded.com.amazonaws.auth.BasicAWSCredentials;
import org.apache.flink.kinesis.shaded.com.amazonaws.client.builder.AwsClientBuilder.EndpointConfiguration;
import org.apache.flink.kinesis.shaded.com.amazonaws.services.kinesis.AmazonKinesis;
import org.apache.flink.kinesis.shaded.com.amazonaws.services.kinesis.AmazonKinesisClientBuilder;
import org.apache.flink.streaming.api.datastream.DataStream;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.functions.sink.SinkFunction;
import org.apache.flink.streaming.connectors.kinesis.FlinkKinesisConsumer;
import org.apache.flink.streaming.connectors.kinesis.FlinkKinesisProducer;
import org.apache.flink.streaming.connectors.kinesis.config.AWSConfigConstants;
import org.apache.flink.streaming.connectors.kinesis.config.ConsumerConfigConstants;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Jobs of Flink, each in a cluster of its own in this process, read streams and write them. */
@Timeout(300)
class FlinkTest {
  private static final URI ENDPOINT = URI.create(System.getenv("RUNNEL_ENDPOINTS").split(",")[0]);
  // A set, since both sinks write at least once.
  private static final Set<String> SEEN = ConcurrentHashMap.newKeySet();

  private final AmazonKinesis kinesis = AmazonKinesisClientBuilder.standard()
      .withEndpointConfiguration(new EndpointConfiguration(ENDPOINT.toString(), "us-east-1"))
      .withCredentials(new AWSStaticCredentialsProvider(new BasicAWSCredentials("AKIAEXAMPLE", "any"))).build();

  @Test
  void sinkAndSource() throws Exception {
    String stream = "flink-polled";
    var sink = KinesisStreamsSink.<String>builder()
        .setStreamName(stream)
        .setKinesisClientProperties(settings())
        .setSerializationSchema(new SimpleStringSchema())
        .setPartitionKeyGenerator(value -> value)
        .build();
    var source = KinesisStreamsSource.<String>builder()
        .setStreamArn("arn:aws:kinesis:us-east-1:000000000000:stream/" + stream)
        .setSourceConfig(ConfigurationUtils.createConfiguration(readerSettings()))
        .setDeserializationSchema(new SimpleStringSchema())
        .build();
    throughASplit(stream, values -> values.sinkTo(sink), job -> job.fromSource(source, WatermarkStrategy.noWatermarks(), stream, Types.STRING));
  }

  /** In this version only the older source has fan-out, and takes aggregated records apart. */
  @Test
  void producerLibraryAndFanOut() throws Exception {
    String stream = "flink-pushed";
    var sink = new FlinkKinesisProducer<>(new SimpleStringSchema(), producerSettings());
    sink.setDefaultStream(stream);
    sink.setDefaultPartition("0");
    sink.setFailOnError(true);
    var settings = readerSettings();
    settings.setProperty(ConsumerConfigConstants.RECORD_PUBLISHER_TYPE, "EFO");
    settings.setProperty(ConsumerConfigConstants.EFO_CONSUMER_NAME, "flink");
    var source = new FlinkKinesisConsumer<>(stream, new SimpleStringSchema(), settings);
    throughASplit(stream, values -> values.addSink(sink), job -> job.addSource(source));
  }

  /** One job reads what others write before and after a split. */
  private void throughASplit(String stream, Consumer<DataStream<String>> sink, Function<StreamExecutionEnvironment, DataStream<String>> source)
      throws Exception {
    create(stream);
    write(numbers(stream, 0, 100), sink);

    var environment = environment(2);
    environment.enableCheckpointing(200);
    source.apply(environment).addSink(new Seen());
    JobClient job = environment.executeAsync(stream);
    awaitSeen(job, stream, 100);
    kinesis.splitShard(stream, "shardId-000000000000", "170141183460469231731687303715884105728");
    awaitActive(stream);
    write(numbers(stream, 100, 200), sink);
    awaitSeen(job, stream, 200);
    job.cancel().get();
  }

  /** Its cluster has patience with a slow machine. A job that fails is not begun again, which would hide why. */
  private static StreamExecutionEnvironment environment(int parallelism) {
    var settings = Map.of("pekko.ask.timeout", "5 min", "heartbeat.timeout", "300000", "restart-strategy.type", "none");
    return StreamExecutionEnvironment.createLocalEnvironment(parallelism, Configuration.fromMap(settings));
  }

  private static final class Seen implements SinkFunction<String> {
    @Override
    public void invoke(String value, Context context) {
      SEEN.add(value);
    }
  }

  private static Properties settings() {
    var settings = new Properties();
    settings.setProperty(AWSConfigConstants.AWS_REGION, "us-east-1");
    settings.setProperty(AWSConfigConstants.AWS_ENDPOINT, ENDPOINT.toString());
    settings.setProperty(AWSConfigConstants.AWS_ACCESS_KEY_ID, "AKIAEXAMPLE");
    settings.setProperty(AWSConfigConstants.AWS_SECRET_ACCESS_KEY, "any");
    return settings;
  }

  private static Properties readerSettings() {
    var settings = settings();
    settings.setProperty(ConsumerConfigConstants.STREAM_INITIAL_POSITION, "TRIM_HORIZON");
    settings.setProperty(ConsumerConfigConstants.SHARD_DISCOVERY_INTERVAL_MILLIS, "500");
    return settings;
  }

  private static Properties producerSettings() {
    var settings = settings();
    settings.remove(AWSConfigConstants.AWS_ENDPOINT);
    settings.setProperty("KinesisEndpoint", ENDPOINT.getHost());
    settings.setProperty("KinesisPort", "" + ENDPOINT.getPort());
    settings.setProperty("VerifyCertificate", "false");
    settings.setProperty("MetricsLevel", "none");
    settings.setProperty("RecordTtl", "300000");
    return settings;
  }

  private static List<String> numbers(String stream, int from, int to) {
    return IntStream.range(from, to).mapToObj(i -> stream + " " + i).sorted().toList();
  }

  private void create(String stream) throws InterruptedException {
    kinesis.createStream(stream, 1);
    awaitActive(stream);
  }

  private void awaitActive(String stream) throws InterruptedException {
    while (!kinesis.describeStream(stream).getStreamDescription().getStreamStatus().equals("ACTIVE")) {
      TimeUnit.MILLISECONDS.sleep(50);
    }
  }

  private static List<String> seen(String stream) {
    return SEEN.stream().filter(value -> value.startsWith(stream)).sorted().toList();
  }

  private static void awaitSeen(JobClient job, String stream, int count) throws InterruptedException {
    while (seen(stream).size() < count) {
      job.getJobExecutionResult().getNow(null); // throws what the job has failed of
      TimeUnit.MILLISECONDS.sleep(50);
    }
    assertEquals(numbers(stream, 0, count), seen(stream));
  }

  private static void write(List<String> values, Consumer<DataStream<String>> sink) throws Exception {
    var environment = environment(1);
    sink.accept(environment.fromData(values));
    environment.execute("write");
  }
}
