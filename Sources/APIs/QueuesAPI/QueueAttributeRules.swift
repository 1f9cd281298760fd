import AWSWire
import EventModel
import Queues

/// The rules for the attributes of queues (spec: control §13.2).
enum QueueAttributeRules {
    typealias Given = [(key: String, value: String)]

    static let ignored: [IgnoredField] = [
        IgnoredField("Attributes.KmsDataKeyReusePeriodSeconds", "the key is checked at every call"),
        IgnoredField("Attributes.SqsManagedSseEnabled", "the store is not encrypted", needsEncryption: true) {
            value,
            _ in
            value.string?.lowercased() == "true"
        },
    ]

    /// Attributes that GetQueueAttributes accepts.
    static let readable = settable + computed + onlyFIFO

    /// Attributes that clients may set.
    static let settable = [
        "DelaySeconds", "KmsDataKeyReusePeriodSeconds", "KmsMasterKeyId", "MaximumMessageSize",
        "MessageRetentionPeriod", "Policy", "ReceiveMessageWaitTimeSeconds", "RedriveAllowPolicy", "RedrivePolicy",
        "SqsManagedSseEnabled", "VisibilityTimeout",
    ]

    /// Attributes that the service computes.
    static let computed = [
        "ApproximateNumberOfMessages", "ApproximateNumberOfMessagesDelayed", "ApproximateNumberOfMessagesNotVisible",
        "CreatedTimestamp", "LastModifiedTimestamp", "QueueArn",
    ]

    static let onlyFIFO = ["ContentBasedDeduplication", "DeduplicationScope", "FifoQueue", "FifoThroughputLimit"]

    /// Attributes that the empty string removes.
    private static let removable = ["KmsMasterKeyId", "Policy", "RedriveAllowPolicy", "RedrivePolicy"]

    private static let booleans: [String] = ["ContentBasedDeduplication", "FifoQueue", "SqsManagedSseEnabled"]

    private static let maximumRedriveBytes: Int = 16 << 10

    private static let ranges: [(name: String, range: ClosedRange<Int>)] = [
        ("DelaySeconds", 0...900),
        ("KmsDataKeyReusePeriodSeconds", 60...86_400),
        ("MaximumMessageSize", 1_024...1_048_576),
        ("MessageRetentionPeriod", 60...1_209_600),
        ("ReceiveMessageWaitTimeSeconds", 0...20),
        ("VisibilityTimeout", 0...43_200),
    ]

    static func contains(_ names: [String], _ name: String) -> Bool {
        names.contains { $0.utf8.elementsEqual(name.utf8) }
    }

    static func unknown(_ name: String) -> AWSError {
        AWSError(.invalidAttributeName, "Unknown Attribute \(name).")
    }

    /// The error for an invalid value, with more details in `reason`.
    static func invalid(_ name: String, _ reason: String? = nil) -> AWSError {
        let text = "Invalid value for the parameter \(name)."
        return AWSError(.invalidAttributeValue, reason.map { "\(text) Reason: \($0)" } ?? text)
    }

    /// The `Attributes` of a request, with booleans in lower case.
    static func attributes(in input: QueueInput) throws(AWSError) -> Given? {
        try input.pairs("Attributes")?.map { ($0.key, contains(booleans, $0.key) ? $0.value.lowercased() : $0.value) }
    }

    /// Checks attributes one by one and turns them into changes.
    static func changes(
        _ given: Given,
        of present: QueueAttributes,
        isFIFO: Bool,
        fault faultInPolicy: (String) -> String?
    ) throws(AWSError) -> [QueueAttributeChange] {
        var changes: [QueueAttributeChange] = []
        for (name, value) in given {
            if contains(onlyFIFO, name) {
                try QueueFIFORules.check(name, value, isFIFO: isFIFO)
            } else {
                try check(name, value, faultInPolicy)
            }
            changes.append((name, value.isEmpty ? nil : value))
        }
        try QueueFIFORules.check(changes, of: present)
        return try changes + encryptionChanges(impliedBy: given, of: present)
    }

    private static func encryptionChanges(
        impliedBy given: Given,
        of present: QueueAttributes
    ) throws(AWSError) -> [QueueAttributeChange] {
        var changes: [QueueAttributeChange] = []
        let key = given.first { $0.key == "KmsMasterKeyId" }?.value
        let kms = key.map { !$0.isEmpty } ?? false
        let managed = given.contains { $0.key == "SqsManagedSseEnabled" && $0.value == "true" }
        if kms, managed {
            throw AWSError(
                .invalidAttributeName,
                "You can use one type of server-side encryption (SSE) at one time. "
                    + "You can either enable KMS SSE or SQS SSE."
            )
        }
        // Without a key, nothing is left whose reuse could have a period.
        let period = given.first { $0.key == "KmsDataKeyReusePeriodSeconds" }?.value
        if key?.isEmpty == true || managed, period == nil || period == "300" {
            changes.append(("KmsDataKeyReusePeriodSeconds", nil))
        }
        if managed { changes.append(("KmsMasterKeyId", nil)) }
        // Removing a key does not turn the managed encryption back on.
        if !managed, kms || present["KmsMasterKeyId"] != nil { changes.append(("SqsManagedSseEnabled", "false")) }
        return changes
    }

    private static func check(
        _ name: String,
        _ value: String,
        _ faultInPolicy: (String) -> String?
    ) throws(AWSError) {
        guard contains(settable, name) else { throw unknown(name) }
        if value.isEmpty {
            guard contains(removable, name) else { throw invalid(name) }
            return
        }
        if let range = ranges.first(where: { $0.name == name })?.range {
            guard value.utf8.allSatisfy({ $0 >= 0x30 && $0 <= 0x39 }), let number = Int(value), range.contains(number)
            else { throw invalid(name) }
            return
        }
        switch name {
        case "RedrivePolicy" where value.utf8.count > maximumRedriveBytes,
            "RedriveAllowPolicy" where value.utf8.count > maximumRedriveBytes:
            throw invalid(name, "It exceeds the limit of \(maximumRedriveBytes) bytes.")
        case "SqsManagedSseEnabled":
            guard value == "true" || value == "false" else { throw invalid(name) }
        case "Policy":
            if let fault = faultInPolicy(value) { throw invalid(name, fault) }
        case "RedrivePolicy":
            guard RedrivePolicy(value) != nil else {
                let reason = "It needs deadLetterTargetArn, a queue, and maxReceiveCount, from 1 to 1000."
                throw QueueInput.invalid(value, name, reason)
            }
        case "RedriveAllowPolicy":
            guard RedriveAllowPolicy(value)?.canAllow == true else {
                throw invalid(
                    name,
                    "It needs redrivePermission, one of allowAll, denyAll and byQueue; byQueue needs up to 10 sourceQueueArns."
                )
            }
        default: break
        }
    }
}
