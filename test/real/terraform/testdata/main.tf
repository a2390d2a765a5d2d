# Step 1 sets little more than what is required, step 2 sets most optional settings, and step 3
# removes or disables those that can be removed.

terraform {
  required_providers {
    aws = { source = "hashicorp/aws" }
  }
}

variable "step" { type = number }

# The test sets AWS_ENDPOINT_URL.
provider "aws" {
  region      = "us-east-1"
  access_key  = "any"
  secret_key  = "any"
  max_retries = 2

  default_tags {
    tags = local.full ? { team = "data" } : {}
  }
}

locals {
  full   = var.step == 2
  in2    = local.full ? [1] : []    # for a block of step 2
  from2  = var.step >= 2 ? [1] : [] # for a block of steps 2 and 3
  role   = "arn:aws:iam::000000000000:role/any"
  bucket = "arn:aws:s3:::lake"
  secret = "arn:aws:secretsmanager:us-east-1:000000000000:secret:login-AbCdEf"
  server = "127.0.0.1:${var.step}" # no record is put, so nothing connects to it
}
