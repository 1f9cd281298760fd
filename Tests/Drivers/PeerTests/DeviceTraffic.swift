import Assembly
import EventModel
import Foundation
import Router
import SansIO

@testable import Simulation

/// Judges what a consumer has received by what the producers were told. It uses no code of the product.
struct DeviceLedger {
    enum Fault { case duplicate, gap, disorder }

    private var acknowledged: [Int: Set<Int>] = [:]
    /// For each device and number, the first message with that event.
    private var messages: [Int: [Int: String]] = [:]
    private var newest: [Int: Int] = [:]
    private var found: [(fault: Fault, text: String)] = []

    var arrivals: Int { messages.values.reduce(0) { $0 + $1.count } }

    var gaps: [(fault: Fault, text: String)] {
        acknowledged.sorted { $0.key < $1.key }.compactMap { device, numbers in
            let missing = numbers.filter { messages[device]?[$0] == nil }.sorted()
            return missing.isEmpty ? nil : (.gap, "device \(device) lacks \(missing.count): \(missing.prefix(10))")
        }
    }

    var violations: [(fault: Fault, text: String)] { found + gaps }

    mutating func acknowledge(_ number: Int, of device: Int) { acknowledged[device, default: []].insert(number) }

    /// A message whose deletion was lost may return, which is no duplicate.
    mutating func receive(_ number: Int, of device: Int, in message: String, at time: Duration) {
        let name = "at \(time), event \(number) of device \(device)"
        if let first = messages[device]?[number] {
            if first != message { found.append((.duplicate, "\(name) is in \(first) and in \(message)")) }
            return
        }
        messages[device, default: [:]][number] = message
        if let last = newest[device], last > number {
            found.append((.disorder, "\(name) in \(message) follows \(last)"))
        }
        newest[device] = max(number, newest[device] ?? 0)
    }
}

/// Devices that put numbered events and retry as an SDK does, and the consumer of a FIFO queue. All use the signed API.
final class DeviceTraffic {
    static let (producer, hub, receiver) = (PeerScene.a, PeerScene.b, PeerScene.c)

    enum Route: CaseIterable {
        /// Over the hub's bus, or straight, to a queue of the receiver.
        case overHub, direct
        /// To a queue of the hub, which moves together with the deliveries that wait for it.
        case toHub
    }

    private typealias Fields = [String: Any]

    private final class Call {
        let id: String
        let device: Int
        let numbers: Range<Int>
        let began: Duration
        var padding = ""
        var attempts = 0
        var isOver = false

        init(_ id: String, _ device: Int, _ numbers: Range<Int>, _ began: Duration) {
            (self.id, self.device, self.numbers, self.began) = (id, device, numbers, began)
        }
    }

    /// Tests of the ledger turn these off.
    var (hasTags, hasTokens) = (true, true)
    private(set) var ledger = DeviceLedger()
    private(set) var lostResponses = 0
    private var isProducing = false
    private var openCalls = 0
    private var generator: SeededGenerator
    private let world: World
    private let api: SignedCalls
    private var owner = receiver
    private var queue: String { "/\(owner)/readings.fifo" }

    init(in world: World, locate: @escaping (AccountID) -> (machine: Machine, node: AssembledNode)?) {
        (self.world, api, generator) = (world, SignedCalls(locate: locate), world.generator(for: "devices"))
    }

