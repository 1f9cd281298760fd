import Assembly
import EventModel
import Foundation
import HTTPTargets
import MemoryNode
import MemoryPorts
import Queues
import Router
import SansIO
import ServiceKit
import Testing

@testable import Simulation

/// Events for targets that fail by an operator's slip or by the event's own fault, and whose letters no dead-letter queue takes.
final class SlipTraffic {
    private typealias Fields = SignedCalls.Fields
    private static let (edge, hub, receiver) = (DeviceTraffic.producer, DeviceTraffic.hub, DeviceTraffic.receiver)
    static let accounts = [edge, hub, receiver]

    /// Each has an ordered and an unordered rule.
    enum Path: String, CaseIterable {
        /// A queue of the same account, which is created only in the end.
        case lateQueue
        /// A queue of the receiver whose policy is withdrawn at times. The receiver's dead-letter queue refuses letters.
        case guardedQueue
        /// The same with the receiver's bus. The dead-letter queue does not exist.
        case guardedBus
        /// An endpoint that responds with 404 at times.
        case movedHook
        /// An endpoint that responds with 503 until events have expired.
        case downHook
        /// An endpoint that hangs, fails or refuses for some events.
        case poisonedHook

        var sender: AccountID { [.guardedQueue, .guardedBus, .movedHook].contains(self) ? edge : hub }
        var rules: [String] { [rawValue, "\(rawValue)-ordered"] }
    }

    final class Sealer: SecretSealer {
        func seal(_ secret: String, of owner: String) -> String? { String(secret.reversed()) }
        func open(_ sealed: String, of owner: String) -> String? { String(sealed.reversed()) }
    }

    static let rules = Set(Path.allCases.flatMap(\.rules))

    /// The acknowledged events that have not arrived, by their rule.
    var missing: [String: [Int]] {
        acknowledged.mapValues { $0.filter { !arrived.contains($0) } }.filter { !$0.value.isEmpty }
    }
    /// The rules whose letters were redriven.
    private(set) var redriven: Set<String> = []
    /// The kept queues that had letters of another account's rule, or belong to the receiver.
    private(set) var misplaced: Set<String> = []
    private var acknowledged: [String: [Int]] = [:]
    private var arrived: Set<Int> = []
    private var lastEvent = 0
    private var (isProducing, isSlipping, isMended) = (false, false, false)
    private var world: World!
    private var api: SignedCalls!
    private var generator: SeededGenerator

    init(seed: UInt64) { generator = SeededGenerator(seed: seed) }

    /// Gives a node the endpoints. It also needs a ``Sealer``.
    func connect(_ environment: inout MemoryEnvironment) {
        let client = ScriptedHTTPClient(clock: environment.clock) { [weak self] in self?.reply(to: $0) ?? .silence }
        environment.clients = TargetClients(client)
    }

    private func reply(to request: HTTPClientRequest) -> ScriptedHTTPClient.Reply {
        let number = Self.number(in: request.body)
        switch isMended ? nil : Path.allCases.first(where: { request.authority.hasPrefix($0.rawValue.lowercased()) }) {
        case .movedHook? where isSlipping: return .response(HTTPResponse(status: 404))
        case .downHook?: return .response(HTTPResponse(status: 503))
        case .poisonedHook? where number % 13 == 0: return .silence
        case .poisonedHook? where number % 13 < 3: return .response(HTTPResponse(status: 300 + number % 13 * 100))
        default:
            arrived.insert(number)
            return .response(HTTPResponse(status: 200), after: .milliseconds(20))
        }
    }

    private static func number(in event: [UInt8]) -> Int {
        (SignedCalls.fields(event)["detail"] as? Fields)?["number"] as? Int ?? -1
    }

    private static func arn(_ queue: String, of account: AccountID) -> String {
        "arn:aws:sqs:us-east-1:\(account):\(queue)"
    }
    private static let bus = "arn:aws:events:us-east-1:\(receiver):event-bus/default"

