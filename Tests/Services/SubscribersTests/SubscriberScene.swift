import Assembly
import BusFeeds
import Delivery
import EventModel
import MemoryPorts
import Queues
import SansIO
import ServiceKit
import StorePorts
import Testing

@testable import RetainedBuses
@testable import Router
@testable import RouterTestSupport
@testable import Subscribers

/// The backend of ``ScriptedTarget``. The data of each event is a number.
final class Script {
    static let arn = "arn:aws:test:us-east-1:\(RouterScene.b):script"
    static let unreachable = DeliveryFailure(code: "CONNECTION_FAILURE", message: "refused", isRetryable: true)
    static let busy = DeliveryFailure(code: "THROTTLING", message: "busy", isRetryable: true, isOwn: true)
    static var ambiguous: DeliveryFailure {
        var failure = DeliveryFailure(code: "ERROR_FROM_TARGET", message: "500", isRetryable: true)
        failure.mayBeOfEvent = true
        return failure
    }
    static var ofEvent: DeliveryFailure {
        var failure = DeliveryFailure(code: "ERROR_FROM_TARGET", message: "thrown", isRetryable: true)
        failure.isOfEvent = true
        return failure
    }

    var failure: (Int) -> DeliveryFailure? = { _ in nil }
    var latency: () -> Duration = { .milliseconds(1) }
    var concurrency: Int?
    var takesChains = false
    var delivered: [Int] = []
    var attempts = 0
    var isPipelined = false
    var calls: [[DeliveryAttempt]] = []
}

final class ScriptedTarget: TargetKind {
    static let name = "scripts (test)"
    static let action = "test:Run"
    static var isLocal: Bool { false }

    let target: RuleTarget
    private let host: any TargetHost
    private let script: Script
    var concurrency: Int? { script.concurrency }
    var isPipelined: Bool { script.isPipelined }
    var takesChains: Bool { script.takesChains }

    init(_ target: RuleTarget, host: any TargetHost, backend: Script) {
        (self.target, self.host, script) = (target, host, backend)
    }

    static func covers(_ arn: ARN, backend: Script) -> Bool { arn.service == "test" }
    static func check(_ request: TargetRequest) throws(TargetFault) {}
    func foresee(_ event: ForeseenEvent) -> TargetForecast { .delivered([]) }

    func attempt(_ attempts: [DeliveryAttempt], report: @escaping ([DeliveryResult]) -> Void) {
        script.calls.append(attempts)
        _ = host.clock.schedule(after: script.latency(), for: .node) { [script] in
            var failed: Set<UInt64> = []
            for (index, attempt) in attempts.enumerated() {
                let number = SubscriberScene.number(in: RetainedDocument(stored: attempt.event)?.data ?? [])
                script.attempts += 1
                let failure = attempt.predecessor.map(failed.contains) == true ? .outOfOrder : script.failure(number)
                if failure == nil { script.delivered.append(number) } else { failed.insert(attempt.ref.event) }
                report([DeliveryResult(index, failure.map(DeliveryOutcome.failed) ?? .delivered)])
            }
        }
    }
}

/// Account a has a retained bus, to which account b subscribes.
final class SubscriberScene {
    private static let id = String(repeating: "a", count: 25)

    let script = Script()
    let node: RouterScene
    let bus = RetainedBusARN(region: "us-east-1", account: RouterScene.a, name: "orders", id: id)
    private(set) var published = 0
    var subscribers: SubscriberCatalog { node.parts.subscribers }

    init(retentionDays: Int? = nil) throws {
        node = RouterScene { [script] in $0.router.register(ScriptedTarget.self, backend: script) }
        var record = RetainedBusRecord(bus, created: node.shard.now)
        record.retentionDays = retentionDays
        _ = try result { node.parts.retainedBuses.create(record, completion: $0) }.get()
        try allow(true)
    }

    static func number(in data: ArraySlice<UInt8>) -> Int {
        Int(String(decoding: data.filter { (48...57).contains($0) }, as: UTF8.self)) ?? -1
    }

