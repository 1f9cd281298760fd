import Delivery
import EventModel
import Queues
import Router
import SansIO
import ServiceKit

/// Keeps the tallies of one queue true. New letters are counted as they come. Letters also leave in many ways that name no target,
/// so the queue is read again whenever its size is not the expected one.
final class LetterCensus {
    /// The letters of one target that a count has found.
    struct Found {
        let name: TargetName
        let target: String
        var count: UInt64 = 0
        var oldest: Timestamp
        /// The time of the latest letter that is no notice.
        var keptAt: Timestamp?
        /// Why that one was given up. The text may be under a key.
        var code: String = ""
        var message: QuotingText?
    }

    /// One pass over the queue.
    final class Count {
        /// In the order of their first letters.
        private(set) var found: [Found] = []
        private var places: [ResourceKey: Int] = [:]
        private(set) var messages: UInt64 = 0
        private var bytes: Int = 0
        /// The letters that came during the pass, which may have missed them.
        var arrivals: [ResourceKey: UInt64] = [:]
        /// The letters that were lost during the pass, which may have counted them.
        var lost: UInt64 = 0

        subscript(key: ResourceKey) -> Found? { places[key].map { found[$0] } }

        func add(_ message: QueuedMessage, of account: AccountID, in context: RouterContext) {
            messages += 1
            bytes += message.content?.body.count ?? 0
            guard var letter = StoredLetter(message) else { return }
            letter.followRenaming(in: context.catalog) { context.work(of: account) }
            guard let name = TargetName(letter, of: account, in: context.catalog.state) else { return }
            let key: ResourceKey = name.key
            if places[key] == nil {
                guard found.count < 3 * HealthPace.maximumRecords else { return }
                places[key] = found.count
                found.append(Found(name: name, target: letter.target, oldest: letter.sentAt))
            }
            guard let place = places[key] else { preconditionFailure("the target was added") }
            found[place].count += 1
            found[place].oldest = min(found[place].oldest, letter.sentAt)
            if name.kind == .rule, letter.event.flatMap({ EventHeading($0) })?.isNotice == true {
                return
            }
            guard letter.sentAt >= found[place].keptAt ?? .zero else { return }
            found[place].keptAt = letter.sentAt
            found[place].code = letter.code
            found[place].message = letter.message
        }

        /// The pause that limits a queue to 200 letters or 1 MB a second, on average.
        var rest: Duration { .milliseconds(max(5 * Int(messages), bytes / 1_000)) }
    }

    let queue: QueueKey
    let arn: String
    /// An upper bound of the size. Adding up a kept queue takes a step for each subscriber, so a review does that only once.
    var size: UInt64
    /// Whether letters have come or gone since ``size`` was exact.
    var hasChanged: Bool = false
    /// The size of the queue that the tallies account for.
    var expected: UInt64
    /// The letters that have expired or were evicted since the last count.
    var lost: UInt64 = 0
    /// Whether letters may have passed to other targets since the last count began.
    var isStale: Bool = false
    /// The pass in progress.
    var count: Count?
    /// No pass begins before this time, by the steady clock.
    var restsUntil: Timestamp = .zero
    /// Grows with each pass, so that a queue that consumers keep changing is read at most once a minute.
    var minimumRest: Duration = HealthPace.soon

    init(_ queue: QueueKey, size: UInt64, expected: UInt64) {
        self.queue = queue
        arn = queue.description
        self.size = size
        self.expected = expected
    }
}
