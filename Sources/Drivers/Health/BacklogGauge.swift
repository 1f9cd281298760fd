import Delivery
import EventModel
import Metrics
import Router
import SansIO
import ServiceKit
import StorePorts

/// Measures what waits for the targets of this cell, for the metrics `Backlog` and `BacklogAge`.
struct BacklogGauge {
    let monitor: HealthMonitor
    let sample: BacklogSample

    func measure(_ targets: ArraySlice<WaitingDeliveries>, then: @escaping () -> Void) {
        targets.forEachInTurn { waiting, next in
            monitor.context.clock.yield(for: .node) { measure(waiting) { next(.success(())) } }
        } completion: { (_: Result<Void, Never>) in
            then()
        }
    }

    private func measure(_ waiting: WaitingDeliveries, then: @escaping () -> Void) {
        let context: RouterContext = monitor.context
        guard context.isServing, let revision = monitor.state.revision(waiting.target),
            !context.isPaused(revision.bus.account)
        else { return then() }
        var resources: [MetricResource?] = [.account, MetricResource(webhook: revision.target.arn)]
        var count: UInt64 = waiting.parked.count
        if let subscriber = revision.subscriber {
            // Its position counts the first attempts.
            resources.append(.subscriber(subscriber.name))
        } else {
            count += waiting.fresh.count
            if TargetName(revision).kind == .rule {
                resources += [.bus(revision.bus.name), .rule(revision.rule, bus: revision.bus.name)]
            }
        }
        guard count > 0 else { return then() }
        monitor.findOldest(among: [waiting.target], of: nil) { oldest in
            let age: Duration = oldest.map { context.clock.wall - $0 } ?? .zero
            sample.add(count, age: age, to: resources, of: revision.bus.account, in: revision.bus.region)
            then()
        }
    }
}