    func result<Value>(_ operation: (@escaping (Value) -> Void) -> Void) throws -> Value {
        var value: Value?
        operation { value = $0 }
        node.shard.run()
        for _ in 0..<1_000 where value == nil { node.shard.advance(by: .milliseconds(10)) }
        return try #require(value)
    }

    func wait(_ seconds: Double) { node.shard.advance(by: .milliseconds(Int(seconds * 1_000))) }

    func allow(_ isAllowed: Bool) throws {
        let policy = """
            {"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":{"AWS":"\(RouterScene.b)"},
            "Action":["events:CreateSubscriber","events:UpdateSubscriber"],"Resource":"*"}]}
            """
        _ = try result { node.parts.retainedBuses.setPolicy(isAllowed ? policy : nil, of: bus, completion: $0) }.get()
    }

    func record(_ name: String, to target: String) -> SubscriberRecord {
        let account = RouterScene.b
        let id = String((String(name.filter(\.isNumber)) + Self.id).prefix(25 - name.count)) + name
        return SubscriberRecord(
            arn: SubscriberARN(region: "us-east-1", account: account, name: name, id: id),
            bus: bus,
            author: Subscription(
                account: account,
                principal: "arn:aws:iam::\(account):root",
                session: "",
                organization: nil
            ),
            configuration: ["InvokeConfiguration": .object(["TargetArn": .string(target)])],
            createdAt: node.shard.now
        )
    }

    @discardableResult
    func subscribe(
        _ name: String = "s",
        to target: String = Script.arn,
        _ change: (inout SubscriberRecord) -> Void = { _ in }
    )
        throws -> SubscriberARN
    {
        var record = record(name, to: target)
        change(&record)
        return try result { subscribers.create(record, completion: $0) }.get().arn
    }

    func update(_ arn: SubscriberARN, skipsBacklog: Bool = false, _ change: (inout SubscriberRecord) -> Void) throws {
        _ = try result { subscribers.update(arn, skipsBacklog: skipsBacklog, { change(&$0) }, completion: $0) }.get()
    }

    func status(_ arn: SubscriberARN) throws -> SubscriberStatus {
        try result { subscribers.status(of: arn, completion: $0) }.get()
    }

    /// Publishes the next numbers, which are also the sequences. The group of each is its remainder.
    func publish(_ count: Int, groups: Int = 1, padding: Int = 0) throws {
        for start in stride(from: published + 1, through: published + count, by: 100) {
            let entries = (start...min(start + 99, published + count)).map { number in
                let data = #"{"n":\#(number),"pad":"\#(String(repeating: "x", count: padding))"}"#
                var entry = PublishedEntry(data: Array(data.utf8)[...], contentType: "application/json")
                entry.group = "g\(number % groups)"
                entry.metadata = ["parity": number % 2 == 0 ? "even" : "odd"]
                return entry
            }
            _ = try result {
                node.parts.retainedBuses.publish(
                    entries,
                    to: bus,
                    by: RouterScene.a,
                    contentBased: false,
                    completion: $0
                )
            }.get()
        }
        published += count
    }

    func queue(_ name: String = "q") -> String { node.createQueue(name, of: RouterScene.b) }

    /// Receives the messages of a queue that were not received before.
    func numbers(in name: String = "q") -> [Int] {
        node.drain(name, of: RouterScene.b).map { Self.number(in: $0.content.body[...]) }
    }

    /// The revisions of the rows of subscribers, which rise with each write.
    func rows() throws -> [String: UInt64] {
        let entries = try result {
            node.store.configuration(prefix: "subscriber", within: .nodeWithoutLimit, completion: $0)
        }
        return Dictionary(uniqueKeysWithValues: try entries.get().map { ($0.key, $0.revision) })
    }

    func parked() throws -> UInt64 {
        try result { node.store.backlogTargets(completion: $0) }.get().reduce(0) { $0 + $1.size.count }
    }

    func listenForNotices() {
        let bus = node.bus(of: RouterScene.b)
        node.putRule("n", pattern: #"{"source":["aws.busbar"]}"#, on: bus, targets: [(queue("notices"), [:])])
    }

    func notices() throws -> [String] {
        try node.bodies("notices", of: RouterScene.b).map {
            try JSONValue(parsing: $0).object?["detail-type"]?.string ?? ""
        }
    }
}
