import java.io.BufferedOutputStream;
import java.io.FileDescriptor;
import java.io.FileInputStream;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.util.Arrays;
import java.util.Set;
import org.apache.flink.api.common.serialization.DeserializationSchema;
import org.apache.flink.api.common.serialization.RuntimeContextInitializationContextAdapters;
import org.apache.flink.api.common.serialization.SerializationSchema;
import org.apache.flink.configuration.ConfigOption;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.streaming.api.functions.sink.RichSinkFunction;
import org.apache.flink.streaming.api.functions.source.RichSourceFunction;
import org.apache.flink.table.connector.ChangelogMode;
import org.apache.flink.table.connector.format.DecodingFormat;
import org.apache.flink.table.connector.format.EncodingFormat;
import org.apache.flink.table.connector.sink.DynamicTableSink;
import org.apache.flink.table.connector.sink.SinkFunctionProvider;
import org.apache.flink.table.connector.source.DynamicTableSource;
import org.apache.flink.table.connector.source.ScanTableSource;
import org.apache.flink.table.connector.source.SourceFunctionProvider;
import org.apache.flink.table.data.RowData;
import org.apache.flink.table.factories.DeserializationFormatFactory;
import org.apache.flink.table.factories.DynamicTableSinkFactory;
import org.apache.flink.table.factories.DynamicTableSourceFactory;
import org.apache.flink.table.factories.FactoryUtil;
import org.apache.flink.table.factories.SerializationFormatFactory;
import org.apache.flink.table.types.DataType;

/**
 * The table connector "pipe" reads lines from standard input and writes lines to standard output, using Flink's own
 * formats. It is cheaper than any network connector, so a benchmark through it measures the SQL engine.
 */
@SuppressWarnings("deprecation")
public final class PipeConnector implements DynamicTableSourceFactory, DynamicTableSinkFactory {
  private static final int BUFFER_BYTES = 64 << 10;

  @Override public String factoryIdentifier() { return "pipe"; }
  @Override public Set<ConfigOption<?>> requiredOptions() { return Set.of(FactoryUtil.FORMAT); }
  @Override public Set<ConfigOption<?>> optionalOptions() { return Set.of(); }

  @Override
  public DynamicTableSource createDynamicTableSource(Context context) {
    var helper = FactoryUtil.createTableFactoryHelper(this, context);
    return new Source(helper.discoverDecodingFormat(DeserializationFormatFactory.class, FactoryUtil.FORMAT), context.getPhysicalRowDataType());
  }

  @Override
  public DynamicTableSink createDynamicTableSink(Context context) {
    var helper = FactoryUtil.createTableFactoryHelper(this, context);
    return new Sink(helper.discoverEncodingFormat(SerializationFormatFactory.class, FactoryUtil.FORMAT), context.getPhysicalRowDataType());
  }

  private record Source(DecodingFormat<DeserializationSchema<RowData>> format, DataType type) implements ScanTableSource {
    @Override public ChangelogMode getChangelogMode() { return ChangelogMode.insertOnly(); }
    @Override public DynamicTableSource copy() { return this; }
    @Override public String asSummaryString() { return "standard input"; }

    @Override
    public ScanRuntimeProvider getScanRuntimeProvider(ScanContext context) {
      return SourceFunctionProvider.of(new Reader(format.createRuntimeDecoder(context, type)), false);
    }
  }

  private record Sink(EncodingFormat<SerializationSchema<RowData>> format, DataType type) implements DynamicTableSink {
    @Override public ChangelogMode getChangelogMode(ChangelogMode requested) { return ChangelogMode.insertOnly(); }
    @Override public DynamicTableSink copy() { return this; }
    @Override public String asSummaryString() { return "standard output"; }

    @Override
    public SinkRuntimeProvider getSinkRuntimeProvider(DynamicTableSink.Context context) {
      return SinkFunctionProvider.of(new Writer(format.createRuntimeEncoder(context, type)));
    }
  }

  private static final class Reader extends RichSourceFunction<RowData> {
    private final DeserializationSchema<RowData> decoder;
    private volatile boolean cancelled;

    Reader(DeserializationSchema<RowData> decoder) { this.decoder = decoder; }

    @Override public void cancel() { cancelled = true; }

    @Override
    public void run(SourceContext<RowData> context) throws Exception {
      decoder.open(RuntimeContextInitializationContextAdapters.deserializationAdapter(getRuntimeContext()));
      var input = new FileInputStream(FileDescriptor.in);
      var buffer = new byte[BUFFER_BYTES];
      int filled = 0;
      for (int n; !cancelled && (n = input.read(buffer, filled, buffer.length - filled)) > 0; ) {
        filled += n;
        int consumed = emitLines(context, buffer, filled);
        filled -= consumed;
        System.arraycopy(buffer, consumed, buffer, 0, filled);
      }
    }

    /** Emits the complete lines of the buffer and returns their total length. */
    private int emitLines(SourceContext<RowData> context, byte[] buffer, int length) throws IOException {
      int start = 0;
      synchronized (context.getCheckpointLock()) {
        for (int i = 0; i < length; i++) {
          if (buffer[i] == '\n') {
            context.collect(decoder.deserialize(Arrays.copyOfRange(buffer, start, i)));
            start = i + 1;
          }
        }
      }
      return start;
    }
  }

  private static final class Writer extends RichSinkFunction<RowData> {
    private final SerializationSchema<RowData> encoder;
    private transient OutputStream output;

    Writer(SerializationSchema<RowData> encoder) { this.encoder = encoder; }

    @Override
    public void open(Configuration unused) throws Exception {
      encoder.open(RuntimeContextInitializationContextAdapters.serializationAdapter(getRuntimeContext()));
      output = new BufferedOutputStream(new FileOutputStream(FileDescriptor.out), BUFFER_BYTES);
    }

    @Override
    public void invoke(RowData row, Context context) throws IOException {
      output.write(encoder.serialize(row));
      output.write('\n');
    }

    @Override public void finish() throws IOException { output.flush(); }
  }
}
