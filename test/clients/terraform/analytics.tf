# SQL applications through both versions of the API. They are running when they are changed.

locals {
  analytics_role = "arn:aws:iam::000000000000:role/${var.team}"
  analytics_code = <<-SQL
    CREATE OR REPLACE STREAM "RESULTS" (item VARCHAR(8), team VARCHAR(4));
    CREATE OR REPLACE PUMP "COPY" AS INSERT INTO "RESULTS"
      SELECT STREAM "item", '${var.team}' FROM "ORDERS_001";
  SQL
}

resource "aws_kinesis_analytics_application" "empty" {
  name = "empty"
}

resource "aws_kinesis_analytics_application" "running" {
  name              = "running"
  description       = "Copies orders"
  code              = local.analytics_code
  start_application = true
  tags              = local.changed ? {} : { "runnel:rowtime" = "arrival" }

  cloudwatch_logging_options {
    log_stream_arn = "arn:aws:logs:us-east-1:000000000000:log-group:sql:log-stream:${var.team}"
    role_arn       = local.analytics_role
  }

  inputs {
    name_prefix = "ORDERS"
    kinesis_stream {
      resource_arn = aws_kinesis_stream.plain.arn
      role_arn     = local.analytics_role
    }
    parallelism {
      count = local.changed ? 42 : 1
    }
    starting_position_configuration {
      starting_position = "TRIM_HORIZON"
    }
    schema {
      record_columns {
        name     = "item"
        mapping  = local.changed ? "MAPPING-2" : "$.item"
        sql_type = "varchar(8)"
      }
      record_format {
        mapping_parameters {
          json {
            record_row_path = local.changed ? "$path.to.record" : "$"
          }
        }
      }
    }
  }

  outputs {
    name = "RESULTS"
    kinesis_stream {
      resource_arn = aws_kinesis_stream.on_demand.arn
      role_arn     = local.analytics_role
    }
    schema {
      record_format_type = local.changed ? "CSV" : "JSON"
    }
  }

  reference_data_sources {
    table_name = "TABLE-1"
    s3 {
      bucket_arn = aws_s3_bucket.lake.arn
      file_key   = local.changed ? "missing" : aws_s3_object.owner.key
      role_arn   = local.analytics_role
    }
    schema {
      record_encoding = "UTF-8"
      record_columns {
        name     = "team"
        sql_type = "VARCHAR(4)"
      }
      record_format {
        mapping_parameters {
          csv {
            record_column_delimiter = ","
            record_row_delimiter    = local.changed ? "|" : "\n"
          }
        }
      }
    }
  }
}

# An application that is not started may name functions that the server lacks.
resource "aws_kinesis_analytics_application" "functions" {
  name = "functions"
  code = "SELECT 1;\n"

  inputs {
    name_prefix = "ORDERS"
    kinesis_firehose {
      resource_arn = "arn:aws:firehose:us-east-1:000000000000:deliverystream/${var.team}"
      role_arn     = local.analytics_role
    }
    dynamic "processing_configuration" {
      for_each = local.changed ? [] : [1]
      content {
        lambda {
          resource_arn = "arn:aws:lambda:us-east-1:000000000000:function:parse:$LATEST"
          role_arn     = local.analytics_role
        }
      }
    }
    schema {
      record_columns {
        name     = "item"
        sql_type = "INTEGER"
      }
      record_format {
        mapping_parameters {
          json {
            record_row_path = "$"
          }
        }
      }
    }
  }

  outputs {
    name = "error_stream"
    lambda {
      resource_arn = "arn:aws:lambda:us-east-1:000000000000:function:${var.team}"
      role_arn     = local.analytics_role
    }
    schema {
      record_format_type = "JSON"
    }
  }
}

resource "aws_kinesisanalyticsv2_application" "empty" {
  name                   = "empty-v2"
  runtime_environment    = "SQL-1_0"
  service_execution_role = local.analytics_role
}

resource "aws_kinesisanalyticsv2_application" "running" {
  name                   = "running-v2"
  runtime_environment    = "SQL-1_0"
  service_execution_role = local.analytics_role
  start_application      = !local.changed

  application_configuration {
    application_code_configuration {
      code_content_type = "PLAINTEXT"
      code_content {
        text_content = local.analytics_code
      }
    }

    sql_application_configuration {
      input {
        name_prefix = "ORDERS"
        kinesis_streams_input {
          resource_arn = aws_kinesis_stream.plain.arn
        }
        input_starting_position_configuration {
          input_starting_position = "NOW"
        }
        input_schema {
          record_column {
            name     = "item"
            mapping  = "$.${var.team}"
            sql_type = "VARCHAR(8)"
          }
          record_format {
            record_format_type = "JSON"
            mapping_parameters {
              json_mapping_parameters {
                record_row_path = "$"
              }
            }
          }
        }
      }

      output {
        name = "RESULTS"
        kinesis_firehose_output {
          resource_arn = "arn:aws:firehose:us-east-1:000000000000:deliverystream/${var.team}"
        }
        destination_schema {
          record_format_type = "JSON"
        }
      }
    }
  }
}
