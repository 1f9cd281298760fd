# Account a forwards orders to account b under a role, and a schedule puts one each minute. The profiles are those of `busbar dev`.
#   terraform init && terraform apply -var endpoint=http://127.0.0.1:8080

terraform {
  required_providers {
    aws = { source = "hashicorp/aws" }
  }
}

variable "endpoint" {
  type = string
}

variable "revision" {
  description = "Appears in descriptions, tags and policies. Change it to see updates in place."
  default     = 1
}

provider "aws" {
  profile = "a"
  region  = "us-east-1"

  endpoints {
    eventbridge = var.endpoint
    iam         = var.endpoint
    scheduler   = var.endpoint
    sqs         = var.endpoint
    sts         = var.endpoint
  }
}

provider "aws" {
  alias   = "b"
  profile = "b"
  region  = "us-east-1"

  endpoints {
    eventbridge = var.endpoint
    iam         = var.endpoint
    scheduler   = var.endpoint
    sqs         = var.endpoint
    sts         = var.endpoint
  }
}

resource "aws_cloudwatch_event_bus" "shop" {
  name = "shop"
}

resource "aws_cloudwatch_event_rule" "forward" {
  name           = "forward"
  event_bus_name = aws_cloudwatch_event_bus.shop.name
  event_pattern  = jsonencode({ source = ["shop"] })
}

resource "aws_cloudwatch_event_target" "forward" {
  event_bus_name = aws_cloudwatch_event_bus.shop.name
  rule           = aws_cloudwatch_event_rule.forward.name
  arn            = aws_cloudwatch_event_bus.orders.arn
  role_arn       = aws_iam_role.service["events"].arn
  depends_on     = [aws_cloudwatch_event_bus_policy.orders]
}

resource "aws_scheduler_schedule" "tick" {
  name                = "tick"
  schedule_expression = "rate(1 minute)"
  depends_on = [
    aws_iam_role_policy_attachment.scheduler, aws_iam_policy_attachment.forward,
    aws_cloudwatch_event_target.forward, aws_cloudwatch_event_bus_policy.orders, aws_cloudwatch_event_target.queue,
  ]

  flexible_time_window {
    mode = "OFF"
  }

  target {
    arn      = aws_cloudwatch_event_bus.shop.arn
    role_arn = aws_iam_role.service["scheduler"].arn
    input    = "{}"

    eventbridge_parameters {
      source      = "shop"
      detail_type = "tick"
    }
  }
}

resource "aws_cloudwatch_event_bus" "orders" {
  provider = aws.b
  name     = "orders"
}

resource "aws_cloudwatch_event_bus_policy" "orders" {
  provider       = aws.b
  event_bus_name = aws_cloudwatch_event_bus.orders.name
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Sid       = "shop"
      Effect    = "Allow"
      Principal = { AWS = aws_iam_role.service["events"].arn }
      Action    = "events:PutEvents"
      Resource  = aws_cloudwatch_event_bus.orders.arn
    }]
  })
}

resource "aws_sqs_queue" "orders" {
  provider = aws.b
  name     = "orders"
}

resource "aws_cloudwatch_event_rule" "queue" {
  provider       = aws.b
  name           = "queue"
  event_bus_name = aws_cloudwatch_event_bus.orders.name
  event_pattern  = jsonencode({ source = ["shop"] })
}

resource "aws_cloudwatch_event_target" "queue" {
  provider       = aws.b
  event_bus_name = aws_cloudwatch_event_bus.orders.name
  rule           = aws_cloudwatch_event_rule.queue.name
  arn            = aws_sqs_queue.orders.arn
}
