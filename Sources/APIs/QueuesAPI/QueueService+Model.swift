import AWSWire

extension QueueService {
    private static func protocols(isStrict: Bool) -> [WireProtocol] {
        var query = QueryProtocol(
            namespace: "http://queue.amazonaws.com/doc/2012-11-05/",
            pathMember: "QueueUrl",
            maximumFields: 4_000
        )
        query.offersJSON = true
        query.hasErrorDetail = true
        if isStrict { query.rootOnlyActions = ["CreateQueue", "ListQueues"] }
        return [.json(version: "1.0", targetPrefix: "AmazonSQS", isQueryCompatible: true), .query(query)]
    }

    /// The names and protocols of the service, without its operations.
    public static var outline: ServiceModel {
        var model = ServiceModel(name: "sqs", protocols: protocols(isStrict: false), throttling: .queueThrottled)
        model.accessDenied = .queueAccessDenied
        return model
    }

    /// The service as data.
    public var model: ServiceModel {
        var model: ServiceModel = Self.outline
        model.protocols = Self.protocols(isStrict: isStrict)
        model = model.serving(sendOperations, decider: access)
        let operations = [
            catalogOperations, listOperations, attributeOperations, permissionOperations, tagOperations,
            moveOperations(RemoteMoveDestination.Sender(model)), receiveOperations, settleOperations,
        ]
        return model.serving(operations.flatMap { $0 }, decider: access)
    }
}

/// The members that the query protocol of SQS writes in a form of its own.
extension WireMember {
    static let attributes = WireMember(
        "Attributes",
        as: "Attribute",
        .map(.text, key: "Name", value: "Value")
    )
    static let attributeNames = WireMember("AttributeNames", as: "AttributeName", .list(.text))
    static let messageAttributes = attributes("MessageAttributes", as: "MessageAttribute")
    static let visibilityTimeout = WireMember("VisibilityTimeout", .literal)
    static let maximumResults = WireMember("MaxResults", .literal)
    /// The members of a message that is sent.
    static let message = [
        WireMember("DelaySeconds", .literal), messageAttributes,
        attributes("MessageSystemAttributes", as: "MessageSystemAttribute"),
    ]

    private static func attributes(_ name: String, as wireName: String) -> WireMember {
        let lists = ["StringListValue", "BinaryListValue"].map { WireMember($0 + "s", as: $0, .structure([])) }
        return WireMember(name, as: wireName, .map(.structure(lists), key: "Name", value: "Value"))
    }

    static func tags(_ name: String) -> WireMember {
        WireMember(name, as: "Tag", .map(.text, key: "Key", value: "Value"))
    }

    static func urls(_ name: String) -> WireMember {
        WireMember(name, as: "QueueUrl", .list(.text)).inQueryJSON("queueUrls")
    }
}
