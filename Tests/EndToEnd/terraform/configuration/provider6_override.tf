# Arguments that provider 5 lacks. The test removes this file for it.
resource "aws_cloudwatch_event_archive" "encrypted" {
  kms_key_identifier = aws_kms_key.orders.arn
}
