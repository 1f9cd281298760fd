import Accounting
import SansIO

/// What a source has paid of its account's `kilobytesPerSecond`, and not used yet.
///
/// The account's calls draw on the same bucket, which holds one second's worth. A source leaves half of it and never runs into debt,
/// so that devices cannot lock the tenant out. It therefore pays for a large message in instalments.
struct SourceAllowance {
    private var credit: Int = 0

    /// Pays until the credit covers a message; otherwise returns how long to wait, and why.
    mutating func cover(_ size: Int, from usage: AccountUsage, now: Timestamp) -> (time: Duration, excess: QuotaExcess)?
    {
        guard let rate = usage.quotas[.kilobytesPerSecond].map({ $0 << 10 }) else {
            return usage.delay(receiving: size, now: now)
        }
        // Each instalment waits for the same level, so that sources with small messages cannot starve the others.
        let level = rate / 4 * 3
        while credit < size {
            if let delay = usage.delay(receiving: level, now: now) { return delay }
            let instalment = min(size - credit, rate / 4)
            usage.giveBack(received: level - instalment)
            credit += instalment
        }
        return nil
    }

    mutating func spend(_ size: Int) { credit = max(0, credit - size) }
}
