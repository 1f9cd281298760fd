import EventModel

/// An attribute of a queue, as clients read it back.
public struct QueueAttribute: Sendable, Equatable {
    /// The name, e.g. `VisibilityTimeout`.
    public var name: String
    /// The value; texts such as policies are kept byte for byte.
    public var value: String

    /// Creates an attribute.
    public init(_ name: String, _ value: String) {
        self.name = name
        self.value = name == "RedrivePolicy" ? RedrivePolicy.normalised(value) : value
    }
}

/// The attributes that were set on a queue, with the parsed values that the driver needs.
///
/// Spec: control §13.2. The caller that sets a value checks its range; a value that cannot be read counts as its default.
public struct QueueAttributes: Sendable, Equatable {
    /// The attributes that were set, sorted by name.
    public private(set) var values: [QueueAttribute] = []
    /// How long a received message stays hidden, unless the receiver sets a time.
    public private(set) var visibilityTimeout = Duration.seconds(30)
    /// How long a new message stays hidden, unless the sender sets a time.
    public private(set) var delay = Duration.zero
    /// How long a message is kept after it was sent.
    public private(set) var retention = Duration.seconds(Self.defaultRetentionSeconds)
    /// How long a receive waits, unless the receiver sets a time.
    public private(set) var receiveWait = Duration.zero
    /// The most bytes of a message with its attributes.
    public private(set) var maximumMessageBytes = Self.highestMessageBytes
    /// The dead-letter queue of messages that were received too often, if one was set.
    public private(set) var redrive: RedrivePolicy?
    /// Which queues may use this one as their dead-letter queue, if that was set.
    public private(set) var redriveAllow: RedriveAllowPolicy?

    /// Whether the queue is a FIFO queue.
    public private(set) var isFIFO = false
    /// Whether messages without a deduplication id get one from their bodies.
    public private(set) var deduplicatesByContent = false
    /// Whether a deduplication id counts for its group only.
    public private(set) var deduplicatesByGroup = false
    /// Whether each group has a throughput limit of its own.
    public private(set) var limitsEachGroup = false

    private static let defaultRetentionSeconds: Int64 = 345_600

    /// Whether somebody has chosen the retention. AWS's default does not count, because tools such as Terraform always send it.
    package var hasOwnRetention: Bool { retention != .seconds(Self.defaultRetentionSeconds) }

    /// The highest value of `MaximumMessageSize`, which is also its default.
    public static let highestMessageBytes = 1_048_576

    /// Creates the attributes of a queue without settings.
    public init() {}

    /// Creates attributes from names and values; the last value of a name counts.
    public init(_ attributes: [QueueAttribute]) {
        for attribute in attributes {
            self[attribute.name] = attribute.value
        }
    }

    /// The policy text, if one was set.
    public var policy: String? { self["Policy"] }

    /// The value that was set for a name, or nil. Setting nil restores the default.
    public subscript(name: String) -> String? {
        get {
            values.first { $0.name.utf8.elementsEqual(name.utf8) }?.value
        }
        set {
            values.removeAll { $0.name.utf8.elementsEqual(name.utf8) }
            if let newValue {
                let index = values.firstIndex { name.utf8.lexicographicallyPrecedes($0.name.utf8) } ?? values.count
                values.insert(QueueAttribute(name, newValue), at: index)
            }
            derive(name, newValue)
        }
    }

    /// The value that was set for a name, or its default; nil for attributes without a default.
    public func effective(_ name: String) -> String? {
        if let value = self[name] { return value }
        switch name {
        case "DelaySeconds", "ReceiveMessageWaitTimeSeconds": return "0"
        case "MaximumMessageSize": return "1048576"
        case "MessageRetentionPeriod": return "\(Self.defaultRetentionSeconds)"
        case "VisibilityTimeout": return "30"
        case "SqsManagedSseEnabled": return self["KmsMasterKeyId"] == nil ? "true" : "false"
        case "ContentBasedDeduplication" where isFIFO: return "false"
        case "DeduplicationScope" where isFIFO: return "queue"
        case "FifoThroughputLimit" where isFIFO: return "perQueue"
        default: return nil
        }
    }

