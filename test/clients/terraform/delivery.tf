# A Glue catalog, and delivery streams. run.sh applies this with main.tf, so it
# runs while the provider waits for the streams. test/real/terraform covers every destination.

locals {
  role    = "arn:aws:iam::000000000000:role/any"
  bucket  = "arn:aws:s3:::terraform"
  server  = "https://127.0.0.1:9" # no record is put, so nothing connects to it
  changed = var.team != "a"
}

resource "aws_glue_catalog_database" "shop" {
  name        = "shop"
  description = "of team ${var.team}"
  tags        = local.changed ? {} : { stage = "new" }
}

resource "aws_glue_catalog_table" "orders" {
  name          = "orders"
  database_name = aws_glue_catalog_database.shop.name
  storage_descriptor {
    columns {
      name = "id"
      type = local.changed ? "bigint" : "int"
    }
  }
}

resource "aws_glue_registry" "events" {
  registry_name = "events"
  description   = "of team ${var.team}"
}

resource "aws_glue_schema" "order" {
  schema_name       = "order"
  registry_arn      = aws_glue_registry.events.arn
  data_format       = "AVRO"
  compatibility     = local.changed ? "BACKWARD" : "NONE"
  schema_definition = jsonencode({ type = "record", name = "order", fields = [{ name = "id", type = local.changed ? "long" : "int" }] })
}

resource "aws_kinesis_firehose_delivery_stream" "parquet" {
  name        = "parquet"
  destination = "extended_s3"
  extended_s3_configuration {
    role_arn       = local.role
    bucket_arn     = local.bucket
    prefix         = "${var.team}/"
    buffering_size = 64
    data_format_conversion_configuration {
      input_format_configuration {
        deserializer {
          open_x_json_ser_de {}
        }
      }
      output_format_configuration {
        serializer {
          parquet_ser_de {}
        }
      }
      schema_configuration {
        role_arn      = local.role
        database_name = aws_glue_catalog_table.orders.database_name
        table_name    = aws_glue_catalog_table.orders.name
      }
    }
  }
}

resource "aws_kinesis_firehose_delivery_stream" "opensearch" {
  name        = "opensearch"
  destination = "opensearch"
  opensearch_configuration {
    role_arn         = local.role
    cluster_endpoint = local.server
    index_name       = var.team
    s3_configuration {
      role_arn   = local.role
      bucket_arn = local.bucket
    }
  }
}

resource "aws_kinesis_firehose_delivery_stream" "splunk" {
  name        = "splunk"
  destination = "splunk"
  splunk_configuration {
    hec_endpoint = local.server
    hec_token    = "token-${var.team}"
    s3_configuration {
      role_arn   = local.role
      bucket_arn = local.bucket
    }
  }
}

resource "aws_kinesis_firehose_delivery_stream" "http" {
  name        = "http"
  destination = "http_endpoint"
  http_endpoint_configuration {
    role_arn   = local.role
    url        = "${local.server}/in?team=${var.team}"
    access_key = "key"
    s3_configuration {
      role_arn   = local.role
      bucket_arn = local.bucket
    }
  }
}