    /// Repeats a call while its account is still moving.
    @discardableResult
    private func call(_ operation: String, _ fields: Fields, by account: AccountID) throws -> Fields {
        var response: Fields?
        for step in 0..<6_000 where response == nil {
            if step % 50 == 0 { api.send(operation, fields, by: account) { response = $0 } }
            world.run(for: .milliseconds(100))
        }
        let isDone = response != nil && response?["FailedEntryCount"] as? Int ?? 0 == 0
        try #require(isDone, "\(operation) \(fields): \(response ?? [:])")
        return response ?? [:]
    }

    func configure(in world: World, locate: @escaping (AccountID) -> (machine: Machine, node: AssembledNode)?) throws {
        (self.world, api) = (world, SignedCalls(locate: locate))
        for queue in ["guarded", "closed", "inbox"] {
            try call("AmazonSQS.CreateQueue", ["QueueName": queue], by: Self.receiver)
        }
        try putRule("in", for: Path.guardedBus.rules, ["Arn": Self.arn("inbox", of: Self.receiver)], by: Self.receiver)
        for (operation, fields) in policies { try call(operation, fields, by: Self.receiver) }
        for path in Path.allCases {
            let definition = try target(of: path)
            for rule in path.rules { try putRule(rule, for: [rule], definition, by: path.sender) }
        }
        isSlipping = true
        for (operation, fields) in policies { try call(operation, fields, by: Self.receiver) }
    }

    private func putRule(_ name: String, for sources: [String], _ target: Fields, by account: AccountID) throws {
        var rule: Fields = ["Name": name, "EventPattern": SignedCalls.text(["source": sources])]
        if name.hasSuffix("-ordered") { rule["Tags"] = [["Key": "busbar:order-by", "Value": "detail.device"]] }
        try call("AWSEvents.PutRule", rule, by: account)
        var named = target
        named["Id"] = "t"
        try call("AWSEvents.PutTargets", ["Rule": name, "Targets": [named]], by: account)
    }

    private func target(of path: Path) throws -> Fields {
        switch path {
        case .lateQueue: return ["Arn": Self.arn("late", of: Self.hub)]
        case .guardedQueue:
            let letters = ["Arn": Self.arn("closed", of: Self.receiver)]
            return ["Arn": Self.arn("guarded", of: Self.receiver), "DeadLetterConfig": letters]
        case .guardedBus: return ["Arn": Self.bus, "DeadLetterConfig": ["Arn": Self.arn("missing", of: Self.edge)]]
        case .movedHook, .downHook, .poisonedHook:
            let key = ["ApiKeyAuthParameters": ["ApiKeyName": "k", "ApiKeyValue": "v"]]
            let connection: Fields = ["Name": path.rawValue, "AuthorizationType": "API_KEY", "AuthParameters": key]
            var destination: Fields = ["Name": path.rawValue, "HttpMethod": "POST"]
            destination["InvocationEndpoint"] = "https://\(path.rawValue.lowercased()).example.com/"
            destination["ConnectionArn"] = try call("AWSEvents.CreateConnection", connection, by: path.sender)[
                "ConnectionArn"
            ]
            var target: Fields = [
                "RoleArn": "arn:aws:iam::\(path.sender):role/r", "RetryPolicy": ["MaximumEventAgeInSeconds": 60],
            ]
            target["Arn"] = try call("AWSEvents.CreateApiDestination", destination, by: path.sender)[
                "ApiDestinationArn"
            ]
            return target
        }
    }

    /// The calls that give the receiver's queue and bus their present policies. A slip names the wrong account.
    private var policies: [(String, Fields)] {
        let allowed = "\(isSlipping ? Self.hub : Self.edge)"
        let queue: Fields = [
            "Effect": "Allow", "Principal": ["Service": "events.amazonaws.com"], "Action": "sqs:SendMessage",
            "Resource": "*", "Condition": ["StringEquals": ["aws:SourceAccount": allowed]],
        ]
        let bus: Fields = [
            "Sid": "s", "Effect": "Allow", "Principal": ["AWS": allowed], "Action": "events:PutEvents",
            "Resource": Self.bus,
        ]
        let texts = [queue, bus].map { SignedCalls.text(["Version": "2012-10-17", "Statement": [$0]]) }
        return [
            ("AmazonSQS.SetQueueAttributes", ["QueueUrl": "guarded", "Attributes": ["Policy": texts[0]]]),
            ("AWSEvents.PutPermission", ["Policy": texts[1]]),
        ]
    }

