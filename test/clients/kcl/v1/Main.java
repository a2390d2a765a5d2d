import com.amazonaws.auth.EnvironmentVariableCredentialsProvider;
import com.amazonaws.client.builder.AwsClientBuilder.EndpointConfiguration;
import com.amazonaws.services.cloudwatch.AmazonCloudWatchClientBuilder;
import com.amazonaws.services.kinesis.clientlibrary.exceptions.KinesisClientLibException;
import com.amazonaws.services.kinesis.clientlibrary.interfaces.IRecordProcessorCheckpointer;
import com.amazonaws.services.kinesis.clientlibrary.interfaces.v2.IRecordProcessor;
import com.amazonaws.services.kinesis.clientlibrary.interfaces.v2.IRecordProcessorFactory;
import com.amazonaws.services.kinesis.clientlibrary.lib.worker.InitialPositionInStream;
import com.amazonaws.services.kinesis.clientlibrary.lib.worker.KinesisClientLibConfiguration;
import com.amazonaws.services.kinesis.clientlibrary.lib.worker.ShutdownReason;
import com.amazonaws.services.kinesis.clientlibrary.lib.worker.Worker;
import com.amazonaws.services.kinesis.clientlibrary.types.InitializationInput;
import com.amazonaws.services.kinesis.clientlibrary.types.ProcessRecordsInput;
import com.amazonaws.services.kinesis.clientlibrary.types.ShutdownInput;
import java.nio.charset.StandardCharsets;
import java.util.UUID;

/** A worker of KCL 1. Arguments: endpoint, application, worker. It prints the events that ../workers.py describes. */
public final class Main {
  public static void main(String[] args) {
    String endpoint = args[0];
    String application = args[1];
    var credentials = new EnvironmentVariableCredentialsProvider();
    var config = new KinesisClientLibConfiguration(application, application, credentials, args[2])
        .withRegionName("us-east-1").withKinesisEndpoint(endpoint).withDynamoDBEndpoint(endpoint)
        .withInitialPositionInStream(InitialPositionInStream.TRIM_HORIZON)
        .withCallProcessRecordsEvenForEmptyRecordList(true).withCleanupLeasesUponShardCompletion(false)
        .withFailoverTimeMillis(5000).withShardSyncIntervalMillis(1000).withParentShardPollIntervalMillis(500)
        .withMetricsBufferTimeMillis(2000);
    // The configuration has no CloudWatch endpoint, so without this client the metrics would go to AWS.
    var cloudWatch = AmazonCloudWatchClientBuilder.standard().withCredentials(credentials)
        .withEndpointConfiguration(new EndpointConfiguration(endpoint, "us-east-1")).build();
    IRecordProcessorFactory processors = Processor::new;
    new Worker.Builder().config(config).cloudWatchClient(cloudWatch).recordProcessorFactory(processors).build().run();
  }

  private static final class Processor implements IRecordProcessor {
    /** If set, only records that end with this text are checkpointed. */
    private static final String MARK = System.getProperty("checkpointMark");

    private final UUID id = UUID.randomUUID();

    @Override
    public void initialize(InitializationInput input) {
      System.out.println("start " + id + " " + input.getShardId() + " " + input.getExtendedSequenceNumber().getSequenceNumber());
    }

    @Override
    public void processRecords(ProcessRecordsInput input) {
      for (var r : input.getRecords()) {
        String data = StandardCharsets.UTF_8.decode(r.getData()).toString();
        System.out.println("record " + id + " " + data);
        if (MARK != null && data.endsWith(MARK)) {
          try {
            input.getCheckpointer().checkpoint(r);
          } catch (KinesisClientLibException e) {
            throw new IllegalStateException(e);
          }
        }
      }
      if (MARK == null) {
        checkpoint(input.getCheckpointer());
      }
    }

    @Override
    public void shutdown(ShutdownInput input) {
      if (input.getShutdownReason() == ShutdownReason.TERMINATE) {
        checkpoint(input.getCheckpointer());
      }
    }

    private static void checkpoint(IRecordProcessorCheckpointer checkpointer) {
      try {
        checkpointer.checkpoint();
      } catch (KinesisClientLibException e) {
        throw new IllegalStateException(e); // The library logs it, and the next call checkpoints again.
      }
    }
  }
}
