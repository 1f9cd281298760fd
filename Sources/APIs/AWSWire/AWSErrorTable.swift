/// The kinds of errors that services answer (spec: control §1.3, §2.7, §3.7, §13.6).
extension AWSErrorKind {
    /// A constraint or a business rule is violated.
    public static let validation = AWSErrorKind("ValidationException")
    /// The body is not what the protocol needs.
    public static let serialization = AWSErrorKind("SerializationException")
    /// There is no such operation, or Busbar does not have it.
    public static let unknownOperation = AWSErrorKind("UnknownOperationException")
    /// The same in the query protocol.
    public static let invalidAction = AWSErrorKind("InvalidAction")
    /// A named resource does not exist.
    public static let resourceNotFound = AWSErrorKind("ResourceNotFoundException")
    /// A name is taken.
    public static let resourceAlreadyExists = AWSErrorKind("ResourceAlreadyExistsException")
    /// A resource is in a state in which it does not take the operation.
    public static let illegalStatus = AWSErrorKind("IllegalStatusException")
    /// A quota is exhausted.
    public static let limitExceeded = AWSErrorKind("LimitExceededException")
    /// A rule belongs to a service.
    public static let managedRule = AWSErrorKind("ManagedRuleException")
    /// An event pattern is not valid.
    public static let invalidEventPattern = AWSErrorKind("InvalidEventPatternException")
    /// The policy is too long.
    public static let policyLengthExceeded = AWSErrorKind("PolicyLengthExceededException")
    /// A policy refuses.
    public static let accessDenied = AWSErrorKind("AccessDeniedException")
    /// Too many requests.
    public static let throttling = AWSErrorKind("ThrottlingException")
    /// An internal error.
    public static let internalFailure = AWSErrorKind("InternalException", status: 500, fault: .receiver)
    /// No node can answer now.
    public static let serviceUnavailable = AWSErrorKind("ServiceUnavailable", status: 503, fault: .receiver)
    /// Nobody knows whether the request has taken effect.
    public static let outcomeUnknown = AWSErrorKind("InternalFailure", status: 500, fault: .receiver)
    /// The body is over the listener's limit.
    public static let requestTooLarge = AWSErrorKind("RequestEntityTooLargeException", status: 413)
    /// Busbar does not support what a valid request asks for.
    public static let unsupported = AWSErrorKind("UnsupportedOperationException")

    /// `QueueDoesNotExist`
    public static let queueDoesNotExist = {
        var kind = queues("QueueDoesNotExist", query: "AWS.SimpleQueueService.NonExistentQueue")
        kind.queryMessage = "The specified queue does not exist for this wsdl version."
        return kind
    }()
    /// `QueueNameExists`
    public static let queueNameExists = queues("QueueNameExists", query: "QueueAlreadyExists")
    /// `PurgeQueueInProgress`
    public static let purgeQueueInProgress = queryPrefixed("PurgeQueueInProgress", status: 403)
    /// `TooManyEntriesInBatchRequest`
    public static let tooManyEntriesInBatch = queryPrefixed("TooManyEntriesInBatchRequest")
    /// `EmptyBatchRequest`
    public static let emptyBatch = queryPrefixed("EmptyBatchRequest")
    /// `BatchEntryIdsNotDistinct`
    public static let batchEntryIDsNotDistinct = queryPrefixed("BatchEntryIdsNotDistinct")
    /// `InvalidBatchEntryId`
    public static let invalidBatchEntryID = queryPrefixed("InvalidBatchEntryId")
    /// `BatchRequestTooLong`
    public static let batchRequestTooLong = queryPrefixed("BatchRequestTooLong")
    /// `InvalidParameterValueException`, unmodelled in SQS.
    public static let invalidParameterValue = queues("InvalidParameterValueException", query: "InvalidParameterValue")
    /// `MissingRequiredParameterException`, unmodelled in SQS.
    public static let missingParameter = queues("MissingRequiredParameterException", query: "MissingParameter")
    /// `InvalidAttributeName`
    public static let invalidAttributeName = queues("InvalidAttributeName")
    /// `InvalidAttributeValue`
    public static let invalidAttributeValue = queues("InvalidAttributeValue")
    /// `InvalidMessageContents`
    public static let invalidMessageContents = queues("InvalidMessageContents")
    /// `ReceiptHandleIsInvalid`
    public static let receiptHandleIsInvalid = queues("ReceiptHandleIsInvalid")
    /// `AccessDenied` of SQS.
    public static let queueAccessDenied = queues("AccessDeniedException", status: 403, query: "AccessDenied")
    /// `OverLimit`
    public static let queueOverLimit = queues("OverLimit", status: 403)
    /// `RequestThrottled` of SQS.
    public static let queueThrottled = queues("RequestThrottled", status: 403)
    /// `ResourceNotFoundException` of SQS.
    public static let queueResourceNotFound = queues("ResourceNotFoundException", status: 404)

    /// A kind of SQS, with its code in the query protocol when that is not the shape.
    private static func queues(_ shape: String, status: Int = 400, query: String? = nil) -> AWSErrorKind {
        AWSErrorKind("com.amazonaws.sqs#\(shape)", status: status, legacyCode: query)
    }

    /// A kind of SQS whose code in the query protocol is the shape with a prefix.
    private static func queryPrefixed(_ shape: String, status: Int = 400) -> AWSErrorKind {
        queues(shape, status: status, query: "AWS.SimpleQueueService.\(shape)")
    }
}
