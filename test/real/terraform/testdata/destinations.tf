resource "aws_kinesis_firehose_delivery_stream" "redshift" {
  name        = "redshift"
  destination = "redshift"
  redshift_configuration {
    role_arn           = local.role
    cluster_jdbcurl    = "jdbc:postgresql://${local.server}/shop"
    username           = local.full ? null : "ann"
    password           = local.full ? null : "Password1"
    data_table_name    = "orders"
    data_table_columns = local.full ? "id,day" : null
    copy_options       = local.full ? "json 'auto'" : null
    retry_duration     = local.full ? 10 : null
    s3_backup_mode     = var.step >= 2 ? "Enabled" : "Disabled"
    s3_configuration {
      role_arn           = local.role
      bucket_arn         = local.bucket
      prefix             = local.full ? "failed/" : null
      compression_format = local.full ? "GZIP" : null
    }
    dynamic "s3_backup_configuration" {
      for_each = local.from2
      content {
        role_arn   = local.role
        bucket_arn = local.bucket
      }
    }
    dynamic "secrets_manager_configuration" {
      for_each = local.from2
      content {
        enabled    = local.full
        secret_arn = local.full ? local.secret : null
        role_arn   = local.full ? local.role : null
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
    dynamic "cloudwatch_logging_options" {
      for_each = local.from2
      content {
        enabled         = local.full
        log_group_name  = local.full ? "group" : null
        log_stream_name = local.full ? "stream" : null
      }
    }
  }
}

resource "aws_kinesis_firehose_delivery_stream" "elasticsearch" {
  name        = "elasticsearch"
  destination = "elasticsearch"
  elasticsearch_configuration {
    role_arn              = local.role
    cluster_endpoint      = "https://${local.server}"
    index_name            = "clicks"
    buffering_size        = local.full ? 2 : null
    buffering_interval    = local.full ? 0 : null
    retry_duration        = local.full ? 10 : null
    index_rotation_period = local.full ? "NoRotation" : null
    type_name             = local.full ? "click" : null
    s3_configuration {
      role_arn           = local.role
      bucket_arn         = local.bucket
      prefix             = local.full ? "failed/" : null
      compression_format = local.full ? "GZIP" : null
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
    dynamic "cloudwatch_logging_options" {
      for_each = local.from2
      content {
        enabled         = local.full
        log_group_name  = local.full ? "group" : null
        log_stream_name = local.full ? "stream" : null
      }
    }
  }
}

resource "aws_kinesis_firehose_delivery_stream" "opensearch" {
  name        = "opensearch"
  destination = "opensearch"
  opensearch_configuration {
    role_arn              = local.role
    cluster_endpoint      = "https://${local.server}"
    index_name            = "clicks"
    buffering_size        = local.full ? 2 : null
    buffering_interval    = local.full ? 0 : null
    retry_duration        = local.full ? 10 : null
    index_rotation_period = local.full ? "NoRotation" : null
    s3_backup_mode        = "AllDocuments"
    s3_configuration {
      role_arn           = local.role
      bucket_arn         = local.bucket
      prefix             = local.full ? "failed/" : null
      compression_format = local.full ? "GZIP" : null
    }
    dynamic "document_id_options" {
      for_each = local.from2
      content {
        default_document_id_format = local.full ? "NO_DOCUMENT_ID" : "FIREHOSE_DEFAULT"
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

resource "aws_kinesis_firehose_delivery_stream" "serverless" {
  name        = "serverless"
  destination = "opensearchserverless"
  opensearchserverless_configuration {
    role_arn            = local.role
    collection_endpoint = "https://${local.server}"
    index_name          = "clicks"
    buffering_size      = local.full ? 2 : null
    buffering_interval  = local.full ? 0 : null
    retry_duration      = local.full ? 10 : null
    s3_configuration {
      role_arn           = local.role
      bucket_arn         = local.bucket
      prefix             = local.full ? "failed/" : null
      compression_format = local.full ? "GZIP" : null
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

resource "aws_kinesis_firehose_delivery_stream" "splunk" {
  name        = "splunk"
  destination = "splunk"
  splunk_configuration {
    hec_endpoint               = "https://${local.server}"
    hec_token                  = local.full ? null : "token-${var.step}"
    hec_endpoint_type          = local.full ? "Event" : null
    hec_acknowledgment_timeout = local.full ? 200 : null
    buffering_size             = local.full ? 2 : null
    buffering_interval         = local.full ? 0 : null
    retry_duration             = local.full ? 10 : null
    s3_backup_mode             = var.step >= 2 ? "AllEvents" : "FailedEventsOnly"
    s3_configuration {
      role_arn           = local.role
      bucket_arn         = local.bucket
      prefix             = local.full ? "failed/" : null
      compression_format = local.full ? "GZIP" : null
    }
    dynamic "secrets_manager_configuration" {
      for_each = local.from2
      content {
        enabled    = local.full
        secret_arn = local.full ? local.secret : null
        role_arn   = local.full ? local.role : null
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

resource "aws_kinesis_firehose_delivery_stream" "http" {
  name        = "http"
  destination = "http_endpoint"
  http_endpoint_configuration {
    role_arn           = local.role
    url                = "https://${local.server}/in?table=logs"
    access_key         = local.full ? null : "key"
    name               = local.full ? "logs" : null
    s3_backup_mode     = local.full ? "AllData" : null
    buffering_size     = local.full ? 2 : null
    buffering_interval = local.full ? 0 : null
    retry_duration     = local.full ? 10 : null
    s3_configuration {
      role_arn           = local.role
      bucket_arn         = local.bucket
      prefix             = local.full ? "failed/" : null
      compression_format = local.full ? "GZIP" : null
    }
    dynamic "request_configuration" {
      for_each = local.from2
      content {
        content_encoding = local.full ? "GZIP" : null
        dynamic "common_attributes" {
          for_each = local.in2
          content {
            name  = "stage"
            value = "test"
          }
        }
      }
    }
    dynamic "secrets_manager_configuration" {
      for_each = local.from2
      content {
        enabled    = local.full
        secret_arn = local.full ? local.secret : null
        role_arn   = local.full ? local.role : null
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

resource "aws_kinesis_firehose_delivery_stream" "iceberg" {
  name        = "iceberg"
  destination = "iceberg"
  iceberg_configuration {
    role_arn           = local.role
    catalog_arn        = "arn:aws:glue:us-east-1:000000000000:catalog"
    buffering_size     = local.full ? 2 : null
    buffering_interval = local.full ? 0 : null
    retry_duration     = local.full ? 10 : null
    s3_configuration {
      role_arn           = local.role
      bucket_arn         = local.bucket
      prefix             = local.full ? "failed/" : null
      compression_format = local.full ? "GZIP" : null
    }
    destination_table_configuration {
      database_name = "shop"
      table_name    = "orders"
      unique_keys   = local.full ? ["id"] : null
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
    dynamic "cloudwatch_logging_options" {
      for_each = local.from2
      content {
        enabled         = local.full
        log_group_name  = local.full ? "group" : null
        log_stream_name = local.full ? "stream" : null
      }
    }
  }
}
