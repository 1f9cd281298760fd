# From an event to code: bus -> rule -> queue -> pipe -> queue -> mapping -> function. In the quickstart's terminal:
#   export AWS_PROFILE=a
#   terraform init && terraform apply -var endpoint=$AWS_ENDPOINT_URL
#   aws events put-events --entries '[{"EventBusName":"store","Source":"shop","DetailType":"order","Detail":"{\"number\":1,\"paid\":true}"}]'
#   busbar function run --name ship

terraform {
  required_version = ">= 1.4"
  required_providers {
    aws = { source = "hashicorp/aws", version = ">= 5.100" }
  }
}

variable "endpoint" {
  type = string
}

variable "carrier" {
  description = "Appears in the function and the pipe. Change it to see updates in place."
  default     = "post"
}

provider "aws" {
  region = "us-east-1"

  endpoints {
    eventbridge = var.endpoint
    iam         = var.endpoint
    lambda      = var.endpoint
    pipes       = var.endpoint
    sqs         = var.endpoint
    sts         = var.endpoint
  }
}

resource "aws_cloudwatch_event_bus" "store" {
  name = "store"
}

resource "aws_sqs_queue" "placed" {
  name = "placed"
}

resource "aws_sqs_queue" "paid" {
  name = "paid"
}

resource "aws_iam_role" "shipping" {
  name = "shipping"
  assume_role_policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Effect    = "Allow"
      Action    = "sts:AssumeRole"
      Principal = { Service = ["events.amazonaws.com", "lambda.amazonaws.com", "pipes.amazonaws.com"] }
    }]
  })
}

resource "aws_iam_role_policy" "queues" {
  role = aws_iam_role.shipping.name
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Effect   = "Allow"
      Action   = ["sqs:ReceiveMessage", "sqs:DeleteMessage", "sqs:GetQueueAttributes", "sqs:SendMessage"]
      Resource = [aws_sqs_queue.placed.arn, aws_sqs_queue.paid.arn]
    }]
  })
}

resource "aws_cloudwatch_event_rule" "orders" {
  name           = "orders"
  event_bus_name = aws_cloudwatch_event_bus.store.name
  event_pattern  = jsonencode({ source = ["shop"] })
}

resource "aws_cloudwatch_event_target" "placed" {
  event_bus_name = aws_cloudwatch_event_bus.store.name
  rule           = aws_cloudwatch_event_rule.orders.name
  arn            = aws_sqs_queue.placed.arn
  role_arn       = aws_iam_role.shipping.arn
  depends_on     = [aws_iam_role_policy.queues]
}

resource "aws_pipes_pipe" "paid" {
  name        = "paid"
  description = "Paid orders for ${var.carrier}"
  role_arn    = aws_iam_role.shipping.arn
  source      = aws_sqs_queue.placed.arn
  target      = aws_sqs_queue.paid.arn
  tags        = { carrier = var.carrier }
  depends_on  = [aws_iam_role_policy.queues]

  source_parameters {
    filter_criteria {
      filter {
        pattern = jsonencode({ body = { detail = { paid = [true] } } })
      }
    }
  }

  target_parameters {
    # jsonencode would escape the angle brackets.
    input_template = "{\"order\": <$.body.detail.number>}"
  }
}

resource "terraform_data" "zip" {
  triggers_replace = filebase64sha256("${path.module}/handler.py")

  provisioner "local-exec" {
    working_dir = path.module
    command     = "python3 -m zipfile -c handler.zip handler.py"
  }
}

resource "aws_lambda_function" "ship" {
  function_name    = "ship"
  role             = aws_iam_role.shipping.arn
  runtime          = "python3.11"
  handler          = "handler.handler"
  filename         = "${path.module}/handler.zip"
  source_code_hash = terraform_data.zip.triggers_replace

  environment {
    variables = { CARRIER = var.carrier }
  }
}

resource "aws_lambda_event_source_mapping" "paid" {
  event_source_arn        = aws_sqs_queue.paid.arn
  function_name           = aws_lambda_function.ship.arn
  function_response_types = ["ReportBatchItemFailures"]
  depends_on              = [aws_iam_role_policy.queues]
}
