import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.Locale;
import org.joda.time.DateTimeZone;
import org.joda.time.format.DateTimeFormat;
import org.joda.time.format.DateTimeFormatter;

/**
 * Responds to each line of standard input, whose fields are separated by tabs, with one line.
 *
 * <pre>
 * print PATTERN MILLIS ZONE   the formatted time, or nothing if the pattern is invalid
 * parse PATTERN TEXT          milliseconds since 1970, "invalid pattern" or "no match"
 * </pre>
 */
public class Oracle {
  public static void main(String[] args) throws Exception {
    var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    var out = new PrintStream(new java.io.BufferedOutputStream(System.out), false, StandardCharsets.UTF_8);
    for (String line; (line = in.readLine()) != null; ) {
      out.println(respond(line.split("\t", -1)));
    }
    out.flush();
  }

  static String respond(String[] request) {
    boolean print = request[0].equals("print");
    DateTimeFormatter format;
    try {
      format = DateTimeFormat.forPattern(request[1]).withLocale(Locale.US).withZoneUTC();
    } catch (IllegalArgumentException | UnsupportedOperationException e) {
      return print ? "" : "invalid pattern";
    }
    if (print) {
      return format.withZone(DateTimeZone.forID(request[3])).print(Long.parseLong(request[2]));
    }
    if (!format.isParser()) {
      return "invalid pattern";
    }
    try {
      return Long.toString(format.parseMillis(request[2]));
    } catch (IllegalArgumentException | ArithmeticException e) {
      return "no match";
    }
  }
}
