# A key, its alias, and one resource of each kind that can have a key.

resource "aws_kms_key" "orders" {
  description             = var.description
  enable_key_rotation     = true
  deletion_window_in_days = 7
  tags                    = { revision = var.description }
  policy = jsonencode({
    Version = "2012-10-17"
    Statement = [
      { Effect = "Allow", Principal = { AWS = "arn:aws:iam::444455556666:root" }, Action = "kms:*", Resource = "*" },
      { Effect = "Allow", Principal = { Service = "events.amazonaws.com" }, Action = ["kms:GenerateDataKey", "kms:Decrypt"], Resource = "*" },
    ]
  })
}

resource "aws_kms_key" "disabled" {
  is_enabled = false
}

resource "aws_kms_alias" "orders" {
  name          = "alias/tf-orders"
  target_key_id = aws_kms_key.orders.key_id
}

resource "aws_cloudwatch_event_bus" "encrypted" {
  name               = "tf-encrypted"
  description        = var.description
  kms_key_identifier = aws_kms_alias.orders.name
}

resource "aws_cloudwatch_event_archive" "encrypted" {
  name             = "tf-encrypted"
  event_source_arn = aws_cloudwatch_event_bus.encrypted.arn
}

resource "aws_sqs_queue" "encrypted" {
  name              = "tf-encrypted"
  kms_master_key_id = aws_kms_key.orders.key_id
}

resource "aws_scheduler_schedule" "encrypted" {
  name                = "tf-encrypted"
  schedule_expression = "rate(1 day)"
  kms_key_arn         = aws_kms_key.orders.arn

  flexible_time_window {
    mode = "OFF"
  }

  target {
    arn      = aws_sqs_queue.encrypted.arn
    role_arn = "arn:aws:iam::444455556666:role/scheduler"
    input    = var.description
  }
}

resource "aws_cloudwatch_event_connection" "encrypted" {
  name               = "tf-encrypted"
  description        = var.description
  authorization_type = "API_KEY"
  kms_key_identifier = aws_kms_key.orders.arn

  auth_parameters {
    api_key {
      key   = "x-key"
      value = "secret"
    }
  }
}
