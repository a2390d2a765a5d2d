import java.nio.file.Files;
import java.nio.file.Path;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.table.api.bridge.java.StreamTableEnvironment;

/** Runs a Flink SQL script in an embedded cluster that listens only on loopback. Usage: RunScript FILE [OPTION=VALUE...] */
public final class RunScript {
  public static void main(String[] args) {
    try {
      var environment = StreamExecutionEnvironment.createLocalEnvironment(1, options(args));
      var tables = StreamTableEnvironment.create(environment);
      for (String statement : Files.readString(Path.of(args[0])).strip().split(";")) {
        tables.executeSql(statement).await();
      }
    } catch (Exception e) {
      e.printStackTrace();
      System.exit(1);
    }
    System.exit(0);
  }

  private static Configuration options(String[] args) {
    var options = new Configuration();
    for (String name : new String[] {"rest.address", "rest.bind-address", "jobmanager.bind-host", "taskmanager.bind-host"}) {
      options.setString(name, "127.0.0.1");
    }
    options.setString("rest.bind-port", "0");
    // The process may be suspended or starved. A restart would hide why a job failed.
    options.setString("pekko.ask.timeout", "10 min");
    options.setString("heartbeat.timeout", "600000");
    options.setString("restart-strategy.type", "none");
    for (int i = 1; i < args.length; i++) {
      String[] option = args[i].split("=", 2);
      options.setString(option[0], option[1]);
    }
    return options;
  }
}
