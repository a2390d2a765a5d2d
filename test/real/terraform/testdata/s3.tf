resource "aws_kinesis_firehose_delivery_stream" "plain" {
  name        = "plain"
  destination = "extended_s3"
  extended_s3_configuration {
    role_arn            = local.role
    bucket_arn          = local.bucket
    prefix              = local.full ? "in/!{timestamp:yyyy}/" : null
    error_output_prefix = local.full ? "failed/!{firehose:error-output-type}/" : null
    buffering_size      = local.full ? 1 : null
    buffering_interval  = local.full ? 0 : null
    custom_time_zone    = local.full ? "Asia/Tokyo" : null
    file_extension      = local.full ? ".json.gz" : null
    compression_format  = ["Snappy", "GZIP", "HADOOP_SNAPPY"][var.step - 1]
    dynamic "cloudwatch_logging_options" {
      for_each = local.from2
      content {
        enabled         = local.full
        log_group_name  = local.full ? "group" : null
        log_stream_name = local.full ? "stream" : null
      }
    }
    dynamic "processing_configuration" {
      for_each = local.from2
      content {
        enabled = local.full
        dynamic "processors" {
          for_each = local.in2
          content {
            type = "AppendDelimiterToRecord"
          }
        }
      }
    }
  }
}

resource "aws_kinesis_firehose_delivery_stream" "parquet" {
  name        = "parquet"
  destination = "extended_s3"
  extended_s3_configuration {
    role_arn       = local.role
    bucket_arn     = local.bucket
    buffering_size = 64
    data_format_conversion_configuration {
      enabled = var.step < 3
      input_format_configuration {
        deserializer {
          open_x_json_ser_de {
            case_insensitive                         = local.full ? false : null
            column_to_json_key_mappings              = local.full ? { id = "ID" } : null
            convert_dots_in_json_keys_to_underscores = local.full ? true : null
          }
        }
      }
      output_format_configuration {
        serializer {
          parquet_ser_de {
            compression                   = local.full ? "GZIP" : null
            enable_dictionary_compression = local.full ? true : null
            writer_version                = local.full ? "V2" : null
            max_padding_bytes             = local.full ? 8 : null
          }
        }
      }
      schema_configuration {
        role_arn      = local.role
        database_name = aws_glue_catalog_table.orders.database_name
        table_name    = aws_glue_catalog_table.orders.name
        version_id    = local.full ? "0" : null
        region        = local.full ? "us-east-1" : null
      }
    }
  }
}

resource "aws_kinesis_firehose_delivery_stream" "orc" {
  name        = "orc"
  destination = "extended_s3"
  extended_s3_configuration {
    role_arn       = local.role
    bucket_arn     = local.bucket
    buffering_size = 64
    dynamic "data_format_conversion_configuration" {
      for_each = var.step < 3 ? [1] : []
      content {
        enabled = local.full
        input_format_configuration {
          deserializer {
            hive_json_ser_de {
              timestamp_formats = local.full ? ["millis"] : null
            }
          }
        }
        output_format_configuration {
          serializer {
            orc_ser_de {
              compression              = local.full ? "ZLIB" : null
              dictionary_key_threshold = local.full ? 1 : null
              padding_tolerance        = local.full ? 0.25 : null
              format_version           = local.full ? "V0_11" : null
            }
          }
        }
        schema_configuration {
          role_arn      = local.role
          database_name = aws_glue_catalog_table.orders.database_name
          table_name    = aws_glue_catalog_table.orders.name
          version_id    = local.full ? "0" : null
          region        = local.full ? "us-east-1" : null
        }
      }
    }
  }
}

resource "aws_kinesis_firehose_delivery_stream" "partitioned" {
  name        = "partitioned"
  destination = "extended_s3"
  extended_s3_configuration {
    role_arn            = local.role
    bucket_arn          = local.bucket
    buffering_size      = 64
    prefix              = "${var.step}/!{partitionKeyFromQuery:id}/"
    error_output_prefix = "failed/"
    dynamic_partitioning_configuration {
      enabled        = true
      retry_duration = local.full ? 10 : null
    }
    processing_configuration {
      enabled = true
      processors {
        type = "RecordDeAggregation"
        parameters {
          parameter_name  = "SubRecordType"
          parameter_value = "JSON"
        }
      }
      processors {
        type = "MetadataExtraction"
        parameters {
          parameter_name  = "JsonParsingEngine"
          parameter_value = "JQ-1.6"
        }
        parameters {
          parameter_name  = "MetadataExtractionQuery"
          parameter_value = "{id: .id${var.step}}"
        }
      }
      processors {
        type = "AppendDelimiterToRecord"
      }
    }
  }
}

resource "aws_kinesis_firehose_delivery_stream" "unpartitioned" {
  name        = "unpartitioned"
  destination = "extended_s3"
  extended_s3_configuration {
    role_arn   = local.role
    bucket_arn = local.bucket
    prefix     = "${var.step}/"
    dynamic_partitioning_configuration {
      enabled = false
    }
    processing_configuration {
      enabled = false
    }
  }
}

resource "aws_kinesis_firehose_delivery_stream" "processed" {
  name        = "processed"
  destination = "extended_s3"
  extended_s3_configuration {
    role_arn   = local.role
    bucket_arn = local.bucket
    processing_configuration {
      enabled = var.step < 3
      processors {
        type = "Decompression"
        parameters {
          parameter_name  = "CompressionFormat"
          parameter_value = "GZIP"
        }
      }
      processors {
        type = "Lambda"
        parameters {
          parameter_name  = "LambdaArn"
          parameter_value = "arn:aws:lambda:us-east-1:000000000000:function:f:$LATEST"
        }
        parameters {
          parameter_name  = "NumberOfRetries"
          parameter_value = var.step + 3
        }
      }
    }
  }
}

resource "aws_kinesis_firehose_delivery_stream" "backed_up" {
  name        = "backed_up"
  destination = "extended_s3"
  extended_s3_configuration {
    role_arn       = local.role
    bucket_arn     = local.bucket
    s3_backup_mode = var.step >= 2 ? "Enabled" : "Disabled"
    dynamic "s3_backup_configuration" {
      for_each = local.from2
      content {
        role_arn       = local.role
        bucket_arn     = local.bucket
        prefix         = local.full ? "raw/" : null
        buffering_size = local.full ? 10 : null
      }
    }
  }
}

resource "aws_kinesis_firehose_delivery_stream" "encrypted" {
  name        = "encrypted"
  destination = "extended_s3"
  server_side_encryption {
    enabled = !local.full
  }
  extended_s3_configuration {
    role_arn   = local.role
    bucket_arn = local.bucket
  }
}

resource "aws_kinesis_stream" "source" {
  name        = "source"
  shard_count = 1
}

resource "aws_kinesis_firehose_delivery_stream" "sourced" {
  name        = "sourced"
  destination = "extended_s3"
  kinesis_source_configuration {
    role_arn           = local.role
    kinesis_stream_arn = aws_kinesis_stream.source.arn
  }
  extended_s3_configuration {
    role_arn   = local.role
    bucket_arn = local.bucket
    prefix     = "${var.step}/"
  }
}
