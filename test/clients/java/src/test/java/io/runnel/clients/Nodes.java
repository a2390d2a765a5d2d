package io.runnel.clients;

import java.net.URI;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import software.amazon.awssdk.auth.credentials.EnvironmentVariableCredentialsProvider;
import software.amazon.awssdk.awscore.client.builder.AwsClientBuilder;
import software.amazon.awssdk.core.interceptor.Context;
import software.amazon.awssdk.core.interceptor.ExecutionAttributes;
import software.amazon.awssdk.core.interceptor.ExecutionInterceptor;
import software.amazon.awssdk.regions.Region;

/** Where the nodes under test are, and what clients sent them. */
final class Nodes implements ExecutionInterceptor {
  static final List<URI> ENDPOINTS =
      Arrays.stream(System.getenv("RUNNEL_ENDPOINTS").split(",")).map(URI::create).toList();

  final List<String> contentTypes = new CopyOnWriteArrayList<>();
  final List<String> payloadHashes = new CopyOnWriteArrayList<>();

  /** One client for each node. */
  <B extends AwsClientBuilder<B, C>, C> Spread<C> clients(java.util.function.Supplier<B> builder) {
    var credentials = EnvironmentVariableCredentialsProvider.create();
    return new Spread<>(ENDPOINTS.stream().map(endpoint -> builder.get()
        .endpointOverride(endpoint)
        .region(Region.US_EAST_1)
        .credentialsProvider(credentials)
        .overrideConfiguration(o -> o.addExecutionInterceptor(this))
        .build()).toList());
  }

  @Override
  public void beforeTransmission(Context.BeforeTransmission context, ExecutionAttributes attributes) {
    context.httpRequest().firstMatchingHeader("Content-Type").ifPresent(contentTypes::add);
    context.httpRequest().firstMatchingHeader("x-amz-content-sha256").ifPresent(payloadHashes::add);
  }

  /** Hands out clients in turn, so that one call follows another on another node. */
  static final class Spread<C> {
    private final List<C> clients;
    private final AtomicInteger turn = new AtomicInteger();

    private Spread(List<C> clients) {
      this.clients = clients;
    }

    C next() {
      return clients.get(Math.floorMod(turn.getAndIncrement(), clients.size()));
    }
  }
}
