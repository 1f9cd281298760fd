# The identities of account a: roles for the rule and the schedule, a producer with a key, and a role for CI jobs.

data "aws_iam_policy" "boundary" {
  name = "AmazonEventBridgeFullAccess"
}

resource "aws_iam_role" "service" {
  for_each              = toset(["events", "scheduler"])
  name                  = "shop-${each.key}"
  path                  = "/shop/"
  description           = "Revision ${var.revision}"
  tags                  = { "revision-${var.revision}" = "current" }
  permissions_boundary  = data.aws_iam_policy.boundary.arn
  force_detach_policies = true
  assume_role_policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Sid       = "Revision${var.revision}"
      Effect    = "Allow"
      Principal = { Service = "${each.key}.amazonaws.com" }
      Action    = "sts:AssumeRole"
    }]
  })
}

resource "aws_iam_policy" "put" {
  for_each = { shop = aws_cloudwatch_event_bus.shop.arn, orders = aws_cloudwatch_event_bus.orders.arn }
  name     = "put-${each.key}"
  tags     = { revision = var.revision }
  policy = jsonencode({
    Version   = "2012-10-17"
    Statement = [{ Sid = "Revision${var.revision}", Effect = "Allow", Action = "events:PutEvents", Resource = each.value }]
  })
}

# The module terraform-aws-modules/eventbridge attaches its policies with this resource.
resource "aws_iam_policy_attachment" "forward" {
  name       = "forward"
  roles      = [aws_iam_role.service["events"].name]
  policy_arn = aws_iam_policy.put["orders"].arn
}

resource "aws_iam_role_policy_attachment" "scheduler" {
  role       = aws_iam_role.service["scheduler"].name
  policy_arn = aws_iam_policy.put["shop"].arn
}

resource "aws_iam_group" "producers" {
  name = "producers"
}

resource "aws_iam_group_policy_attachment" "producers" {
  group      = aws_iam_group.producers.name
  policy_arn = aws_iam_policy.put["shop"].arn
}

resource "aws_iam_user" "checkout" {
  name          = "checkout"
  force_destroy = true
}

resource "aws_iam_user_group_membership" "checkout" {
  user   = aws_iam_user.checkout.name
  groups = [aws_iam_group.producers.name]
}

resource "aws_iam_access_key" "checkout" {
  user = aws_iam_user.checkout.name
}

output "checkout_key" {
  value     = { AccessKeyId = aws_iam_access_key.checkout.id, SecretAccessKey = aws_iam_access_key.checkout.secret }
  sensitive = true
}

resource "aws_iam_openid_connect_provider" "ci" {
  url            = "https://ci.example.com"
  client_id_list = ["sts.amazonaws.com"]
}

resource "aws_iam_role" "ci" {
  name = "ci"
  assume_role_policy = jsonencode({
    Version = "2012-10-17"
    Statement = [{
      Effect    = "Allow"
      Principal = { Federated = aws_iam_openid_connect_provider.ci.arn }
      Action    = "sts:AssumeRoleWithWebIdentity"
      Condition = { StringEquals = { "ci.example.com:sub" = "project:shop" } }
    }]
  })
}

resource "aws_iam_role_policy" "ci" {
  name   = "put"
  role   = aws_iam_role.ci.name
  policy = aws_iam_policy.put["shop"].policy
}
