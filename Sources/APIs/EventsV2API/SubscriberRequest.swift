import AWSWire
import Authorization
import BusFeeds
import EventModel
import Router
import SansIO
import Subscribers

/// The fields that both CreateSubscriber and UpdateSubscriber have (spec: retained-buses §5).
struct SubscriberRequest {
    static let logField: String = "LogConfiguration"

    let description: String?
    let isRunning: Bool?
    /// Nil if the request has no `FilterConfiguration`.
    let filter: FeedFilter?
    /// The blocks of ``SubscriberRecord/configuration`` that the request has.
    let configuration: JSONObject
    private let logging: JSONObject?

    var role: String? { configuration["InvokeConfiguration"]?.object?["RoleArn"]?.string }

    /// Call it after the other fields are read, because it throws the violated constraints.
    init(_ input: inout ConstraintChecker, isCreation: Bool) throws(AWSError) {
        description = input.description()
        isRunning = input.string("State", oneOf: ["RUNNING", "STOPPED"]).map { $0 == "RUNNING" }
        configuration = DeliveryConstraints.read(&input, isCreation: isCreation)
        logging = input.object(Self.logField) { input in
            _ = input.string("Level", oneOf: ["OFF", "ERROR", "INFO"])
            _ = input.string("IncludePayload", oneOf: ["FULL", "ON_ERROR_ONLY"])
        }
        var patterns: [(scope: String, text: String)] = []
        let block: JSONObject? = input.object("FilterConfiguration") { input in
            _ = input.string("Language", oneOf: ["EVENT_BRIDGE_PATTERN"])
            input.objects((input.list("Filters", length: 1...50) ?? [])[...], of: "Filters") { input in
                let scope: String? = input.string(
                    "Scope",
                    required: true,
                    oneOf: ["DATA", "METADATA", "SYSTEM_METADATA"]
                )
                patterns.append((scope ?? "", input.string("Pattern", required: true, length: 0...4_096) ?? ""))
            }
        }
        try input.finish()
        guard logging?["Level"]?.string ?? "OFF" == "OFF" else {
            throw .validation(
                "Busbar has no logs of subscribers. Their health, metrics and busbar explain show deliveries."
            )
        }
        if let block, patterns.isEmpty, isCreation || !block.members.isEmpty {
            throw .validation("FilterConfiguration must contain at least one Filter")
        }
        filter = block == nil ? nil : try Self.filter(of: patterns)
    }

    private static func filter(of patterns: [(scope: String, text: String)]) throws(AWSError) -> FeedFilter {
        func text(_ scope: String) throws(AWSError) -> String? {
            let found: [String] = patterns.filter { $0.scope == scope }.map(\.text)
            guard found.count < 2 else { throw .validation("Duplicate filter scope: \(scope)") }
            return found.first
        }
        return try FeedFilter(data: text("DATA"), metadata: text("METADATA"), systemMetadata: text("SYSTEM_METADATA"))
    }

    /// A configuration after this request. Each given block replaces the former one, an empty one removes it, and the target stays.
    func configuration(after former: JSONObject) -> JSONObject {
        var result: JSONObject = former
        for member in configuration.members {
            var block: JSONObject = member.value.object ?? [:]
            if let target = former[member.key]?.object?["TargetArn"] { block["TargetArn"] = target }
            result[member.key] = block.members.isEmpty ? nil : .object(block)
        }
        return result
    }

    /// The classic actions that would change a rule as this request changes a subscriber.
    func classicActions(after former: SubscriberRecord) -> [String] {
        var actions: [String] = []
        let hasNewFilter: Bool = filter.map { $0 != former.filter } ?? false
        if hasNewFilter || description.map({ $0 != former.description }) == true { actions.append("events:PutRule") }
        if configuration(after: former.configuration) != former.configuration { actions.append("events:PutTargets") }
        if let isRunning, isRunning != former.isRunning {
            actions.append(isRunning ? "events:EnableRule" : "events:DisableRule")
        }
        return actions
    }

    func apply(to record: inout SubscriberRecord) {
        record.configuration = configuration(after: record.configuration)
        if let description { record.description = description }
        if let isRunning { record.isRunning = isRunning }
        if let filter { record.filter = filter }
        if let logging { record.notes[Self.logField] = logging["IncludePayload"] }
    }
}

/// The fields that only CreateSubscriber has.
struct NewSubscriber {
    let bus: RetainedBusARN
    let isOrdered: Bool
    let start: StartingPoint
    /// For Busbar's own `PointType` `SEQUENCE`.
    let startSequence: UInt64?
    let end: Timestamp?
    let tags: TagList
    let request: SubscriberRequest

    init(_ input: inout ConstraintChecker) throws(AWSError) {
        let text: String = input.string("EventBusArn", required: true, length: RetainedScope.arnLength) ?? ""
        isOrdered = input.string("Type", oneOf: ["FIFO", "UNORDERED"]) == "FIFO"
        let isInPast: Bool = input.string("StartingPosition", oneOf: ["LATEST", "POINT_IN_TIME"]) == "POINT_IN_TIME"
        var (type, time, end): (String?, Timestamp?, Timestamp?) = (nil, nil, nil)
        var sequence: Int?
        input.object("PointInTimeConfiguration") { input in
            sequence = input.integer("StartingSequence", range: 1...Int.max)
            type = input.string("PointType", required: true, oneOf: ["HORIZON", "TIMESTAMP", "SEQUENCE"])
            time = input.time("StartingPoint")
            end = input.time("EndPoint")
        }
        _ = input.clientToken()
        tags = RetainedScope.tags.read(&input)
        request = try SubscriberRequest(&input, isCreation: true)
        bus = try RetainedScope.parse(text)
        guard isInPast == (type != nil) else {
            throw .validation(
                "PointInTimeConfiguration is required for the StartingPosition POINT_IN_TIME, and only for that"
            )
        }
        guard (type == "TIMESTAMP") == (time != nil) else {
            throw .validation("StartingPoint is required for the PointType TIMESTAMP, and only for that")
        }
        guard (type == "SEQUENCE") == (sequence != nil) else {
            throw .validation("StartingSequence is required for the PointType SEQUENCE, and only for that")
        }
        startSequence = sequence.map { UInt64($0) }
        if let time, let end, end <= time { throw .validation("EndPoint must be after StartingPoint") }
        start = time.map(StartingPoint.time) ?? (isInPast ? .horizon : .latest)
        self.end = end
    }
}
