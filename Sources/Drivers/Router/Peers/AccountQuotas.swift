import EventModel
import RetryControl
import SansIO

/// Limits the rate at which remote cells may send events in the name of one account.
///
/// Each account that sent lately has a bucket. The number of buckets is bounded, because one certificate can cover any account.
/// Accounts beyond the bound share one bucket until others are free.
struct AccountQuotas {
    private struct Quota {
        var pacer: Pacer
        /// Entries that exceeded the rate.
        var slowed: UInt64 = 0
    }

    private let rate: Double?
    private let maximum: Int
    private var quotas: [AccountID: Quota] = [:]
    private var shared: Pacer?
    /// When full buckets were last freed.
    private var cleared = Timestamp.zero

    /// - Parameters:
    ///   - rate: events per second; nil for no limit.
    ///   - maximum: the largest number of buckets.
    init(rate: Double?, maximum: Int = 10_000) {
        self.rate = rate
        self.maximum = maximum
    }

    /// Takes one event from an account's bucket. If the bucket is empty, returns the time to wait and takes nothing.
    mutating func delay(of account: AccountID, now: Timestamp) -> Duration? {
        guard let rate else { return nil }
        if quotas[account] == nil {
            if quotas.count >= maximum { clear(now: now) }
            guard quotas.count < maximum else { return takeShared(rate, now) }
            quotas[account] = Quota(pacer: Pacer(rate: rate, now: now))
        }
        guard case .wait(let until)? = quotas[account]?.pacer.take(now: now) else { return nil }
        quotas[account]?.slowed += 1
        return Self.delay(until, now)
    }

    /// Returns an event to the bucket that ``delay(of:now:)`` took it from, because the event was refused.
    mutating func giveBack(to account: AccountID) {
        if quotas[account] != nil { quotas[account]?.pacer.giveBack() } else { shared?.giveBack() }
    }

    private mutating func takeShared(_ rate: Double, _ now: Timestamp) -> Duration? {
        var pacer = shared ?? Pacer(rate: rate, now: now)
        defer { shared = pacer }
        guard case .wait(let until) = pacer.take(now: now) else { return nil }
        return Self.delay(until, now)
    }

    private static func delay(_ until: Timestamp, _ now: Timestamp) -> Duration { max(.milliseconds(1), until - now) }

    /// Frees full buckets, because a new bucket would be equal.
    private mutating func clear(now: Timestamp) {
        guard now - cleared >= .seconds(1) || now < cleared else { return }
        cleared = now
        for (account, quota) in quotas {
            var pacer = quota.pacer
            if pacer.take(upTo: .max, now: now) >= Int(max(1, rate ?? 1)) { quotas[account] = nil }
        }
    }

    /// The accounts that exceeded their rate and still have a bucket, with the number of refused entries.
    var slowed: [(account: AccountID, entries: UInt64)] {
        quotas.filter { $0.value.slowed > 0 }.map { ($0.key, $0.value.slowed) }.sorted { $0.0 < $1.0 }
    }
}
