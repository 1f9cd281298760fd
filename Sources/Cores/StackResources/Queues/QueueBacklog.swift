import EventModel
import SansIO
import StackCalls

/// The visible, delayed and in-flight messages of a queue.
package struct QueueBacklog {
    package var count: Int = 0
    /// Nil while the node does not know it.
    package var oldestAge: Duration?
}

extension ResourceSite {
    /// A queue that does not exist is empty.
    package func backlog(ofQueue text: String) throws(CallFailure) -> QueueBacklog {
        guard let arn = ARN(text) else { throw CallFailure(.refused, "\(text) is not the ARN of a queue.") }
        return try backlog(at: "/\(arn.account)/\(arn.resource)")
    }

    func backlog(at url: String) throws(CallFailure) -> QueueBacklog {
        let counts: [String] = ["", "NotVisible", "Delayed"].map { "ApproximateNumberOfMessages" + $0 }
        let age: String = "ApproximateAgeOfOldestMessage"
        var backlog: QueueBacklog = QueueBacklog()
        guard let attributes = try queueAttributes(counts + [age], of: url) else { return backlog }
        for name in counts {
            guard let count = attributes[name]?.spelling.flatMap({ UInt32($0) }) else {
                throw CallFailure(.uncertain, "GetQueueAttributes returns no \(name).")
            }
            backlog.count += Int(count)
        }
        backlog.oldestAge = attributes[age]?.spelling.flatMap { UInt32($0) }.map { .seconds($0) }
        return backlog
    }
}
