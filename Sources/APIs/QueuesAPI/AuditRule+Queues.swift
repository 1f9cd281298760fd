import AWSWire

extension AuditRule {
    static let queues: [String: AuditRule] = [
        "SendMessage": data,
        "SendMessageBatch": data,
        "ReceiveMessage": data,
        "DeleteMessage": data,
        "DeleteMessageBatch": data,
        "ChangeMessageVisibility": data,
        "ChangeMessageVisibilityBatch": data,
        "CreateQueue": AuditRule(.change, "QueueName Attributes{} tags{}"),
        "DeleteQueue": AuditRule(.change, "QueueUrl"),
        "SetQueueAttributes": AuditRule(.change, "QueueUrl Attributes{}"),
        "PurgeQueue": AuditRule(.change, "QueueUrl"),
        "AddPermission": AuditRule(.change, "QueueUrl Label AWSAccountIds Actions"),
        "RemovePermission": AuditRule(.change, "QueueUrl Label"),
        "TagQueue": AuditRule(.change, "QueueUrl Tags{}"),
        "UntagQueue": AuditRule(.change, "QueueUrl TagKeys"),
        "StartMessageMoveTask": AuditRule(
            .change,
            "SourceArn DestinationArn MaxNumberOfMessagesPerSecond -TaskHandle"
        ),
        "CancelMessageMoveTask": AuditRule(.change, "-TaskHandle"),
    ]
}
