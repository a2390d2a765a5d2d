import com.amazonaws.kinesisvideo.parser.ebml.MkvTypeInfos;
import com.amazonaws.kinesisvideo.parser.examples.*;
import com.amazonaws.kinesisvideo.parser.mkv.*;
import com.amazonaws.kinesisvideo.parser.mkv.visitors.CompositeMkvElementVisitor;
import com.amazonaws.kinesisvideo.parser.utilities.*;
import com.amazonaws.kinesisvideo.parser.utilities.consumer.*;
import com.amazonaws.services.kinesisvideo.model.FragmentSelector;
import com.amazonaws.services.kinesisvideo.model.TimestampRange;
import java.io.*;
import java.util.*;
import java.util.concurrent.atomic.AtomicReference;

/** The parser library's workers. Each returns the fragments that it has read. */
class Readers {
    record Fragment(FragmentMetadata metadata, Map<String, String> tags) {
        Map<String, Object> describe() {
            return Map.of("number", metadata.getFragmentNumberString(), "tags", tags, "token", metadata.getContinuationToken().orElse(""),
                "producerMs", metadata.getProducerSideTimestampMillis(), "serverMs", metadata.getServerSideTimestampMillis());
        }
    }

    /** Notes each fragment's metadata, and merges the fragments into one document. */
    static class Recorder extends CompositeMkvElementVisitor {
        final FragmentMetadataVisitor.BasicMkvTagProcessor tags = new FragmentMetadataVisitor.BasicMkvTagProcessor();
        final FragmentMetadataVisitor metadata = FragmentMetadataVisitor.create(Optional.of(tags));
        final List<Fragment> fragments = new ArrayList<>();
        final int limit;

        Recorder(OutputStream merged, int limit) {
            super(OutputSegmentMerger.createDefault(merged));
            childVisitors.add(metadata);
            this.limit = limit;
        }

        @Override
        public void visit(MkvEndMasterElement end) throws MkvElementVisitException {
            super.visit(end);
            if (end.getElementMetaData().getTypeInfo().equals(MkvTypeInfos.CLUSTER)) {
                var fragment = new Fragment(metadata.getCurrentFragmentMetadata().orElseThrow(), new TreeMap<>());
                tags.getTags().forEach(tag -> fragment.tags().put(tag.getTagName(), tag.getTagValue()));
                tags.clear();
                fragments.add(fragment);
            }
        }

        @Override
        public boolean isDone() {
            return fragments.size() == limit && fragments.get(limit - 1).metadata().isCompleteFragment();
        }

        Object describe() {
            return fragments.stream().map(Fragment::describe).toList();
        }
    }

    static Object getMedia(Driver.Call call) throws IOException {
        try (var merged = new FileOutputStream(call.file)) {
            var recorder = new Recorder(merged, call.fragments);
            GetMediaWorker.create(call.regions(), call.credentials(), call.stream, call.selector, call.control(), recorder).run();
            return recorder.describe();
        }
    }

    static Object getArchive(Driver.Call call) throws IOException {
        var range = new TimestampRange().withStartTimestamp(new Date(call.start)).withEndTimestamp(new Date(call.end));
        var selector = new FragmentSelector().withFragmentSelectorType("PRODUCER_TIMESTAMP").withTimestampRange(range);
        var numbers = ListFragmentWorker.create(call.stream, call.credentials(), call.regions(), call.control(), selector).call();
        try (var merged = new FileOutputStream(call.file)) {
            var recorder = new Recorder(merged, Integer.MAX_VALUE);
            GetMediaForFragmentListWorker.create(call.stream, numbers, call.credentials(), call.regions(), call.control(), recorder).run();
            return recorder.describe();
        }
    }

    /** Appends each fragment's number to the file, and reconnects until it has read enough and the response ends. */
    static Object getMediaContinuously(Driver.Call call) throws IOException {
        var numbers = new ArrayList<String>();
        var worker = new AtomicReference<ContinuousGetMediaWorker>();
        try (var progress = new PrintStream(call.file)) {
            var consumer = new GetMediaResponseStreamConsumer() {
                @Override
                public void process(InputStream media, FragmentMetadataCallback checkpoint) throws MkvElementVisitException {
                    processWithFragmentEndCallbacks(media, fragment -> {
                        numbers.add(fragment.getFragmentNumberString());
                        progress.println(fragment.getFragmentNumberString());
                        if (numbers.size() == call.fragments) {
                            worker.get().stop();
                        }
                        checkpoint.call(fragment);
                    }, FragmentMetadataVisitor.create());
                }
            };
            var consumers = new GetMediaResponseStreamConsumerFactory() {
                @Override
                public GetMediaResponseStreamConsumer createConsumer() {
                    return consumer;
                }
            };
            worker.set(ContinuousGetMediaWorker.create(call.regions(), call.credentials(), call.stream, call.selector, call.control(), consumers));
            worker.get().run();
        }
        return numbers;
    }
}
