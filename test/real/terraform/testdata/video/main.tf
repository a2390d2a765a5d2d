# Video streams. Step 2 changes the settings and adds tags, and step 3 undoes that.

terraform {
  required_providers {
    aws = { source = "hashicorp/aws" }
  }
}

variable "step" { type = number }
variable "endpoint" { type = string }

provider "aws" {
  region      = "eu-west-1"
  max_retries = 2

  endpoints {
    iam          = var.endpoint
    kinesisvideo = var.endpoint
    sts          = var.endpoint
  }
}

resource "aws_kinesis_video_stream" "plain" {
  name = "plain"
}

resource "aws_kinesis_video_stream" "door" {
  name                    = "door"
  data_retention_in_hours = 24
  device_name             = var.step == 2 ? "garage" : "porch"
  media_type              = var.step == 2 ? "video/h265" : "video/h264"
  tags                    = var.step == 2 ? { site = "north", team = "security" } : { site = "south" }
}
