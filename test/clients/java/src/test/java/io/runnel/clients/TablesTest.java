package io.runnel.clients;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static software.amazon.awssdk.services.dynamodb.model.AttributeValue.fromB;
import static software.amazon.awssdk.services.dynamodb.model.AttributeValue.fromN;
import static software.amazon.awssdk.services.dynamodb.model.AttributeValue.fromS;

import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import software.amazon.awssdk.core.SdkBytes;
import software.amazon.awssdk.services.dynamodb.DynamoDbClient;
import software.amazon.awssdk.services.dynamodb.model.AttributeValue;
import software.amazon.awssdk.services.dynamodb.model.CancellationReason;
import software.amazon.awssdk.services.dynamodb.model.ConditionalCheckFailedException;
import software.amazon.awssdk.services.dynamodb.model.ResourceNotFoundException;
import software.amazon.awssdk.services.dynamodb.model.TransactionCanceledException;

/** The DynamoDB client, which verifies the CRC32 of each response and decodes the members of errors. */
@Timeout(300)
class TablesTest {
  private static final Map<String, AttributeValue> KEY = Map.of("id", fromS("größe"));
  private static final Map<String, AttributeValue> ITEM =
      Map.of("id", KEY.get("id"), "rate", fromN("0.1"), "blob", fromB(SdkBytes.fromByteArray(new byte[] {0, -1})));

  private final Nodes.Spread<DynamoDbClient> dynamo = new Nodes().clients(DynamoDbClient::builder);
  private final String table = "java-" + UUID.randomUUID();

  @BeforeEach
  void createTable() {
    dynamo.next().createTable(r -> r.tableName(table).billingMode("PAY_PER_REQUEST")
        .attributeDefinitions(a -> a.attributeName("id").attributeType("S")).keySchema(k -> k.attributeName("id").keyType("HASH")));
    dynamo.next().waiter().waitUntilTableExists(r -> r.tableName(table));
    dynamo.next().putItem(r -> r.tableName(table).item(ITEM));
  }

  @Test
  void arithmeticIsExact() {
    dynamo.next().updateItem(r -> r.tableName(table).key(KEY).updateExpression("SET faster = rate + :more")
        .expressionAttributeValues(Map.of(":more", fromN("2E-1"))));
    assertEquals(fromN("0.3"), dynamo.next().getItem(r -> r.tableName(table).key(KEY).consistentRead(true)).item().get("faster"));
  }

  @Test
  void errorsCarryTheirMembers() {
    assertThrows(ResourceNotFoundException.class, () -> dynamo.next().describeTable(r -> r.tableName("absent")));
    var failed = assertThrows(ConditionalCheckFailedException.class, () -> dynamo.next()
        .putItem(r -> r.tableName(table).item(KEY).conditionExpression("attribute_not_exists(id)").returnValuesOnConditionCheckFailure("ALL_OLD")));
    assertEquals(ITEM, failed.item());
    var canceled = assertThrows(TransactionCanceledException.class, () -> dynamo.next().transactWriteItems(r -> r.transactItems(
        i -> i.put(p -> p.tableName(table).item(Map.of("id", fromS("other")))),
        i -> i.conditionCheck(c -> c.tableName(table).key(KEY).conditionExpression("attribute_not_exists(id)")))));
    assertEquals(List.of("None", "ConditionalCheckFailed"), canceled.cancellationReasons().stream().map(CancellationReason::code).toList());
    assertEquals(List.of(ITEM), dynamo.next().scanPaginator(r -> r.tableName(table).limit(1).consistentRead(true)).items().stream().toList());
  }
}
