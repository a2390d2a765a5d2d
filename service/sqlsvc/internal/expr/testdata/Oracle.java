import java.io.*;
import java.nio.charset.StandardCharsets;
import java.text.*;
import java.util.*;

/** Answers the requests of java_test.go, one on each line. Tabs separate fields, and ~ stands for a line feed. */
public class Oracle {
    public static void main(String[] args) throws IOException {
        TimeZone.setDefault(TimeZone.getTimeZone("UTC"));
        var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        try (var out = new PrintWriter(System.out, false, StandardCharsets.UTF_8)) {
            in.lines().forEach(line -> out.println(answer(line.replace('~', '\n').split("\t", -1)).replace('\n', '~')));
        }
    }

    static String answer(String[] request) {
        try {
            if (request[0].equals("replace")) {
                return request[1].replaceAll(request[2], request[3]);
            }
            var format = new SimpleDateFormat(request[1], Locale.US);
            format.setLenient(false);
            return request[0].equals("format")
                ? format.format(new Date(Long.parseLong(request[2])))
                : Long.toString(format.parse(request[2]).getTime());
        } catch (ParseException | IllegalArgumentException e) {
            return "error";
        }
    }
}
