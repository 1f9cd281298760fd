import EventModel
import Queues
import SansIO
import ServiceKit

/// How long an account wants its letters to be kept, in all regions.
struct LetterRetention: ResourceRecord {
    static let kind: ResourceKey.Kind = ResourceKey.Kind("letter-retention")
    static let restoration: Restoration = .goesBack
    static let pluralName: String = "retentions of kept letters"
    /// A full account needs this to make room.
    static let replacesResource: Bool = true

    let seconds: Int

    var object: JSONObject { ["seconds": .integer(seconds)] }
}

extension LetterRetention {
    init?(_ object: JSONObject) {
        guard let seconds = object["seconds"]?.integer, seconds > 0 else { return nil }
        self.init(seconds: seconds)
    }
}

/// Letters stay until somebody sets a retention, or ends their subscription.
extension KeptLetters {
    /// The seconds that an account can choose.
    package static let retentionRange: ClosedRange<Int> = 60...3_650 * 86_400
    /// How long letters outlast the withdrawal or the cancellation of their subscription.
    package static let withdrawnRetention: Duration = .seconds(14 * 86_400)

    /// The retention that the operator has set for all accounts.
    package var longestRetention: Duration? { settings.retention }

    package func ownRetention(of account: AccountID) -> Duration? {
        retentions[retentions.key("all", of: account)].map { .seconds($0.seconds) }
    }

    /// The shorter of the account's retention and the operator's; nil if neither has set one.
    package func retention(of account: AccountID) -> Duration? {
        [ownRetention(of: account), longestRetention].compactMap { $0 }.min()
    }

    /// When a letter is deleted that a kept queue or a partition has had since `time`; nil if it stays. Both are by the wall clock.
    package func end(ofLetterFrom time: Timestamp, in queue: QueueKey) -> Timestamp? {
        let byRetention: Timestamp? = retention(of: queue.account).map { time + host.lifetime($0, of: queue.account) }
        let byWithdrawal: Timestamp? = host.queues.keptQueue(queue)?.withdrawnAt.map {
            max($0, time) + host.lifetime(Self.withdrawnRetention, of: queue.account)
        }
        return [byRetention, byWithdrawal].compactMap { $0 }.min()
    }

    /// Stores an account's retention; nil removes it. It holds for existing letters too, from the next sweep on.
    package func setRetention(
        seconds: Int?,
        of account: AccountID,
        completion: @escaping (Result<Void, ResourceError>) -> Void
    ) {
        let key: ResourceKey = retentions.key("all", of: account)
        let finish: (Result<LetterRetention, ResourceError>) -> Void = { result in
            if case .failure(.notFound) = result { return completion(.success(())) }
            completion(result.map { _ in })
        }
        guard let seconds else { return retentions.delete(key, completion: finish) }
        assert(Self.retentionRange.contains(seconds), "the caller checks the range")
        retentions.put(
            key,
            usesReserve: true,
            { _ throws(ResourceError) in LetterRetention(seconds: seconds) },
            completion: finish
        )
    }

    /// The age at which the letters of a queue are deleted now; nil if none are.
    func maximumAge(in queue: KeptQueue) -> Duration? {
        let account: AccountID = queue.key.account
        let grace: Duration = host.lifetime(Self.withdrawnRetention, of: account)
        let isOver: Bool =
            (queue.withdrawnAt.map { host.clock.wall - $0 >= grace } ?? false)
            && withdrawals[account]?.partitions?.contains(queue.key) == true
        return [retention(of: account).map { host.lifetime($0, of: account) }, isOver ? grace : nil].compactMap { $0 }
            .min()
    }

    /// Stores the time at which the subscription of a partition has ended, or forgets it because there is one again.
    func noteWithdrawal(of queue: KeptQueue, then: @escaping () -> Void) {
        guard queue.key.receiver != nil, let found = withdrawals[queue.key.account]?.partitions,
            found.contains(queue.key) != (queue.withdrawnAt != nil)
        else { return then() }
        host.queues.setWithdrawal(queue.withdrawnAt == nil ? host.clock.wall : nil, of: queue.key) { [host] result in
            if case .failure(let error) = result { host.noteFailure(error) }
            then()
        }
    }
}
