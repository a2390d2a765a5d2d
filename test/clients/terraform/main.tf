# What people keep in Terraform for Kinesis. run.sh applies it, changes it and takes it down.

terraform {
  required_providers {
    aws = { source = "hashicorp/aws" }
  }
}

variable "endpoint" { type = string }
variable "shards" { type = number }
variable "retention" { type = number }
variable "metrics" { type = list(string) }
variable "encryption" { type = string }
variable "team" { type = string }
variable "record_kib" { type = number }

provider "aws" {
  region     = "us-east-1"
  access_key = "AKIAEXAMPLE"
  secret_key = "any"

  # Every endpoint comes from AWS_ENDPOINT_URL. Bucket tags are read from the host ACCOUNT.127.0.0.1,
  # which does not resolve, so the node is also named as the proxy.
  http_proxy  = var.endpoint
  https_proxy = ""

  default_tags {
    tags = { team = var.team }
  }
}

resource "aws_kinesis_stream" "plain" {
  name        = "terraform-plain"
  shard_count = 1
}

resource "aws_kinesis_stream" "full" {
  name                      = "terraform-full"
  shard_count               = var.shards
  retention_period          = var.retention
  max_record_size_in_kib    = var.record_kib
  shard_level_metrics       = var.metrics
  encryption_type           = var.encryption
  kms_key_id                = var.encryption == "KMS" ? "alias/aws/kinesis" : null
  enforce_consumer_deletion = true
  tags                      = { made-by = "terraform" }
}

resource "aws_kinesis_stream" "on_demand" {
  name = "terraform-on-demand"
  stream_mode_details {
    stream_mode = "ON_DEMAND"
  }
}

resource "aws_kinesis_stream_consumer" "reader" {
  name       = "reader"
  stream_arn = aws_kinesis_stream.full.arn
}

resource "aws_kinesis_resource_policy" "guests" {
  resource_arn = aws_kinesis_stream.plain.arn
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Sid       = "read"
      Effect    = "Allow"
      Principal = { AWS = "arn:aws:iam::111122223333:root" }
      Action    = ["kinesis:DescribeStreamSummary", "kinesis:GetRecords", "kinesis:GetShardIterator", "kinesis:ListShards"]
      Resource  = aws_kinesis_stream.plain.arn
    }]
  })
}

data "aws_kinesis_stream" "full" {
  name       = aws_kinesis_stream.full.name
  depends_on = [aws_kinesis_stream_consumer.reader]
}

output "record_kib" {
  value = aws_kinesis_stream.full.max_record_size_in_kib
}

output "open_shards" {
  value = length(data.aws_kinesis_stream.full.open_shards)
}
