import static com.amazonaws.kinesisvideo.producer.Time.HUNDREDS_OF_NANOS_IN_A_MILLISECOND;
import static com.amazonaws.kinesisvideo.util.StreamInfoConstants.*;

import com.amazonaws.kinesisvideo.client.KinesisVideoClientConfiguration;
import com.amazonaws.kinesisvideo.internal.mediasource.multitrack.MultiTrackMediaSource;
import com.amazonaws.kinesisvideo.java.auth.JavaCredentialsProviderImpl;
import com.amazonaws.kinesisvideo.java.client.KinesisVideoJavaClientFactory;
import com.amazonaws.kinesisvideo.parser.ebml.InputStreamParserByteSource;
import com.amazonaws.kinesisvideo.parser.mkv.Frame;
import com.amazonaws.kinesisvideo.parser.mkv.StreamingMkvReader;
import com.amazonaws.kinesisvideo.parser.utilities.*;
import com.amazonaws.kinesisvideo.producer.*;
import com.amazonaws.kinesisvideo.producer.StreamInfo.NalAdaptationFlags;
import com.amazonaws.kinesisvideo.storage.DefaultStorageCallbacks;
import com.amazonaws.kinesisvideo.streaming.DefaultStreamCallbacks;
import java.io.FileInputStream;
import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.util.*;
import java.util.concurrent.*;
import org.apache.logging.log4j.LogManager;

/** A media source that hands a file's frames to the native producer, which writes its own Matroska. */
class Camera extends MultiTrackMediaSource {
    static final int FRAME_FLAG_END_OF_FRAGMENT = 1 << 3; // named only in the C library

    final Driver.Call call;
    final Map<Long, TrackInfo> tracks = new TreeMap<>();
    final List<List<KinesisVideoFrame>> fragments = new ArrayList<>();
    final Set<String> persisted = new ConcurrentSkipListSet<>();
    final Semaphore acknowledged = new Semaphore(0);

    /** Returns the numbers of the PERSISTED fragments. The producer creates the stream if it is missing. */
    static Object record(Driver.Call call) throws Exception {
        var configuration = KinesisVideoClientConfiguration.builder()
            .withEndpoint(call.endpoint).withRegion(call.region)
            .withCredentialsProvider(new JavaCredentialsProviderImpl(call.credentials(), call.rotationMs))
            .withStorageCallbacks(new DefaultStorageCallbacks()).build();
        var executor = Executors.newScheduledThreadPool(2);
        var client = KinesisVideoJavaClientFactory.createKinesisVideoClient(LogManager.getLogger(Camera.class), configuration, executor, null, null);
        var camera = new Camera(call);
        client.registerMediaSource(camera);
        camera.send();
        client.unregisterMediaSource(camera); // waits for the last acknowledgement
        executor.shutdown(); // The client is not freed, because that crashes the JVM.
        return camera.persisted;
    }

    Camera(Driver.Call call) throws Exception {
        super(call.stream);
        this.call = call;
        try (var file = new FileInputStream(call.file)) {
            StreamingMkvReader.createDefault(new InputStreamParserByteSource(file)).apply(FrameVisitor.create(new FrameVisitor.FrameProcessor() {
                @Override
                public void process(Frame frame, MkvTrackMetadata track, Optional<FragmentMetadata> fragment,
                        Optional<FragmentMetadataVisitor.MkvTagProcessor> tags, Optional<BigInteger> scale, Optional<BigInteger> clusterMs) {
                    add(frame, track, call.start + clusterMs.get().longValue() + frame.getTimeCode());
                }
            }));
        }
    }

