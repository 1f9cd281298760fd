import EventModel
import Explain
import Router
import SansIO
import StorePorts

/// Finds the accounts whose undeliverable events wait for somebody to redrive them.
package enum KeptLetterCheck {
    private static let maximumFindings: Int = 20

    package static func findings(_ router: EventRouter) -> [Finding] {
        KeptLetterTotal.all(in: router.queues).prefix(maximumFindings).map { total in
            var problem: String = "undeliverable events are kept: \(total.size.count)"
            if let oldest = total.size.oldest, let retention = router.keptLetters.retention(of: total.account) {
                let end: Timestamp = router.clock.wallTime(of: oldest) + retention
                problem += "; the first is deleted at \(CivilTime(end).iso8601)"
            }
            let remedy: String =
                "Fix the cause that `busbar dlq list` shows, then run `busbar dlq redrive` or `busbar dlq purge`."
            return Finding(.warning, "keptLetters", "account \(total.account)", problem, remedy: remedy)
        }
    }
}
