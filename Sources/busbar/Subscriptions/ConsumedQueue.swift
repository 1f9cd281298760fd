import EventModel
import SansIO
import StackCalls
import StackClient
import TextFiles

/// The calls with which `subscription read` consumes a queue. Each is repeated through a restart or a failover.
struct ConsumedQueue {
    struct Depth {
        let visible: Int
        /// Received and not yet deleted.
        let hidden: Int
        let delayed: Int
        /// The age of the oldest message. It is never too low.
        let oldest: Duration?
    }

    private static let patience: Duration = .seconds(60)

    let isPull: Bool
    /// The `DelaySeconds` of the queue.
    let delay: Duration
    /// In seconds.
    let visibilityTimeout: Int
    private let queue: SubscriptionQueue
    private let connection: StackConnection

    var name: String { queue.name }
    var batchSize: Int { isPull ? 1_000 : 10 }

    /// Nil if the queue does not exist.
    init?(_ queue: SubscriptionQueue, connection: StackConnection, visibilityTimeout: Int) throws(CallFailure) {
        guard let found = try queue.describe(["DelaySeconds"]) else { return nil }
        isPull = found["IsPull"] == true
        delay = .seconds(Self.number("DelaySeconds", in: found) ?? 0)
        self.visibilityTimeout = visibilityTimeout
        self.queue = queue
        self.connection = connection
    }

    /// Waits for a second at most, so that the caller notices a signal or a pause.
    func receive() throws -> ReceivedBatch {
        var input: JSONObject = [
            "QueueUrl": .string(name), "MaxNumberOfMessages": .integer(batchSize),
            "VisibilityTimeout": .integer(visibilityTimeout), "WaitTimeSeconds": 1,
        ]
        if isPull { input["MessageSystemAttributeNames"] = .strings(["SequenceNumber"]) }
        let response: HTTPResponse = try insisting { try connection.caller.response(to: .sqs, "ReceiveMessage", input) }
        do { return try ReceivedBatch(response: response.body) } catch {
            throw AdvisedFailure("The response to ReceiveMessage is not one of SQS: \(error).", "Check the endpoint.")
        }
    }

    func delete(_ batch: ReceivedBatch) throws {
        try insisting { try change("DeleteMessageBatch", batch, seconds: nil) }
    }

    /// Hides the messages for another visibility timeout.
    func extend(_ batch: ReceivedBatch) throws {
        try insisting { try change("ChangeMessageVisibilityBatch", batch, seconds: visibilityTimeout) }
    }

    /// Lets the next consumer have the messages at once.
    func release(_ batch: ReceivedBatch) throws { try change("ChangeMessageVisibilityBatch", batch, seconds: 0) }

    func depth() throws -> Depth {
        let count: String = "ApproximateNumberOfMessages"
        let age: String = "ApproximateAgeOfOldestMessage"
        let names: [String] = [count, count + "NotVisible", count + "Delayed", age]
        guard let found = try insisting({ try queue.describe(names) }) else {
            throw AdvisedFailure("The queue \(name) has been deleted.")
        }
        return Depth(
            visible: Self.number(names[0], in: found) ?? 0,
            hidden: Self.number(names[1], in: found) ?? 0,
            delayed: Self.number(names[2], in: found) ?? 0,
            oldest: Self.number(age, in: found).map { .seconds($0 + 1) }
        )
    }

    /// Repeats a call that gets no response or a server error.
    func insisting<Value>(_ call: () throws -> Value) throws -> Value {
        let deadline: Duration = connection.clock.elapsed + Self.patience
        while true {
            do { return try call() } catch let failure as CallFailure
                where (failure.kind == .uncertain || failure.code.isEmpty) && connection.clock.elapsed < deadline
            {
                connection.clock.pause(for: .milliseconds(500))
            }
        }
    }

    private func change(_ operation: String, _ batch: ReceivedBatch, seconds: Int?) throws(CallFailure) {
        let entries: [JSONValue] = batch.receipts.enumerated().map { index, receipt in
            var entry: JSONObject = ["Id": .string("\(index)"), "ReceiptHandle": .string(receipt)]
            if let seconds { entry["VisibilityTimeout"] = .integer(seconds) }
            return .object(entry)
        }
        let input: JSONObject = ["QueueUrl": .string(name), "Entries": .array(entries)]
        guard let failed = try connection.caller.call(.sqs, operation, input).objects("Failed").first else { return }
        let kind: CallFailure.Kind = failed["SenderFault"] == true ? .refused : .uncertain
        throw CallFailure(kind, code: failed["Code"]?.string ?? "Failed", failed["Message"]?.string ?? operation)
    }

    private static func number(_ attribute: String, in response: JSONObject) -> Int? {
        response["Attributes"]?.object?[attribute]?.string.flatMap { Int($0) }
    }
}
