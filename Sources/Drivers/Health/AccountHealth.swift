import EventModel
import Queues
import SansIO
import ServiceKit

/// The targets of one account that are not fine, or were not lately.
final class AccountHealth {
    struct Timer {
        let token: TimerToken
        let due: Timestamp
    }

    let account: AccountID
    /// In the order of their creation.
    private(set) var entries: [HealthEntry] = []
    private var index: [ResourceKey: HealthEntry] = [:]
    private var counts: [HealthEntry.Share: Int] = [:]
    /// The queues that have letters.
    var censuses: [QueueKey: LetterCensus] = [:]
    /// The entries that have got a tally of a queue since its last count, by its ARN. Some may have lost it, or be listed twice.
    var holders: [String: [HealthEntry]] = [:]

    var timer: Timer?
    var isReviewing: Bool = false
    /// The delay of the review that was asked for during the present one.
    var nextDelay: Duration = HealthPace.idle
    var isWriting: Bool = false
    var isCounting: Bool = false
    private var noticeMinute: Timestamp = .zero
    private var noticeCount: Int = 0

    init(_ account: AccountID) {
        self.account = account
    }

    subscript(key: ResourceKey) -> HealthEntry? { index[key] }

    /// Whether further targets get no record.
    var isFull: Bool { counts.values.contains { $0 >= HealthPace.maximumRecords } }

    func hasRoom(in share: HealthEntry.Share) -> Bool { counts[share] ?? 0 < HealthPace.maximumRecords }

    func add(_ entry: HealthEntry) {
        precondition(index[entry.key] == nil, "a target has one entry")
        entries.append(entry)
        index[entry.key] = entry
        counts[entry.share, default: 0] += 1
        guard entry.name.kind != .subscription else { return }
        for tally in entry.condition.letters { holders[tally.queue, default: []].append(entry) }
    }

    /// The entries that may have a tally of a queue, followed by `others`, each once.
    func entries(withLettersIn arn: String, and others: [HealthEntry] = []) -> [HealthEntry] {
        var seen: Set<ResourceKey> = []
        return ((holders[arn] ?? []) + others).filter { index[$0.key] === $0 && seen.insert($0.key).inserted }
    }

    func remove(where isGone: (HealthEntry) -> Bool) {
        entries.removeAll { entry in
            guard isGone(entry) else { return false }
            index[entry.key] = nil
            counts[entry.share, default: 0] -= 1
            return true
        }
    }

    /// Takes one of the notices that the account may get in a minute.
    func takeNotice(now: Timestamp) -> Bool {
        if noticeMinute.isOlder(than: .seconds(60), at: now) {
            noticeMinute = now
            noticeCount = 0
        }
        guard noticeCount < HealthPace.noticesPerMinute else { return false }
        noticeCount += 1
        return true
    }
}
