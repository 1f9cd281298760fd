import EventModel
import SansIO
import StackCalls

extension ResourceSite {
    /// The visible, delayed and in-flight messages. A queue that does not exist is empty.
    package func messageCount(ofQueue text: String) throws(CallFailure) -> Int {
        guard let arn = ARN(text) else { throw CallFailure(.refused, "\(text) is not the ARN of a queue.") }
        return try messageCount(at: "/\(arn.account)/\(arn.resource)")
    }

    func messageCount(at url: String) throws(CallFailure) -> Int {
        let names: [String] = ["", "NotVisible", "Delayed"].map { "ApproximateNumberOfMessages" + $0 }
        guard let attributes = try queueAttributes(names, of: url) else { return 0 }
        var total: Int = 0
        for name in names {
            guard let count = attributes[name]?.spelling.flatMap({ UInt32($0) }) else {
                throw CallFailure(.uncertain, "GetQueueAttributes returns no \(name).")
            }
            total += Int(count)
        }
        return total
    }
}
