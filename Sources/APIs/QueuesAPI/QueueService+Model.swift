import AWSWire

extension QueueService {
    private static func protocols(isStrict: Bool) -> [WireProtocol] {
        var query = QueryProtocol(
            namespace: "http://queue.amazonaws.com/doc/2012-11-05/",
            pathMember: "QueueUrl",
            maximumFields: 2_000
        )
        query.offersJSON = true
        query.hasErrorDetail = true
        if isStrict { query.rootOnlyActions = ["CreateQueue", "ListQueues"] }
        return [.json(version: "1.0", targetPrefix: "AmazonSQS", isQueryCompatible: true), .query(query)]
    }

    /// The names and protocols of the service, without its operations.
    public static var outline: ServiceModel {
        ServiceModel(name: "sqs", protocols: protocols(isStrict: false), throttling: .queueThrottled)
    }

    /// The service as data.
    public var model: ServiceModel {
        var model: ServiceModel = Self.outline
        model.protocols = Self.protocols(isStrict: isStrict)
        let operations = catalogOperations.merging(messageOperations) { $1 }
        model = model.serving(operations, audit: AuditRule.queues, ignoring: IgnoredField.queues)
        model.addLegacyForeignAccess(access, accessDenied, foreignAccess)
        return model
    }

    private var catalogOperations: [String: ServiceOperation] {
        [
            "CreateQueue": operation(createQueue, input: [.attributes, .tags("tags")]),
            "DeleteQueue": operation(deleteQueue),
            "GetQueueUrl": operation(getQueueURL),
            "ListQueues": operation(listQueues, input: [.maximumResults], output: [.urls("QueueUrls")]),
            "ListDeadLetterSourceQueues": operation(
                listDeadLetterSourceQueues,
                input: [.maximumResults],
                output: [.urls("queueUrls")]
            ),
            "GetQueueAttributes": operation(getQueueAttributes, input: [.attributeNames], output: [.attributes]),
            "SetQueueAttributes": operation(setQueueAttributes, input: [.attributes]),
            "AddPermission": operation(
                addPermission,
                input: [
                    WireMember("AWSAccountIds", as: "AWSAccountId", .list(.text)),
                    WireMember("Actions", as: "ActionName", .list(.text)),
                ]
            ),
            "RemovePermission": operation(removePermission),
            "PurgeQueue": operation(purgeQueue),
            "TagQueue": operation(tagQueue, input: [.tags("Tags")]),
            "UntagQueue": operation(untagQueue, input: [WireMember("TagKeys", as: "TagKey", .list(.text))]),
            "ListQueueTags": operation(listQueueTags, output: [.tags("Tags")]),
            "StartMessageMoveTask": operation(
                startMessageMoveTask,
                input: [WireMember("MaxNumberOfMessagesPerSecond", .literal)]
            ),
            "ListMessageMoveTasks": operation(
                listMessageMoveTasks,
                input: [.maximumResults],
                output: [WireMember("Results", as: "ListMessageMoveTasksResultEntry", .list(.structure([])))]
            ),
            "CancelMessageMoveTask": operation(cancelMessageMoveTask),
        ]
    }

    private var messageOperations: [String: ServiceOperation] {
        [
            "SendMessage": operation(sendMessage, input: WireMember.message),
            "SendMessageBatch": batch("SendMessageBatch", sendMessageBatch, WireMember.message),
            "ReceiveMessage": operation(
                receiveMessage,
                input: [
                    .attributeNames, .visibilityTimeout,
                    WireMember("MessageAttributeNames", as: "MessageAttributeName", .list(.text)),
                    WireMember("MessageSystemAttributeNames", as: "MessageSystemAttributeName", .list(.text)),
                    WireMember("MaxNumberOfMessages", .literal), WireMember("WaitTimeSeconds", .literal),
                ],
                output: [
                    WireMember("Messages", as: "Message", .list(.structure([.attributes, .messageAttributes])))
                        .inQueryJSON("messages")
                ]
            ),
            "DeleteMessage": operation(deleteMessage),
            "DeleteMessageBatch": batch("DeleteMessageBatch", deleteMessageBatch, []),
            "ChangeMessageVisibility": operation(changeMessageVisibility, input: [.visibilityTimeout]),
            "ChangeMessageVisibilityBatch": batch(
                "ChangeMessageVisibilityBatch",
                changeMessageVisibilityBatch,
                [.visibilityTimeout]
            ),
        ]
    }

    /// Makes an operation of a body that either throws before it has answered, or answers once.
    private func operation(
        _ body: @escaping (APICall, @escaping Reply) throws(AWSError) -> Void,
        input: [WireMember] = [],
        output: [WireMember] = []
    ) -> ServiceOperation {
        ServiceOperation(input: input, output: output) { call, reply in
            do throws(AWSError) {
                try body(call, reply)
            } catch {
                reply(.failure(error))
            }
        }
    }

    /// Makes a batch operation, whose lists the query protocol names after the operation.
    private func batch(
        _ name: String,
        _ body: @escaping (APICall, @escaping Reply) throws(AWSError) -> Void,
        _ members: [WireMember]
    ) -> ServiceOperation {
        operation(
            body,
            input: [WireMember("Entries", as: "\(name)RequestEntry", .list(.structure(members)))],
            output: [
                WireMember("Successful", as: "\(name)ResultEntry", .list(.structure([]))),
                WireMember("Failed", as: "BatchResultErrorEntry", .list(.structure([]))),
            ]
        )
    }
}

/// The members that the query protocol of SQS writes in a form of its own.
extension WireMember {
    fileprivate static let attributes = WireMember(
        "Attributes",
        as: "Attribute",
        .map(.text, key: "Name", value: "Value")
    )
    fileprivate static let attributeNames = WireMember("AttributeNames", as: "AttributeName", .list(.text))
    fileprivate static let messageAttributes = attributes("MessageAttributes", as: "MessageAttribute")
    fileprivate static let visibilityTimeout = WireMember("VisibilityTimeout", .literal)
    fileprivate static let maximumResults = WireMember("MaxResults", .literal)
    /// The members of a message that is sent.
    fileprivate static let message = [
        WireMember("DelaySeconds", .literal), messageAttributes,
        attributes("MessageSystemAttributes", as: "MessageSystemAttribute"),
    ]

    private static func attributes(_ name: String, as wireName: String) -> WireMember {
        let lists = ["StringListValue", "BinaryListValue"].map { WireMember($0 + "s", as: $0, .structure([])) }
        return WireMember(name, as: wireName, .map(.structure(lists), key: "Name", value: "Value"))
    }

    fileprivate static func tags(_ name: String) -> WireMember {
        WireMember(name, as: "Tag", .map(.text, key: "Key", value: "Value"))
    }

    fileprivate static func urls(_ name: String) -> WireMember {
        WireMember(name, as: "QueueUrl", .list(.text)).inQueryJSON("queueUrls")
    }
}
