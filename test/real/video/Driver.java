import com.amazonaws.auth.AWSCredentialsProvider;
import com.amazonaws.auth.AWSStaticCredentialsProvider;
import com.amazonaws.auth.BasicAWSCredentials;
import com.amazonaws.client.builder.AwsClientBuilder.EndpointConfiguration;
import com.amazonaws.regions.Regions;
import com.amazonaws.services.kinesisvideo.AmazonKinesisVideo;
import com.amazonaws.services.kinesisvideo.AmazonKinesisVideoClient;
import com.amazonaws.services.kinesisvideo.model.StartSelector;
import com.google.gson.Gson;
import java.io.PrintStream;
import java.util.Map;
import java.util.Scanner;

/** Runs one call for each line of JSON on standard input, so that all tests share one JVM. */
public class Driver {
    /** The arguments of a call. Times are in epoch milliseconds. */
    static class Call {
        String name, endpoint, region, key, secret, stream, file;
        long start, end;
        int fragments, pauseMs, silenceMs;
        int rotationMs = 3_600_000;
        int ticksPerMs = 1;
        boolean absolute, annexB, endMarkers;
        StartSelector selector;

        AWSCredentialsProvider credentials() {
            return new AWSStaticCredentialsProvider(new BasicAWSCredentials(key, secret));
        }

        Regions regions() {
            return Regions.fromName(region);
        }

        AmazonKinesisVideo control() {
            return AmazonKinesisVideoClient.builder().withCredentials(credentials())
                .withEndpointConfiguration(new EndpointConfiguration(endpoint, region)).build();
        }
    }

    static Object run(Call call) throws Exception {
        return switch (call.name) {
            case "PutMediaClient" -> Uploads.withProducerLibrary(call);
            case "AmazonKinesisVideoPutMedia" -> Uploads.withSdk(call);
            case "NativeProducer" -> Camera.record(call);
            case "GetMediaWorker" -> Readers.getMedia(call);
            case "ContinuousGetMediaWorker" -> Readers.getMediaContinuously(call);
            case "GetMediaForFragmentListWorker" -> Readers.getArchive(call);
            default -> throw new IllegalArgumentException(call.name);
        };
    }

    /** The argument names the pipe for results, because the native library logs to standard output. */
    public static void main(String[] args) throws Exception {
        var gson = new Gson();
        var results = new PrintStream(args[0]);
        for (var lines = new Scanner(System.in); lines.hasNextLine();) {
            try {
                results.println(gson.toJson(Map.of("result", run(gson.fromJson(lines.nextLine(), Call.class)))));
            } catch (Throwable failure) {
                failure.printStackTrace();
                results.println(gson.toJson(Map.of("error", failure.toString())));
            }
        }
        System.exit(0);
    }
}
