# A bucket with an object, and a table whose changes go to a stream.

data "aws_caller_identity" "current" {}

resource "aws_s3_bucket" "lake" {
  bucket = "lake-${data.aws_caller_identity.current.account_id}"
  tags   = local.changed ? {} : { stage = "new" }
}

resource "aws_s3_object" "owner" {
  bucket       = aws_s3_bucket.lake.id
  key          = "about/owner.txt"
  content      = var.team
  content_type = "text/plain"
  etag         = md5(var.team)
  metadata     = { team = var.team }
}

resource "aws_dynamodb_table" "readings" {
  name         = "readings"
  billing_mode = "PAY_PER_REQUEST"
  hash_key     = "sensor"
  range_key    = "time"
  tags         = local.changed ? {} : { stage = "new" }

  dynamic "attribute" {
    for_each = { sensor = "S", time = "N", room = "S" }
    content {
      name = attribute.key
      type = attribute.value
    }
  }

  global_secondary_index {
    name            = "by-room"
    projection_type = "KEYS_ONLY"
    key_schema {
      attribute_name = "room"
      key_type       = "HASH"
    }
  }

  ttl {
    attribute_name = "expires"
    enabled        = true
  }
}

resource "aws_dynamodb_kinesis_streaming_destination" "readings" {
  table_name = aws_dynamodb_table.readings.name
  stream_arn = aws_kinesis_stream.plain.arn
}