    func begin() {
        isProducing = true
        tick()
    }

    func stopProducing() { isProducing = false }

    /// Mends all causes, and redrives until no letter is left and nothing is missing, for at most 15 minutes.
    func mendAndRedrive() throws {
        stopProducing()
        (isSlipping, isMended) = (false, true)
        try call("AmazonSQS.CreateQueue", ["QueueName": "late"], by: Self.hub)
        for (operation, fields) in policies { try call(operation, fields, by: Self.receiver) }
        for _ in 0..<180 where !missing.isEmpty || hasLetters {
            Self.accounts.forEach(redrive)
            world.run(for: .seconds(5))
        }
    }

    private var hasLetters: Bool {
        Self.accounts.contains { api.locate($0)?.node.router.filledKeptQueues.isEmpty != true }
    }

    private func tick() {
        world.after(.milliseconds(1 + generator.below(isProducing ? 6_000 : 30_000))) { [self] in tick() }
        for queue in ["guarded", "inbox"] { consume(queue, of: Self.receiver) }
        if isMended { consume("late", of: Self.hub) }
        guard isProducing else { return }
        for sender in [Self.edge, Self.hub] {
            produce(by: sender)
            // Such a redrive is too early, and meets crashes and moves.
            if generator.chance(0.05) { redrive(sender) }
        }
        guard generator.chance(0.2) else { return }
        isSlipping.toggle()
        for (operation, fields) in policies { api.send(operation, fields, by: Self.receiver) { _ in } }
    }

    private func produce(by sender: AccountID) {
        let events = Array(zip(Path.allCases.filter { $0.sender == sender }.flatMap(\.rules), (lastEvent + 1)...))
        lastEvent += events.count
        let entries = events.map { rule, number in
            ["Source": rule, "DetailType": "t", "Detail": #"{"device":\#(number % 5),"number":\#(number)}"#]
        }
        api.send("AWSEvents.PutEvents", ["Entries": entries], by: sender) { [self] response in
            for ((rule, number), result) in zip(events, response["Entries"] as? [Fields] ?? [])
            where result["EventId"] != nil {
                acknowledged[rule, default: []].append(number)
            }
        }
    }

    private func consume(_ queue: String, of owner: AccountID) {
        api.send("AmazonSQS.ReceiveMessage", ["QueueUrl": queue, "MaxNumberOfMessages": 10], by: owner) {
            [self] response in
            guard let messages = response["Messages"] as? [Fields], !messages.isEmpty else { return }
            for message in messages { arrived.insert(Self.number(in: Array((message["Body"] as? String ?? "").utf8))) }
            let entries = messages.enumerated().map { ["Id": "\($0)", "ReceiptHandle": $1["ReceiptHandle"] ?? ""] }
            api.send("AmazonSQS.DeleteMessageBatch", ["QueueUrl": queue, "Entries": entries], by: owner) { [self] _ in
                consume(queue, of: owner)
            }
        }
    }

    private func redrive(_ account: AccountID) {
        guard let (machine, node) = api.locate(account), machine.isRunning else { return }
        for queue in node.router.filledKeptQueues where queue.account == account {
            node.router.deadLetters.page(LetterRequest(.redrive, of: queue)) { [self] result in
                for group in (try? result.get().groups) ?? [] {
                    let name = String(group.rule.split(separator: "/").last ?? "")
                    if group.obstacle == nil { redriven.insert(name) }
                    if Path.allCases.first(where: { $0.rules.contains(name) })?.sender != account {
                        misplaced.insert("\(queue)")
                    }
                }
            }
        }
    }
}
