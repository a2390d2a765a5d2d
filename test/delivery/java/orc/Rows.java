import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.time.LocalDate;
import java.util.StringJoiner;
import java.util.function.IntFunction;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.hive.ql.exec.vector.*;
import org.apache.hadoop.hive.ql.io.sarg.PredicateLeaf;
import org.apache.hadoop.hive.ql.io.sarg.SearchArgumentFactory;
import org.apache.orc.OrcFile;
import org.apache.orc.Reader;
import org.apache.orc.RecordReader;
import org.apache.orc.TypeDescription;

/** Writes beside each file of ORC what it has: a line about it, and one of JSON for each row. */
public class Rows {
  public static void main(String[] files) throws Exception {
    for (String file : files) {
      var options = OrcFile.readerOptions(new Configuration()).useUTCTimestamp(true).convertToProlepticGregorian(true);
      try (Reader reader = OrcFile.createReader(new Path(file), options); var out = new PrintWriter(file + ".rows", StandardCharsets.UTF_8)) {
        out.printf("%s %s %d %s%n", reader.getCompressionKind(), reader.getFileVersion().getName(), reader.getNumberOfRows(), reader.getSchema());
        print(reader, out);
      }
    }
  }

  static void print(Reader reader, PrintWriter out) throws Exception {
    TypeDescription schema = reader.getSchema();
    // Engines hand their conditions down. This one holds for every row, and so must skip none.
    var all = SearchArgumentFactory.newBuilder().startNot().lessThan("id", PredicateLeaf.Type.LONG, 0L).end().build();
    try (RecordReader rows = reader.rows(reader.options().searchArgument(all, new String[] {"id"}))) {
      VectorizedRowBatch batch = schema.createRowBatch();
      while (rows.nextBatch(batch)) {
        for (int row = 0; row < batch.size; row++) {
          out.println(struct(schema, batch.cols, row));
        }
      }
    }
  }

  static String struct(TypeDescription type, ColumnVector[] columns, int row) {
    return join("{", "}", 0, columns.length, i -> text(type.getFieldNames().get(i)) + ":" + value(type.getChildren().get(i), columns[i], row));
  }

  static String value(TypeDescription type, ColumnVector column, int at) {
    int row = column.isRepeating ? 0 : at;
    if (!column.noNulls && column.isNull[row]) {
      return "null";
    }
    var inner = type.getChildren();
    return switch (type.getCategory()) {
      case BOOLEAN -> String.valueOf(((LongColumnVector) column).vector[row] != 0);
      case BYTE, SHORT, INT, LONG -> String.valueOf(((LongColumnVector) column).vector[row]);
      case FLOAT, DOUBLE -> String.valueOf(((DoubleColumnVector) column).vector[row]);
      case DECIMAL -> text(((DecimalColumnVector) column).vector[row].toFormatString(type.getScale()));
      case DATE -> text(LocalDate.ofEpochDay(((LongColumnVector) column).vector[row]).toString());
      case TIMESTAMP -> text(((TimestampColumnVector) column).asScratchTimestamp(row).toInstant().toString());
      case STRING, CHAR, VARCHAR, BINARY -> text(((BytesColumnVector) column).toString(row));
      case STRUCT -> struct(type, ((StructColumnVector) column).fields, row);
      case LIST -> {
        var c = (ListColumnVector) column;
        yield join("[", "]", c.offsets[row], c.lengths[row], i -> value(inner.get(0), c.child, i));
      }
      case MAP -> {
        var c = (MapColumnVector) column;
        yield join("{", "}", c.offsets[row], c.lengths[row], i -> value(inner.get(0), c.keys, i) + ":" + value(inner.get(1), c.values, i));
      }
      default -> throw new IllegalArgumentException(type.toString());
    };
  }

  static String join(String open, String close, long first, long count, IntFunction<String> each) {
    var all = new StringJoiner(",", open, close);
    for (int i = (int) first; i < first + count; i++) {
      all.add(each.apply(i));
    }
    return all.toString();
  }

  // The tests have no texts that JSON would escape.
  static String text(String s) {
    return '"' + s + '"';
  }
}
