import EventModel
import SansIO

/// What the metrics of CloudWatch are about: the account as a whole, or one of its resources.
public struct MetricSubject: Hashable, Sendable {
    /// The kinds of subjects. The numbers are in stored rows.
    public enum Kind: UInt8, Sendable {
        /// All buses of the account.
        case events = 0
        case bus = 1
        case rule = 2
        case queue = 3
        /// All schedules of the account.
        case scheduler = 4
        case scheduleGroup = 5
        case mapping = 6
        case pipe = 7
        case retainedBus = 8
        case subscriber = 9
        /// What one account has published to a retained bus.
        case publisher = 10
        /// All retained buses and subscribers of the account.
        case retained = 11
        /// What Busbar's own metrics are about. See ``MetricResource``.
        case resource = 12

        /// Whether the subject belongs to a retained bus, whose name is its first dimension.
        var isOnRetainedBus: Bool { self == .subscriber || self == .publisher }

        /// All dimensions that a subject of the kind can have.
        var dimensionNames: [String] {
            switch self {
            case .events, .scheduler, .retained: []
            case .bus: ["EventBusName"]
            case .rule: ["EventBusName", "RuleName"]
            case .queue: ["QueueName"]
            case .scheduleGroup: ["ScheduleGroup"]
            case .mapping: ["EventSourceMappingUUID"]
            case .pipe: ["PipeName"]
            case .resource: ["Resource"]
            case .retainedBus: ["EventBus"]
            case .subscriber: ["EventBus", "Subscriber"]
            case .publisher: ["EventBus", "PublisherAccount"]
            }
        }
    }

    /// The owner.
    public var account: AccountID
    /// The region.
    public var region: String
    /// What it is.
    public var kind: Kind
    /// The name of the bus of a rule, a subscriber or a publisher; empty for all others, and for rules of the default bus.
    @TextKey public var bus: String
    /// The name; empty for sums of the whole account.
    @TextKey public var name: String

    /// Creates a subject.
    public init(_ kind: Kind, account: AccountID, region: String, name: String = "", bus: String = "") {
        self.account = account
        self.region = region
        self.kind = kind
        self.name = name
        self.bus = kind == .rule && !bus.utf8.elementsEqual("default".utf8) || kind.isOnRetainedBus ? bus : ""
    }

    /// Finds the subject that has exactly these dimensions; nil if Busbar has none (spec: control §14).
    public init?(
        namespace: String,
        dimensions: [(name: String, value: String)],
        account: AccountID,
        region: String
    ) {
        func value(_ name: String) -> String? { dimensions.first { $0.name.utf8.elementsEqual(name.utf8) }?.value }
        let kind: Kind
        switch (namespace, dimensions.count) {
        case ("AWS/Events", 0): kind = .events
        case ("AWS/Events", 1): kind = value("RuleName") == nil ? .bus : .rule
        case ("AWS/Events", 2): kind = .rule
        case ("AWS/SQS", 1): kind = .queue
        case ("AWS/Scheduler", 0): kind = .scheduler
        case ("AWS/Scheduler", 1): kind = .scheduleGroup
        case ("AWS/Lambda", 1): kind = .mapping
        case ("AWS/EventBridge/Pipes", 1): kind = .pipe
        case ("Busbar", 1): kind = .resource
        case ("AWS/EventsV2", 0): kind = .retained
        case ("AWS/EventsV2", 1): kind = .retainedBus
        case ("AWS/EventsV2", 2): kind = value("Subscriber") == nil ? .publisher : .subscriber
        default: return nil
        }
        let names = kind.dimensionNames.suffix(dimensions.count)
        guard names.count == dimensions.count, names.allSatisfy({ value($0) != nil }) else { return nil }
        if kind == .retainedBus || kind.isOnRetainedBus {
            let values: [String] = names.compactMap(value).map(Self.retainedName)
            self.init(kind, account: account, region: region, name: values[values.count - 1], bus: values[0])
            return
        }
        let bus = dimensions.count == 2 ? value("EventBusName") ?? "" : ""
        // Rules of the default bus have the dimension RuleName only (spec: patterns §9.1).
        guard !bus.utf8.elementsEqual("default".utf8) else { return nil }
        self.init(kind, account: account, region: region, name: names.last.flatMap(value) ?? "", bus: bus)
    }

    /// The name in a dimension of `AWS/EventsV2`, which may also be `NAME/ID` or an ARN.
    private static func retainedName(in value: String) -> String {
        let parts: [Substring.UTF8View] = value.utf8.split(separator: UInt8(ascii: "/"), maxSplits: 3)
        return parts.count < 2 ? value : String(decoding: parts[parts.count - 2], as: UTF8.self)
    }

    /// The dimensions that name the subject in CloudWatch.
    public var dimensions: [(name: String, value: String)] {
        guard let name = kind.dimensionNames.last else { return [] }
        return (bus.isEmpty ? [] : [(kind.dimensionNames[0], bus)]) + [(name, self.name)]
    }

    /// Whether the subject adds up others.
    var isSum: Bool {
        switch kind {
        case .events, .bus, .scheduler, .retained: true
        case .resource: name == MetricResource.account.name || name.utf8.starts(with: "event-bus/".utf8)
        default: false
        }
    }

    /// Whether sums leave out a metric of this subject. An event may match several rules, so the buses count these events themselves.
    func isLeftOutOfSums(_ metric: Metric) -> Bool { kind == .rule && metric == .matchedEvents }

    /// The subjects whose figures include those of this one.
    var sums: [MetricSubject] {
        switch kind {
        case .rule:
            [
                MetricSubject(.events, account: account, region: region),
                MetricSubject(.bus, account: account, region: region, name: bus.isEmpty ? "default" : bus),
            ]
        case .bus: [MetricSubject(.events, account: account, region: region)]
        case .scheduleGroup: [MetricSubject(.scheduler, account: account, region: region)]
        case .retainedBus, .subscriber: [MetricSubject(.retained, account: account, region: region)]
        case .events, .queue, .scheduler, .mapping, .pipe, .publisher, .retained, .resource: []
        }
    }
}
