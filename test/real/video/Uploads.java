import com.amazonaws.kinesisvideo.client.PutMediaClient;
import com.amazonaws.kinesisvideo.client.signing.KinesisVideoAWS4Signer;
import com.amazonaws.kinesisvideo.config.ClientConfiguration;
import com.amazonaws.kinesisvideo.encoding.ChunkDecoder;
import com.amazonaws.services.kinesisvideo.AmazonKinesisVideoPutMediaClient;
import com.amazonaws.services.kinesisvideo.PutMediaAckResponseHandler;
import com.amazonaws.services.kinesisvideo.model.AckEvent;
import com.amazonaws.services.kinesisvideo.model.GetDataEndpointRequest;
import com.amazonaws.services.kinesisvideo.model.PutMediaRequest;
import com.google.gson.JsonParser;
import java.io.FileInputStream;
import java.io.IOException;
import java.net.URI;
import java.util.ArrayList;
import java.util.Date;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** AWS's two clients that upload a Matroska file. They sign differently. Each returns the acknowledgements. */
class Uploads {
    record Ack(String EventType, Long FragmentTimecode, String FragmentNumber, Integer ErrorId) {}

    static String dataEndpoint(Driver.Call call) {
        var request = new GetDataEndpointRequest().withStreamName(call.stream).withAPIName("PUT_MEDIA");
        return call.control().getDataEndpoint(request).getDataEndpoint();
    }

    static Object withProducerLibrary(Driver.Call call) throws Exception {
        var configuration = ClientConfiguration.builder().serviceName("kinesisvideo").region(call.region).build();
        var response = new CompletableFuture<String>();
        try (var file = new FileInputStream(call.file)) {
            PutMediaClient.builder()
                .putMediaDestinationUri(URI.create(dataEndpoint(call) + "/putMedia"))
                .signWith(new KinesisVideoAWS4Signer(call.credentials(), configuration))
                .streamName(call.stream).fragmentTimecodeType("RELATIVE").timestamp(call.start).mkvStream(file)
                .receiveAcks(socket -> {
                    try {
                        int status = ChunkDecoder.readStatusLine(socket).getStatusCode();
                        if (status != 200) {
                            throw new IOException("status " + status);
                        }
                        // Like the library's own consumer, this reads the raw socket until it is closed.
                        response.complete(new String(socket.readAllBytes()));
                    } catch (IOException | RuntimeException failure) {
                        response.completeExceptionally(failure);
                    }
                })
                .build().putMediaInBackground();
            return response.get(25, TimeUnit.SECONDS).lines().filter(line -> line.startsWith("{")).map(JsonParser::parseString).toList();
        }
    }

    static Object withSdk(Driver.Call call) throws Exception {
        var acks = new ArrayList<Ack>();
        var done = new CompletableFuture<Object>();
        var builder = AmazonKinesisVideoPutMediaClient.builder()
            .withEndpoint(dataEndpoint(call)).withRegion(call.region).withCredentials(call.credentials());
        try (var file = new FileInputStream(call.file); var client = builder.build()) {
            var request = new PutMediaRequest().withStreamName(call.stream).withPayload(file)
                .withFragmentTimecodeType("RELATIVE").withProducerStartTimestamp(new Date(call.start));
            client.putMedia(request, new PutMediaAckResponseHandler() {
                @Override
                public void onAckEvent(AckEvent ack) {
                    acks.add(new Ack(ack.getAckEventType().getRawValue(), ack.getFragmentTimecode(), ack.getFragmentNumber(), ack.getErrorId()));
                }

                @Override
                public void onFailure(Throwable failure) {
                    done.completeExceptionally(failure);
                }

                @Override
                public void onComplete() {
                    done.complete(acks);
                }
            });
            return done.get(25, TimeUnit.SECONDS);
        }
    }
}
