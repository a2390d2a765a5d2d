resource "aws_glue_catalog_database" "shop" {
  name         = "shop"
  description  = local.full ? "orders" : null
  location_uri = local.full ? "s3://lake/shop/" : null
  parameters   = local.full ? { owner = "ann" } : null
  tags         = { step = var.step }
  dynamic "create_table_default_permission" {
    for_each = local.from2
    content {
      permissions = ["SELECT"]
      principal { data_lake_principal_identifier = "IAM_ALLOWED_PRINCIPALS" }
    }
  }
}

resource "aws_glue_catalog_table" "bare" {
  name          = "bare"
  database_name = aws_glue_catalog_database.shop.name
  description   = "step ${var.step}"
}

resource "aws_glue_catalog_table" "orders" {
  name          = "orders"
  database_name = aws_glue_catalog_database.shop.name
  table_type    = local.full ? "EXTERNAL_TABLE" : null
  owner         = local.full ? "ann" : null
  retention     = local.full ? 7 : null
  parameters    = local.full ? { EXTERNAL = "TRUE" } : null
  partition_keys {
    name    = "day"
    type    = "string"
    comment = local.full ? "in UTC" : null
  }
  partition_index {
    index_name = "by_day"
    keys       = ["day"]
  }
  storage_descriptor {
    location          = local.full ? "s3://lake/shop/orders/" : null
    input_format      = local.full ? "org.apache.hadoop.hive.ql.io.parquet.MapredParquetInputFormat" : null
    output_format     = local.full ? "org.apache.hadoop.hive.ql.io.parquet.MapredParquetOutputFormat" : null
    bucket_columns    = local.full ? ["id"] : null
    number_of_buckets = local.full ? 4 : null
    compressed        = local.full
    columns {
      name = "id"
      type = "bigint"
    }
    columns {
      name = "customerInfo"
      type = "struct<firstName:string, tags:array<string>>"
    }
    dynamic "ser_de_info" {
      for_each = local.from2
      content {
        serialization_library = local.full ? "org.apache.hadoop.hive.ql.io.parquet.serde.ParquetHiveSerDe" : null
        parameters            = { "serialization.format" = 1 }
      }
    }
    dynamic "sort_columns" {
      for_each = local.in2
      content {
        column     = "id"
        sort_order = 0
      }
    }
    dynamic "skewed_info" {
      for_each = local.in2
      content {
        skewed_column_names  = ["id"]
        skewed_column_values = ["0"]
      }
    }
  }
}

resource "aws_glue_registry" "events" {
  registry_name = "events"
  description   = [null, "of the shop", "of all shops"][var.step - 1] # the provider cannot remove it
}

resource "aws_glue_schema" "avro" {
  schema_name       = "avro"
  registry_arn      = aws_glue_registry.events.arn
  description       = local.full ? "an order" : null
  data_format       = "AVRO"
  compatibility     = ["NONE", "BACKWARD_ALL", "FULL"][var.step - 1]
  schema_definition = jsonencode({ type = "record", name = "order", fields = [for i in range(var.step) : { name = "f${i}", type = "int", default = 0 }] })
}

resource "aws_glue_schema" "json" {
  schema_name       = "json"
  registry_arn      = aws_glue_registry.events.arn
  data_format       = "JSON"
  compatibility     = "NONE"
  schema_definition = jsonencode({ type = "object", maxProperties = var.step })
  tags              = { step = var.step }
}

resource "aws_glue_partition" "day" {
  database_name    = aws_glue_catalog_database.shop.name
  table_name       = aws_glue_catalog_table.orders.name
  partition_values = ["2026-01-01"]
  parameters       = { step = var.step }
  storage_descriptor {
    location     = "s3://lake/shop/orders/${var.step}/"
    input_format = "org.apache.hadoop.mapred.TextInputFormat"
  }
}

resource "aws_glue_crawler" "orders" {
  name          = "orders"
  role          = "arn:aws:iam::000000000000:role/any"
  database_name = aws_glue_catalog_database.shop.name
  description   = [null, "finds orders", "finds all orders"][var.step - 1] # the provider cannot remove it
  schedule      = local.full ? "cron(0 1 * * ? 2199)" : null
  table_prefix  = local.full ? "raw_" : null
  configuration = local.full ? jsonencode({ Version = 1, Grouping = { TableGroupingPolicy = "CombineCompatibleSchemas" } }) : null
  tags          = { step = var.step }
  s3_target {
    path        = "s3://lake/shop/orders"
    exclusions  = local.full ? ["**.tmp"] : null
    sample_size = local.full ? 10 : null
  }
  dynamic "schema_change_policy" {
    for_each = local.from2
    content {
      delete_behavior = local.full ? "LOG" : null
      update_behavior = local.full ? "LOG" : null
    }
  }
  dynamic "recrawl_policy" {
    for_each = local.from2
    content { recrawl_behavior = local.full ? "CRAWL_NEW_FOLDERS_ONLY" : null }
  }
}