    /// Creates the queue and the rules. Returns the calls that failed.
    func configure(_ route: Route) -> [String] {
        if route == .toHub { owner = Self.hub }
        let statement: Fields = [
            "Effect": "Allow", "Principal": ["Service": "events.amazonaws.com"], "Action": "sqs:SendMessage",
            "Resource": "*", "Condition": ["StringEquals": ["aws:SourceAccount": ["\(Self.producer)", "\(Self.hub)"]]],
        ]
        let policy = SignedCalls.text(["Version": "2012-10-17", "Statement": [statement]])
        let attributes = ["FifoQueue": "true", "VisibilityTimeout": "5", "Policy": policy]
        let toQueue: Fields = [
            "Id": "t", "Arn": "arn:aws:sqs:us-east-1:\(owner):readings.fifo",
            "SqsParameters": ["MessageGroupId": "$.detail.device"],
        ]
        let toHub: Fields = ["Id": "t", "Arn": "arn:aws:events:us-east-1:\(Self.hub):event-bus/default"]
        var rule: Fields = ["Name": "r", "EventPattern": #"{"source":["devices"]}"#]
        if hasTags { rule["Tags"] = [["Key": "busbar:order-by", "Value": "detail.device"]] }
        let permission: Fields = ["StatementId": "s", "Action": "events:PutEvents", "Principal": "\(Self.producer)"]
        let calls: [(AccountID, String, Fields)] = [
            (owner, "AmazonSQS.CreateQueue", ["QueueName": "readings.fifo", "Attributes": attributes]),
            (Self.hub, "AWSEvents.PutRule", rule),
            (Self.hub, "AWSEvents.PutTargets", ["Rule": "r", "Targets": [toQueue]]),
            (Self.hub, "AWSEvents.PutPermission", permission),
            (Self.producer, "AWSEvents.PutRule", rule),
            (Self.producer, "AWSEvents.PutTargets", ["Rule": "r", "Targets": [route == .direct ? toQueue : toHub]]),
        ]
        return calls.compactMap { account, operation, fields in
            var response: Fields?
            api.send(operation, fields, by: account) { response = $0 }
            world.run(for: .seconds(2))
            return response == nil || response?["FailedEntryCount"] as? Int ?? 0 > 0 ? operation : nil
        }
    }

    func begin(devices: Int) {
        isProducing = true
        for device in 0..<devices { produce(from: 0, on: device) }
        poll()
    }

    func stopProducing() { isProducing = false }

    /// Ends the traffic, and waits for what is missing and then for repeats.
    func finish() {
        stopProducing()
        for _ in 0..<180 where openCalls > 0 || !ledger.gaps.isEmpty { world.run(for: .seconds(5)) }
        world.run(for: .seconds(60))
    }

    private func after(upTo milliseconds: Int, _ action: @escaping (DeviceTraffic) -> Void) {
        world.after(.milliseconds(1 + generator.below(milliseconds))) { action(self) }
    }

    /// Bursts make the events of a device overlap on their way.
    private func produce(from number: Int, on device: Int) {
        after(upTo: generator.chance(0.5) ? 20 : 10_000) { traffic in
            guard traffic.isProducing else { return }
            let id = EventID.make(using: &traffic.generator)
            let numbers = number..<number + 1 + traffic.generator.below(3)
            traffic.openCalls += 1
            let call = Call("\(id)", device, numbers, traffic.world.elapsed)
            // A large event crosses a slow link in parts, where small ones could pass it.
            if traffic.generator.chance(0.02) { call.padding = String(repeating: "x", count: 20_000) }
            traffic.attempt(call)
        }
    }

    private func end(_ call: Call) {
        (call.isOver, openCalls) = (true, openCalls - 1)
        produce(from: call.numbers.upperBound, on: call.device)
    }

    private func attempt(_ call: Call) {
        guard !call.isOver else { return }
        // Retries are safe for five minutes. The events of a call that is given up may be missing.
        guard world.elapsed - call.began < .seconds(200) else { return end(call) }
        call.attempts += 1
        let token = ["amz-sdk-invocation-id": call.id, "amz-sdk-request": "attempt=\(call.attempts)"]
        let entries = call.numbers.map { number in
            let padding = number == call.numbers.lowerBound ? call.padding : ""
            let detail = SignedCalls.text([
                "device": "d\(call.device)", "index": call.device, "number": number, "p": padding,
            ])
            return ["Source": "devices", "DetailType": "reading", "Detail": detail]
        }
        let isLost = generator.chance(0.15)
        // A request that is held up arrives after its retry, and a quick retry finds the first attempt in flight.
        after(upTo: generator.chance(0.1) ? 6_000 : 2) { [self] _ in
            api.send("AWSEvents.PutEvents", ["Entries": entries], hasTokens ? token : [:], by: Self.producer) {
                [self] in
                guard !isLost else { return lostResponses += 1 }
                guard !call.isOver, let results = $0["Entries"] as? [Fields] else { return }
                for (number, result) in zip(call.numbers, results) where result["EventId"] != nil {
                    ledger.acknowledge(number, of: call.device)
                }
                end(call)
            }
        }
        after(upTo: generator.chance(0.2) ? 3 : 4_000) { $0.attempt(call) }
    }

    private func poll() {
        consume()
        after(upTo: 4_000) { $0.poll() }
    }

    private func consume() {
        let request: Fields = ["QueueUrl": queue, "MaxNumberOfMessages": 10, "AttributeNames": ["SentTimestamp"]]
        api.send("AmazonSQS.ReceiveMessage", request, by: owner) { [self] response in
            guard let messages = response["Messages"] as? [Fields], !messages.isEmpty else { return }
            for message in messages {
                let detail = SignedCalls.fields(Array((message["Body"] as? String ?? "").utf8))["detail"] as? Fields
                let sent = (message["Attributes"] as? Fields)?["SentTimestamp"]
                let name = "\(message["MessageId"] ?? "") of \(sent ?? "")"
                let (number, device) = (detail?["number"] as? Int ?? -1, detail?["index"] as? Int ?? -1)
                ledger.receive(number, of: device, in: name, at: world.elapsed)
            }
            let entries = messages.enumerated().map { ["Id": "\($0)", "ReceiptHandle": $1["ReceiptHandle"] ?? ""] }
            api.send("AmazonSQS.DeleteMessageBatch", ["QueueUrl": queue, "Entries": entries], by: owner) {
                [self] _ in consume()
            }
        }
    }
}
