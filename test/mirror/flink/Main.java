import java.util.Map;
import java.util.Properties;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.configuration.ConfigurationUtils;
import org.apache.flink.connector.kinesis.source.KinesisStreamsSource;
import org.apache.flink.core.execution.SavepointFormatType;
import org.apache.flink.streaming.api.datastream.DataStreamSource;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.functions.sink.SinkFunction;
import org.apache.flink.streaming.connectors.kinesis.FlinkKinesisConsumer;

/**
 * A job that prints some records of the stream "orders", takes a savepoint and exits. Arguments: source class, endpoint,
 * number of records, directory for the savepoint, and optionally a savepoint to restore.
 */
public final class Main {
  private static final Semaphore PRINTED = new Semaphore(0);

  public static void main(String[] args) throws Exception {
    var config = Configuration.fromMap(Map.of(
        "pekko.ask.timeout", "5 min", "heartbeat.timeout", "300000", "restart-strategy.type", "none",
        "rest.bind-address", "127.0.0.1", "jobmanager.bind-host", "127.0.0.1", "taskmanager.bind-host", "127.0.0.1"));
    if (args.length > 4) {
      config.setString("execution.savepoint.path", args[4]);
    }
    var environment = StreamExecutionEnvironment.createLocalEnvironment(1, config);
    source(environment, args[0], args[1]).uid("orders").addSink(new Printer());
    var job = environment.executeAsync();
    var result = job.getJobExecutionResult();
    while (!PRINTED.tryAcquire(Integer.parseInt(args[2]), 1, TimeUnit.SECONDS)) {
      result.getNow(null); // throws if the job has failed
    }
    job.triggerSavepoint(args[3], SavepointFormatType.CANONICAL).get();
    System.exit(0);
  }

  private static DataStreamSource<String> source(StreamExecutionEnvironment environment, String kind, String endpoint) {
    var settings = new Properties();
    settings.putAll(Map.of(
        "aws.region", "us-east-1", "aws.endpoint", endpoint, "aws.credentials.provider", "ENV_VAR", "flink.stream.initpos", "TRIM_HORIZON"));
    if (kind.equals("FlinkKinesisConsumer")) {
      return environment.addSource(new FlinkKinesisConsumer<>("orders", new SimpleStringSchema(), settings));
    }
    var source = KinesisStreamsSource.<String>builder()
        .setStreamArn("arn:aws:kinesis:us-east-1:000000000000:stream/orders")
        .setSourceConfig(ConfigurationUtils.createConfiguration(settings))
        .setDeserializationSchema(new SimpleStringSchema())
        .build();
    return environment.fromSource(source, WatermarkStrategy.noWatermarks(), "orders", Types.STRING);
  }

  private static final class Printer implements SinkFunction<String> {
    @Override
    public void invoke(String value, Context context) {
      System.out.println("record flink " + value);
      PRINTED.release();
    }
  }
}
