package io.runnel.clients;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.services.kinesis.KinesisClient;
import software.amazon.awssdk.services.kinesis.model.StreamStatus;

/** Runs the snippet in docs/start/migrating.md, changing only the address of the node. */
@Tag("any-key")
@Timeout(300)
class MigratingTest {
  private static final String ADDRESS = "http://127.0.0.1:4567";
  private static final String AROUND = """
      import java.net.URI;
      import software.amazon.awssdk.auth.credentials.*;
      import software.amazon.awssdk.core.SdkBytes;
      import software.amazon.awssdk.regions.Region;
      import software.amazon.awssdk.services.kinesis.KinesisClient;

      public class Snippet {
        public static void run() {
          %s
        }
      }
      """;

  @Test
  void putsARecord(@TempDir Path directory) throws Exception {
    Path source = Files.writeString(directory.resolve("Snippet.java"), AROUND.formatted(snippet()));
    assertEquals(0, ToolProvider.getSystemJavaCompiler().run(null, null, null, source.toString()));

    KinesisClient kinesis = new Nodes().clients(KinesisClient::builder).next();
    kinesis.createStream(r -> r.streamName("metrics").shardCount(1));
    while (kinesis.describeStream(r -> r.streamName("metrics")).streamDescription().streamStatus() != StreamStatus.ACTIVE) {
      TimeUnit.MILLISECONDS.sleep(50);
    }
    try (var loader = new URLClassLoader(new URL[] {directory.toUri().toURL()}, getClass().getClassLoader())) {
      loader.loadClass("Snippet").getMethod("run").invoke(null);
    }

    var from = kinesis.getShardIterator(r -> r.streamName("metrics").shardId("shardId-000000000000").shardIteratorType("TRIM_HORIZON"));
    var records = kinesis.getRecords(r -> r.shardIterator(from.shardIterator()).limit(1)).records();
    assertEquals(List.of("hello"), records.stream().map(r -> r.data().asUtf8String()).toList());
  }

  private static String snippet() throws Exception {
    var blocks = Pattern.compile("(?ms)^```java\n(.*?)^```").matcher(Files.readString(Path.of("../../../docs/start/migrating.md"))).results().toList();
    assertEquals(1, blocks.size());
    String text = blocks.get(0).group(1);
    assertTrue(text.contains(ADDRESS), text);
    return text.replace(ADDRESS, System.getenv("RUNNEL_ENDPOINTS").split(",")[0]);
  }
}
