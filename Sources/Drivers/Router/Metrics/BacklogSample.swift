import EventModel
import Metrics
import Queues
import SansIO

/// What waits at one moment, added up for each resource.
package final class BacklogSample {
    /// Adds what waits in one part of the cell, and then calls back.
    package typealias Source = (BacklogSample, @escaping () -> Void) -> Void

    private struct Figure {
        let subject: MetricSubject
        var count: UInt64 = 0
        var age: Duration = .zero
    }

    private var figures: [Figure] = []
    private var places: [MetricSubject: Int] = [:]

    /// Counts so many deliveries or events, the oldest of which has this age, for each of the resources.
    package func add(
        _ count: UInt64,
        age: Duration,
        to resources: [MetricResource?],
        of account: AccountID,
        in region: String
    ) {
        guard count > 0 else { return }
        for case let resource? in resources {
            let subject: MetricSubject = resource.subject(of: account, in: region)
            let place: Int = places[subject] ?? figures.count
            if place == figures.count {
                places[subject] = place
                figures.append(Figure(subject: subject))
            }
            figures[place].count &+= count
            figures[place].age = max(figures[place].age, age)
        }
    }

    /// Asks the sources one after the other, and counts the result in the present minute.
    func take(from sources: ArraySlice<Source>, in context: RouterContext, then: @escaping () -> Void) {
        guard context.isServing else { return then() }
        if let source = sources.first {
            return source(self) { [self] in take(from: sources.dropFirst(), in: context, then: then) }
        }
        context.clock.inPieces(figures[...], for: .node) { figure in
            // The account may have left meanwhile, and its metrics with it.
            let account: AccountID = figure.subject.account
            guard context.hosts(account), !context.isPaused(account) else { return }
            let tally: Tally = context.queues.tallies.tally(figure.subject)
            tally.add(.backlog, Int(clamping: figure.count))
            tally.add(.backlogAge, Int(figure.age.milliseconds))
        } then: {
            then()
        }
    }
}
