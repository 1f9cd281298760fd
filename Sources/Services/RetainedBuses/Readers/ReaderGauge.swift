import BusFeeds
import EventModel
import Metrics
import Router
import SansIO
import ServiceKit

/// Measures how far the slowest subscriber of each bus is behind, for the metrics `Backlog` and `BacklogAge`.
struct ReaderGauge {
    let roster: ReaderRoster
    let access: ReaderAccess
    let sample: BacklogSample

    func measure(then: @escaping () -> Void) {
        roster.buses(of: nil)[...].forEachInTurn { bus, next in
            access.context.clock.yield(for: .node) { measure(bus) { next(.success(())) } }
        } completion: { (_: Result<Void, Never>) in
            then()
        }
    }

    private func measure(_ bus: RetainedBusARN, then: @escaping () -> Void) {
        let context: RouterContext = access.context
        guard context.isServing, !context.isPaused(bus.account), let log = access.buses.log(of: bus) else {
            return then()
        }
        let head: UInt64 = log.head.next
        let lowest: UInt64 = roster.allReaders(of: bus).reduce(head) {
            $1.isRevoked ? $0 : min($0, log.shown($1.progress.position).next)
        }
        guard lowest < head else { return then() }
        log.time(of: lowest) { result in
            // An event that cannot be read, as under a disabled key, has no age, and the count still shows.
            var age: Duration = .zero
            if case .success(let time?) = result { age = context.clock.wall - time }
            sample.add(head - lowest, age: age, to: [.retainedBus(bus.name)], of: bus.account, in: bus.region)
            then()
        }
    }
}
