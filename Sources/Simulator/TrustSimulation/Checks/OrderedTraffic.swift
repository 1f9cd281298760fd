import Assembly
import EventModel
import Queues
import Router
import SansIO
import Simulation

/// Sends numbered events through the real routers of two cells: an ordered rule of each leads to a FIFO queue of the other.
final class OrderedTraffic {
    private(set) var delivered: Int = 0

    private let installation: Installation
    private var lastNumber: Int = 0

    private static let region: String = "us-east-1"

    init(_ installation: Installation) { self.installation = installation }

    /// Throws unless new events arrive in their order, in both directions. Earlier ones may come again after a restore.
    func check() throws {
        let nodes: [RouterNode] = RouterNode.cells.compactMap { installation.site($0)?.serving?.traffic }
        precondition(nodes.count == 2, "the world has settled")
        try createQueue(at: nodes[0], for: nodes[1].account)
        try createQueue(at: nodes[1], for: nodes[0].account)
        try send(from: nodes[0], to: nodes[1])
        try send(from: nodes[1], to: nodes[0])
    }

    private func queue(of node: RouterNode) -> QueueKey {
        QueueKey(region: Self.region, account: node.account, name: "in.fifo")
    }

    private func perform<Value, Failure>(_ call: (@escaping (Result<Value, Failure>) -> Void) -> Void) throws -> Value {
        var result: Result<Value, Failure>?
        call { result = $0 }
        installation.run(for: .seconds(30), step: .milliseconds(20)) { result != nil }
        guard case .success(let value) = result else {
            throw Breach(.traffic, "a router responds with \(String(describing: result))")
        }
        return value
    }

    /// It is repeatable, and a restore may have removed the queue.
    private func createQueue(at node: RouterNode, for sender: AccountID) throws {
        let policy: String =
            #"{"Version":"2012-10-17","Statement":{"Effect":"Allow","Principal":{"Service":"events.amazonaws.com"},"#
            + #""Action":"sqs:SendMessage","Resource":"*","Condition":{"StringEquals":{"aws:SourceAccount":"\#(sender)"}}}}"#
        let attributes: [QueueAttribute] = [QueueAttribute("Policy", policy), QueueAttribute("FifoQueue", "true")]
        _ = try perform {
            node.parts.router.queues.create(queue(of: node), attributes: attributes, tags: [], completion: $0)
        }
    }

    private func createRule(at node: RouterNode, to arn: String) throws {
        let router: EventRouter = node.parts.router
        let bus: BusAddress = BusAddress(region: Self.region, account: node.account, name: "default")
        guard router.catalog.state.ruleNames(on: bus, withTarget: arn).isEmpty else { return }
        var rule: Rule = Rule(name: "out", createdBy: node.account)
        rule.pattern = #"{"source":["simulation"]}"#
        rule.tags = [Tag(key: Rule.orderTag, value: "detail.device")]
        let target: JSONObject = ["Id": "t", "Arn": .string(arn), "SqsParameters": .object(["MessageGroupId": "g"])]
        _ = try perform { router.catalog.putRule(rule, on: bus, completion: $0) }
        _ = try perform {
            router.putTargets([(id: "t", arn: arn, definition: target)], rule: "out", on: bus, completion: $0)
        }
    }

    private func send(from sender: RouterNode, to receiver: RouterNode) throws {
        try createRule(at: sender, to: queue(of: receiver).description)
        let numbers: [Int] = [lastNumber + 1, lastNumber + 2]
        lastNumber += numbers.count
        let entries: [PutEventsEntry] = numbers.map {
            PutEventsEntry(
                source: "simulation",
                detailType: "T",
                detail: Array(#"{"device":"d","n":\#($0)}"#.utf8),
                bus: nil
            )
        }
        let putter: EventPutter = EventPutter(
            account: sender.account,
            arn: "arn:aws:iam::\(sender.account):root",
            region: Self.region,
            now: installation.world.now
        )
        _ = try perform { sender.parts.router.putEvents(entries, by: putter, completion: $0) }
        var arrived: [Int] = []
        let deadline: Duration = installation.world.elapsed + .seconds(180)
        while arrived.count < numbers.count, installation.world.elapsed < deadline {
            arrived += try receive(at: receiver).filter(numbers.contains)
        }
        guard arrived == numbers else {
            throw Breach(.traffic, "of the ordered events \(numbers) of \(sender.account), \(arrived) have arrived")
        }
        delivered += numbers.count
    }

    private func receive(at node: RouterNode) throws -> [Int] {
        let request: QueueReceive = QueueReceive(limit: 10, visibilityTimeout: .seconds(10), wait: .seconds(10))
        let messages: [ReceivedQueueMessage] = try perform {
            _ = node.parts.router.queues.receive(request, from: queue(of: node), completion: $0)
        }
        guard !messages.isEmpty else { return [] }
        _ = try perform { node.parts.router.queues.delete(messages.map(\.key), from: queue(of: node), completion: $0) }
        return try messages.compactMap {
            try JSONValue(parsing: $0.content.body).object?["detail"]?.object?["n"].flatMap { Int($0.text) }
        }
    }
}
