package io.runnel.clients;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.UUID;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.EnvironmentVariableCredentialsProvider;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.core.async.AsyncRequestBody;
import software.amazon.awssdk.core.async.AsyncResponseTransformer;
import software.amazon.awssdk.core.checksums.RequestChecksumCalculation;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.s3.S3AsyncClient;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.ChecksumMode;
import software.amazon.awssdk.services.s3.model.NoSuchBucketException;
import software.amazon.awssdk.services.s3.model.NoSuchKeyException;
import software.amazon.awssdk.services.s3.model.ObjectIdentifier;
import software.amazon.awssdk.services.s3.model.S3Exception;
import software.amazon.awssdk.services.s3.model.S3Object;
import software.amazon.awssdk.services.s3.presigner.S3Presigner;

/** The S3 clients. Over HTTP they sign each chunk of an upload, which boto3 and the AWS CLI never do. */
@Timeout(300)
class BucketsTest {
  private static final String KEY = "year=2026/größe + 100%.bin";
  private static final long PART_BYTES = 5 << 20;

  private final Nodes nodes = new Nodes();
  private final Nodes.Spread<S3Client> s3 = nodes.clients(S3Client::builder);
  private final String bucket = "java-" + UUID.randomUUID();

  @BeforeEach
  void createBucket() {
    s3.next().createBucket(r -> r.bucket(bucket));
  }

  @ParameterizedTest
  @Tag("plain-http")
  @CsvSource({"WHEN_SUPPORTED, STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER", "WHEN_REQUIRED, STREAMING-AWS4-HMAC-SHA256-PAYLOAD"})
  void signedChunks(RequestChecksumCalculation checksums, String bodyForm) {
    Nodes.Spread<S3Client> writers = nodes.clients(() -> S3Client.builder().requestChecksumCalculation(checksums));
    for (int size : new int[] {0, 1, 128 << 10, 300_000}) { // a chunk has 128 KiB
      writers.next().putObject(r -> r.bucket(bucket).key(KEY), RequestBody.fromBytes(bytes(size)));
      assertArrayEquals(bytes(size), get(KEY));
    }
    assertTrue(nodes.payloadHashes.contains(bodyForm), nodes.payloadHashes.toString());
    var range = s3.next().getObjectAsBytes(r -> r.bucket(bucket).key(KEY).range("bytes=10-19"));
    assertArrayEquals(Arrays.copyOfRange(bytes(300_000), 10, 20), range.asByteArray());
  }

  @Test
  void multipartUploadCopyAndDownload() {
    Nodes.Spread<S3AsyncClient> inParts = nodes.clients(() -> S3AsyncClient.builder().multipartEnabled(true)
        .multipartConfiguration(c -> c.thresholdInBytes(PART_BYTES).minimumPartSizeInBytes(PART_BYTES)));
    byte[] data = bytes(11 << 20);
    var put = inParts.next().putObject(r -> r.bucket(bucket).key(KEY), AsyncRequestBody.fromBytes(data)).join();
    assertTrue(put.eTag().endsWith("-3\""), put.eTag());
    inParts.next().copyObject(r -> r.sourceBucket(bucket).sourceKey(KEY).destinationBucket(bucket).destinationKey("copy")).join();
    assertArrayEquals(data, get("copy"));
    assertArrayEquals(data, inParts.next().getObject(r -> r.bucket(bucket).key(KEY), AsyncResponseTransformer.toBytes()).join().asByteArray());
  }

  @Test
  void listAndDelete() {
    var keys = List.of("a&b<c>", "b.txt", "b/c", KEY);
    keys.forEach(key -> s3.next().putObject(r -> r.bucket(bucket).key(key), RequestBody.fromString(key)));
    assertEquals(keys, s3.next().listObjectsV2Paginator(r -> r.bucket(bucket).maxKeys(3)).contents().stream().map(S3Object::key).toList());
    s3.next().deleteObjects(r -> r.bucket(bucket).delete(d -> d.objects(keys.stream().map(k -> ObjectIdentifier.builder().key(k).build()).toList())));
    assertThrows(NoSuchKeyException.class, () -> get(KEY));
    s3.next().deleteBucket(r -> r.bucket(bucket));
    assertThrows(NoSuchBucketException.class, () -> get(KEY));
  }

  @Test
  void presignedUrl() throws Exception {
    s3.next().putObject(r -> r.bucket(bucket).key(KEY), RequestBody.fromBytes(bytes(100)));
    try (var presigner = S3Presigner.builder().endpointOverride(Nodes.ENDPOINTS.get(0)).region(Region.US_EAST_1)
            .credentialsProvider(EnvironmentVariableCredentialsProvider.create()).build();
        var body = presigner.presignGetObject(p -> p.signatureDuration(Duration.ofHours(1)).getObjectRequest(r -> r.bucket(bucket).key(KEY)))
            .url().openStream()) {
      assertArrayEquals(bytes(100), body.readAllBytes());
    }
  }

  @Test
  @Tag("strict")
  void wrongSecretStoresNothing() {
    var wrong = StaticCredentialsProvider.create(AwsBasicCredentials.create(System.getenv("AWS_ACCESS_KEY_ID"), "wrong"));
    var rejected = assertThrows(S3Exception.class, () -> s3.next()
        .putObject(r -> r.bucket(bucket).key(KEY).overrideConfiguration(o -> o.credentialsProvider(wrong)), RequestBody.fromString("data")));
    assertEquals("SignatureDoesNotMatch", rejected.awsErrorDetails().errorCode());
    assertThrows(NoSuchKeyException.class, () -> get(KEY));
  }

  private byte[] get(String key) {
    return s3.next().getObjectAsBytes(r -> r.bucket(bucket).key(key).checksumMode(ChecksumMode.ENABLED)).asByteArray();
  }

  private static byte[] bytes(int size) {
    byte[] data = new byte[size];
    new Random(size).nextBytes(data);
    return data;
  }
}