    void add(Frame frame, MkvTrackMetadata track, long ms) {
        boolean video = frame.getTrackNumber() == VIDEO_TRACK_ID, key = video && frame.isKeyFrame();
        tracks.computeIfAbsent(frame.getTrackNumber(), number -> new TrackInfo(number, track.getCodecId(), "track",
            bytes(track.getCodecPrivateData()), video ? MkvTrackInfoType.VIDEO : MkvTrackInfoType.AUDIO));
        if (key) {
            fragments.add(new ArrayList<>());
        }
        var data = ByteBuffer.wrap(bytes(frame.getFrameData()));
        for (int at = 0; video && call.annexB && at < data.limit();) {
            int length = data.getInt(at);
            data.putInt(at, 1); // a start code replaces the length
            at += 4 + length;
        }
        // The producer needs rising decoding times, which Matroska lacks.
        var frames = fragments.get(fragments.size() - 1);
        long shown = ms * HUNDREDS_OF_NANOS_IN_A_MILLISECOND;
        long decoded = key ? shown : frames.get(0).getDecodingTs() + frames.size() * HUNDREDS_OF_NANOS_IN_A_MILLISECOND;
        int flags = key ? FrameFlags.FRAME_FLAG_KEY_FRAME : FrameFlags.FRAME_FLAG_NONE;
        frames.add(new KinesisVideoFrame(frames.size(), flags, decoded, shown, 0, data, frame.getTrackNumber()));
    }

    static byte[] bytes(ByteBuffer buffer) {
        var copy = new byte[buffer.remaining()];
        buffer.duplicate().get(copy);
        return copy;
    }

    void send() throws Exception {
        var sink = getMediaSourceSink();
        sink.onFragmentMetadata("place", "door", true);
        for (int i = 0; i < fragments.size(); i++) {
            if (i == fragments.size() / 2) {
                Thread.sleep(call.silenceMs);
            }
            sink.onFragmentMetadata("index", Integer.toString(i), false);
            for (var frame : fragments.get(i)) {
                sink.onFrame(frame);
                Thread.sleep(call.pauseMs);
            }
            if (call.endMarkers) {
                sink.onFrame(new KinesisVideoFrame(0, FRAME_FLAG_END_OF_FRAGMENT, 0, 0, 0, ByteBuffer.allocateDirect(0)));
                if (!acknowledged.tryAcquire(20, TimeUnit.SECONDS)) {
                    throw new TimeoutException("fragment " + i + " was not persisted after its end marker");
                }
            }
        }
    }

    @Override
    public StreamInfo getStreamInfo() {
        return new StreamInfo(VERSION_ZERO, call.stream, StreamInfo.StreamingType.STREAMING_TYPE_REALTIME,
            tracks.size() == 1 ? VIDEO_CONTENT_TYPE : AUDIO_VIDEO_CONTENT_TYPE, NO_KMS_KEY_ID, RETENTION_ONE_HOUR, NOT_ADAPTIVE,
            MAX_LATENCY, DEFAULT_GOP_DURATION, KEYFRAME_FRAGMENTATION, USE_FRAME_TIMECODES, call.absolute, REQUEST_FRAGMENT_ACKS,
            RECOVER_ON_FAILURE, DEFAULT_BITRATE, 100, DEFAULT_BUFFER_DURATION, DEFAULT_REPLAY_DURATION, DEFAULT_STALENESS_DURATION,
            HUNDREDS_OF_NANOS_IN_A_MILLISECOND / call.ticksPerMs, RECALCULATE_METRICS, new Tag[] {new Tag("site", "depot")},
            call.annexB ? NalAdaptationFlags.NAL_ADAPTATION_ANNEXB_NALS : NalAdaptationFlags.NAL_ADAPTATION_FLAG_NONE,
            null, tracks.values().toArray(TrackInfo[]::new), FrameOrderMode.FRAME_ORDER_MODE_PASS_THROUGH);
    }

    @Override
    public StreamCallbacks getStreamCallbacks() {
        return new DefaultStreamCallbacks() {
            @Override
            public void fragmentAckReceived(long upload, KinesisVideoFragmentAck ack) {
                System.out.printf("%tT.%<tL upload %d: ack type %d at %d, result %d%n",
                    new Date(), upload, ack.getAckType().getIntType(), ack.getTimestamp(), ack.getResult());
                if (ack.getAckType().getIntType() == FragmentAckType.FRAGMENT_ACK_TYPE_PERSISTED && persisted.add(ack.getSequenceNumber())) {
                    acknowledged.release();
                }
            }
        };
    }
}