    private mutating func derive(_ name: String, _ value: String?) {
        switch name {
        case "VisibilityTimeout": visibilityTimeout = Self.seconds(value, default: 30)
        case "DelaySeconds": delay = Self.seconds(value, default: 0)
        case "MessageRetentionPeriod": retention = Self.seconds(value, default: Self.defaultRetentionSeconds)
        case "ReceiveMessageWaitTimeSeconds": receiveWait = Self.seconds(value, default: 0)
        case "MaximumMessageSize": maximumMessageBytes = value.flatMap { Int($0) } ?? Self.highestMessageBytes
        case "RedrivePolicy": redrive = value.flatMap { RedrivePolicy($0) }
        case "FifoQueue": isFIFO = value == "true"
        case "ContentBasedDeduplication": deduplicatesByContent = value == "true"
        case "DeduplicationScope": deduplicatesByGroup = value == "messageGroup"
        case "FifoThroughputLimit": limitsEachGroup = value == "perMessageGroupId"
        case "RedriveAllowPolicy": redriveAllow = value.flatMap { RedriveAllowPolicy($0) }
        default: break
        }
    }

    private static func seconds(_ value: String?, default standard: Int64) -> Duration {
        .seconds(value.flatMap { Int64($0) } ?? standard)
    }
}

/// The dead-letter queue of messages that were received too often (spec: control §13.2).
public struct RedrivePolicy: Sendable, Equatable {
    /// The dead-letter queue.
    public var deadLetterTarget: ARN
    /// The number of receipts after which a message moves, 1...1000.
    public var maxReceiveCount: Int

    /// Reads the JSON text of the `RedrivePolicy` attribute; nil when it is invalid.
    public init?(_ text: String) {
        guard let object = (try? JSONValue(parsing: text, maximumDepth: 4))?.object,
            let arn = object["deadLetterTargetArn"]?.string.flatMap({ ARN($0) }), QueueKey(arn) != nil,
            let value = object["maxReceiveCount"], let count = value.integer ?? value.string.flatMap({ Int($0) }),
            (1...1000).contains(count)
        else { return nil }
        deadLetterTarget = arn
        maxReceiveCount = count
    }

    /// The text with `maxReceiveCount` as a number, as clients read it back. Any other text stays as it is.
    static func normalised(_ text: String) -> String {
        guard var object = (try? JSONValue(parsing: text, maximumDepth: 4))?.object,
            let count = object["maxReceiveCount"]?.string.flatMap({ Int($0) })
        else { return text }
        object["maxReceiveCount"] = .integer(count)
        return JSONValue.object(object).text
    }
}

/// Which queues may use a queue as their dead-letter queue (spec: control §13.2).
public enum RedriveAllowPolicy: Sendable, Equatable {
    /// Every queue of the account.
    case allowAll
    /// No queue.
    case denyAll
    /// The listed queues, at most ten.
    case byQueue([String])

    /// Reads the JSON text of the `RedriveAllowPolicy` attribute; nil when it is invalid.
    public init?(_ text: String) {
        guard let object = (try? JSONValue(parsing: text, maximumDepth: 4))?.object,
            let permission = object["redrivePermission"]?.string
        else { return nil }
        let sources = object["sourceQueueArns"]
        switch permission {
        case "allowAll" where sources == nil: self = .allowAll
        case "denyAll" where sources == nil: self = .denyAll
        case "byQueue":
            guard let values = sources?.array, (1...10).contains(values.count) else { return nil }
            let names = values.compactMap { $0.string }
            guard names.count == values.count, names.allSatisfy({ ARN($0) != nil }) else { return nil }
            self = .byQueue(names)
        default: return nil
        }
    }

    /// Whether queues can have all the names that the policy lists.
    public var canAllow: Bool {
        guard case .byQueue(let names) = self else { return true }
        return names.allSatisfy { ARN.ofResource($0) != nil }
    }

    /// Whether the queue with that ARN may use this one.
    public func allows(_ source: ARN) -> Bool {
        switch self {
        case .allowAll: return true
        case .denyAll: return false
        case .byQueue(let names): return names.contains { $0.utf8.elementsEqual(source.description.utf8) }
        }
    }
}
