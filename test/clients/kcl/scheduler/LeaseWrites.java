import software.amazon.awssdk.core.interceptor.Context;
import software.amazon.awssdk.core.interceptor.ExecutionAttributes;
import software.amazon.awssdk.core.interceptor.ExecutionInterceptor;
import software.amazon.awssdk.services.dynamodb.model.UpdateItemRequest;

/** Prints each acknowledged renewal and checkpoint: the writes from which a worker concludes that it still holds a lease. */
final class LeaseWrites implements ExecutionInterceptor {
  private static final String COUNTER = "leaseCounter";

  @Override
  public void afterExecution(Context.AfterExecution context, ExecutionAttributes attributes) {
    if (context.request() instanceof UpdateItemRequest update && update.expected().containsKey(COUNTER)
        && update.attributeUpdates().containsKey(COUNTER) && !update.attributeUpdates().containsKey("leaseOwner")) {
      System.out.println("held " + update.key().get("leaseKey").s() + " " + update.expected().get(COUNTER).value().n());
    }
  }
}
