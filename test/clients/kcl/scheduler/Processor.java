import java.nio.charset.StandardCharsets;
import java.util.UUID;
import software.amazon.kinesis.exceptions.KinesisClientLibException;
import software.amazon.kinesis.lifecycle.events.InitializationInput;
import software.amazon.kinesis.lifecycle.events.LeaseLostInput;
import software.amazon.kinesis.lifecycle.events.ProcessRecordsInput;
import software.amazon.kinesis.lifecycle.events.ShardEndedInput;
import software.amazon.kinesis.lifecycle.events.ShutdownRequestedInput;
import software.amazon.kinesis.processor.RecordProcessorCheckpointer;
import software.amazon.kinesis.processor.ShardRecordProcessor;

/** Prints each record, and checkpoints after each batch. */
final class Processor implements ShardRecordProcessor {
  /** If set, only records that end with this text are checkpointed. */
  private static final String MARK = System.getProperty("checkpointMark");

  private final UUID id = UUID.randomUUID();

  @Override
  public void initialize(InitializationInput input) {
    System.out.println("start " + id + " " + input.shardId() + " " + input.extendedSequenceNumber().sequenceNumber());
  }

  @Override
  public void processRecords(ProcessRecordsInput input) {
    for (var r : input.records()) {
      String data = StandardCharsets.UTF_8.decode(r.data()).toString();
      System.out.println("record " + id + " " + data);
      if (MARK != null && data.endsWith(MARK)) {
        try {
          input.checkpointer().checkpoint(r.sequenceNumber(), r.subSequenceNumber());
        } catch (KinesisClientLibException e) {
          throw new IllegalStateException(e);
        }
      }
    }
    if (MARK == null) {
      checkpoint(input.checkpointer());
    }
  }

  @Override
  public void shardEnded(ShardEndedInput input) {
    checkpoint(input.checkpointer());
  }

  @Override
  public void leaseLost(LeaseLostInput input) {}

  @Override
  public void shutdownRequested(ShutdownRequestedInput input) {}

  private static void checkpoint(RecordProcessorCheckpointer checkpointer) {
    try {
      checkpointer.checkpoint();
    } catch (KinesisClientLibException e) {
      throw new IllegalStateException(e); // The library logs it, and the next call checkpoints again.
    }
  }
}
