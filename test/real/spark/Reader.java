import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.*;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.util.*;
import java.util.stream.Collectors;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.io.compress.CompressionCodecFactory;
import org.apache.spark.sql.*;
import org.apache.spark.sql.execution.SparkPlan;
import org.xerial.snappy.SnappyInputStream;
import scala.jdk.javaapi.CollectionConverters;

/**
 * Serves the Go tests from one JVM. Each input line is a JSON array of an operation and its argument;
 * each output line is the result as a JSON object. System properties configure Spark.
 */
public class Reader {
  public static void main(String[] args) throws IOException {
    var json = new ObjectMapper();
    var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    var out = new PrintStream(System.out, true, StandardCharsets.UTF_8);
    System.setOut(System.err);
    for (String line; (line = in.readLine()) != null; ) {
      var request = json.readValue(line, String[].class);
      Map<String, Object> result;
      try {
        result = switch (request[0]) {
          case "sql" -> query(request[1]);
          case "hadoop" -> digest(new CompressionCodecFactory(new Configuration())
              .getCodec(new Path(request[1])).createInputStream(new FileInputStream(request[1])));
          case "snappy-java" -> digest(new SnappyInputStream(new FileInputStream(request[1])));
          default -> throw new IllegalArgumentException(request[0]);
        };
      } catch (Throwable e) {
        var causes = new StringBuilder();
        for (; e != null; e = e.getCause()) {
          causes.append(e).append('\n');
        }
        result = Map.of("Error", causes.toString());
      }
      out.println(json.writeValueAsString(result));
    }
    System.exit(0);
  }

  static Map<String, Object> digest(InputStream content) throws Exception {
    try (content) {
      return Map.of("SHA256", text(MessageDigest.getInstance("SHA-256").digest(content.readAllBytes())));
    }
  }

  static Map<String, Object> query(String sql) {
    var frame = SparkSession.builder().getOrCreate().sql(sql);
    var rows = frame.collectAsList().stream().map(Reader::fields).toList();
    SparkPlan scan = frame.queryExecution().executedPlan().collectLeaves().head();
    var files = scan.metrics().get("resultDataFiles");
    return Map.of("Rows", rows, "Vectorized", scan.supportsColumnar(), "Files", files.isDefined() ? files.get().value() : -1);
  }

  static String fields(Row row) {
    return CollectionConverters.asJava(row.toSeq()).stream().map(Reader::text).collect(Collectors.joining("|"));
  }

  static String text(Object value) {
    if (value instanceof byte[] bytes) {
      return HexFormat.of().formatHex(bytes);
    } else if (value instanceof Row row) {
      return "(" + fields(row) + ")";
    } else if (value instanceof scala.collection.Seq<?> list) {
      return CollectionConverters.asJava(list).stream().map(Reader::text).toList().toString();
    } else if (value instanceof scala.collection.Map<?, ?> map) {
      var sorted = new TreeMap<String, String>();
      CollectionConverters.asJava(map).forEach((k, v) -> sorted.put(text(k), text(v)));
      return sorted.toString();
    }
    return value == null ? "NULL" : value.toString();
  }
}
