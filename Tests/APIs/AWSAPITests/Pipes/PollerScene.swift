import Assembly
import Delivery
import EventModel
import MemoryPorts
import Queues
import Router
import SansIO

@testable import Polling

/// A poller on a queue with a visibility timeout of 30 s. The test ends its batches.
final class PollerScene {
    final class Handler: BatchHandler {
        var capacity: Result<Int, DeliveryFailure> = .success(.max)
        var running: [(batch: [PolledMessage], end: (BatchOutcome) -> Void)] = []

        func handle(_ batch: [PolledMessage], completion: @escaping (BatchOutcome) -> Void) {
            running.append((batch, completion))
        }
    }

    static let failure = DeliveryFailure(code: "BROKEN", message: "broken", isRetryable: true)

    let base = DenyScene()
    let handler = Handler()
    let queue: QueueKey
    private var sent = 0

    var arn: String { base.arn("pipes", "pipe/polled") }
    var poller: QueuePoller? { base.parts.pollers[arn] }
    var running: [[String]] { handler.running.map { $0.batch.map(\.body) } }
    var stored: UInt64 { base.router.queues.messages[queue.account] ?? 0 }

    init(_ name: String = "q") {
        queue = QueueKey(region: base.region, account: base.api.accounts[0], name: name)
        createQueue()
    }

    func createQueue() {
        let attributes = queue.isFIFO ? "'FifoQueue':'true'" : ""
        base.root("sqs:CreateQueue", "'QueueName':'\(queue.name)','Attributes':{\(attributes)}")
    }

    func start(from source: (any QueueSource)? = nil, _ change: (inout PollerDefinition) -> Void = { _ in }) {
        let (account, region) = (queue.account, queue.region)
        var definition = PollerDefinition(
            .pipe,
            arn: arn,
            name: "polled",
            account: account,
            region: region,
            queue: queue,
            target: "t"
        )
        change(&definition)
        let service = "events.amazonaws.com"
        let reader = QueueReader(role: base.role, session: "s", account: account, service: service, sourceARN: arn)
        let hosted = HostedQueue(queue, router: base.router, pollers: base.parts.pollers) { reader }
        base.parts.pollers.set(definition, source: source ?? hosted, handler: handler)
        wait(0.01)
    }

    /// In a FIFO queue, the first character is the group.
    func send(_ bodies: String..., fields: String = "") {
        for body in bodies {
            sent += 1
            let group = queue.isFIFO ? ",'MessageGroupId':'\(body.prefix(1))','MessageDeduplicationId':'\(sent)'" : ""
            let text = JSONValue.string(body).text
            base.root("sqs:SendMessage", "'QueueUrl':'\(queue.name)','MessageBody':\(text)\(group)\(fields)")
        }
    }

    func end(_ outcome: BatchOutcome = .succeeded, at index: Int = 0) {
        if index < handler.running.count { handler.running.remove(at: index).end(outcome) }
        wait(0.01)
    }

    func wait(_ seconds: Double) { base.api.shard.advance(by: .milliseconds(Int(seconds * 1_000))) }
}
