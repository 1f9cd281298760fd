import Accounting
import EventModel
import SansIO
import Webhooks

/// The accounts whose compressed webhooks are refused unread for a moment, because one was just refused under a quota of a rate.
///
/// Only the content tells whether a request counts for the quota, so each one would otherwise be decompressed just to be refused.
final class RatePauses {
    private struct Pause {
        let refusal: WebhookRefusal
        /// In milliseconds of uptime.
        let end: Int64
    }

    /// Far less than the burst of a quota, so that the account loses nothing of its rate.
    private static let milliseconds: Int64 = 100

    private var pauses: [AccountID: Pause] = [:]

    func note(_ refusal: WebhookRefusal, of usage: AccountUsage, clock: any ClockPort) {
        guard usage.quotas[.callsPerSecond] != nil || usage.quotas[.kilobytesPerSecond] != nil else { return }
        pauses[usage.account] = Pause(refusal: refusal, end: clock.uptime.milliseconds + Self.milliseconds)
    }

    /// Nil unless the account pauses.
    func refusal(of account: AccountID, clock: any ClockPort) -> WebhookRefusal? {
        guard let pause = pauses[account] else { return nil }
        if clock.uptime.milliseconds < pause.end { return pause.refusal }
        pauses[account] = nil
        return nil
    }
}
