import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.net.URI;
import java.util.List;
import software.amazon.awssdk.core.SdkBytes;
import software.amazon.awssdk.services.firehose.FirehoseClient;
import software.amazon.awssdk.services.firehose.model.Record;
import software.amazon.awssdk.services.kinesis.KinesisClient;
import software.amazon.awssdk.services.kinesis.model.PutRecordsRequestEntry;

/** Makes the calls that ../driver.py asks for, with the AWS SDK for Java v2. */
public final class Producer {
  private final KinesisClient kinesis;
  private final FirehoseClient firehose;
  private final String stream;

  private Producer(URI endpoint, String stream) {
    this.kinesis = KinesisClient.builder().endpointOverride(endpoint).build();
    this.firehose = FirehoseClient.builder().endpointOverride(endpoint).build();
    this.stream = stream;
  }

  public static void main(String[] args) {
    var producer = new Producer(URI.create(args[0]), args[1]);
    new BufferedReader(new InputStreamReader(System.in)).lines()
        .forEach(line -> new Thread(() -> producer.answer(List.of(line.split(" ")))).start());
  }

  private void answer(List<String> words) {
    String results;
    try {
      results = String.join(" ", put(words.get(1), words.subList(2, words.size())));
    } catch (RuntimeException e) {
      results = "error " + e.toString().replace('\n', ' ');
    }
    System.out.println(words.get(0) + " " + results);
  }

  private List<String> put(String operation, List<String> names) {
    switch (operation) {
      case "Kinesis.PutRecord": {
        var put = kinesis.putRecord(r -> r.streamName(stream).partitionKey(names.get(0)).data(data(names.get(0))));
        return List.of(put.shardId() + "/" + put.sequenceNumber());
      }
      case "Kinesis.PutRecords": {
        var records = names.stream().map(n -> PutRecordsRequestEntry.builder().partitionKey(n).data(data(n)).build()).toList();
        return kinesis.putRecords(r -> r.streamName(stream).records(records)).records().stream()
            .map(r -> r.errorCode() != null ? "!" + r.errorCode() : r.shardId() + "/" + r.sequenceNumber()).toList();
      }
      case "Firehose.PutRecord":
        return List.of(firehose.putRecord(r -> r.deliveryStreamName(stream).record(d -> d.data(data(names.get(0))))).recordId());
      case "Firehose.PutRecordBatch": {
        var records = names.stream().map(n -> Record.builder().data(data(n)).build()).toList();
        return firehose.putRecordBatch(r -> r.deliveryStreamName(stream).records(records)).requestResponses().stream()
            .map(r -> r.errorCode() != null ? "!" + r.errorCode() : r.recordId()).toList();
      }
      default:
        throw new IllegalArgumentException("unknown operation " + operation);
    }
  }

  private static SdkBytes data(String name) {
    return SdkBytes.fromUtf8String(name + "\n");
  }
}
