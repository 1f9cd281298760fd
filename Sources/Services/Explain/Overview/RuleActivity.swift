import EventModel
import Metrics
import Polling
import Router
import SansIO

/// How often the rules of an account have matched in the present minute. CloudWatch counts this anyway, so events pay nothing for it.
package struct RuleActivity {
    /// The start of the minute.
    package let since: Timestamp
    /// The rules with the most matches, in that order.
    package let busiest: [MetricSubject]
    fileprivate let figures: MetricFigures

    package func matches(of rule: String, on bus: BusAddress) -> UInt64 {
        let subject = MetricSubject(.rule, account: bus.account, region: bus.region, name: rule, bus: bus.name)
        return figures[subject][.triggeredRules]?.sum ?? 0
    }
}

extension MetricStore {
    /// Finds at most `limit` busy rules of one bus or, if `bus` is nil, of all.
    package func activity(
        of account: AccountID,
        region: String,
        bus: String?,
        limit: Int,
        completion: @escaping (RuleActivity) -> Void
    ) {
        collect { [self] in
            let minute = presentMinute
            let figures = unwritten.last { $0.number == minute }?.accounts[account] ?? MetricFigures()
            var busiest = FirstInOrder<(subject: MetricSubject, count: UInt64)>(limit) {
                ($1.count, $0.subject.bus, $0.subject.name) < ($0.count, $1.subject.bus, $1.subject.name)
            }
            context.clock.inPieces(figures.pieces[...], for: .account(account), of: 2) { piece in
                for entry in piece where entry.subject.kind == .rule && entry.subject.region == region {
                    guard bus == nil || bus == entry.subject.bus else { continue }
                    busiest.add((entry.subject, entry.values[.triggeredRules]?.sum ?? 0))
                }
            } then: {
                let since = Timestamp(milliseconds: minute * 60_000)
                completion(RuleActivity(since: since, busiest: busiest.take().first.map(\.subject), figures: figures))
            }
        }
    }
}
