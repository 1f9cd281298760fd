# Provider 5 has no log_config.
resource "aws_cloudwatch_event_bus" "orders" {
  log_config {
    level          = "INFO"
    include_detail = "FULL"
  }
}
