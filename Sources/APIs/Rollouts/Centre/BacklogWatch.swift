import EventModel
import Router
import SansIO
import Trust

/// Follows the events that waited for an edge when it heard of a new state, until they have left all cells. Belongs to the shard.
///
/// Nothing is stored. After a failover or a reconnect, the watch begins anew, which can only include more events.
package final class BacklogWatch {
    private struct Watch: Equatable {
        let serial: Int64
        let began: Timestamp
        let accounts: [AccountID]
        /// Those of this cell.
        let targets: [UInt64]
        var isWaiting: Bool
    }

    /// Called with an edge whose earlier backlog has left.
    package var onEnd: (NodeIdentity) -> Void = { _ in }

    private let router: EventRouter
    private let others: BacklogInquiry
    private let isConnected: (NodeIdentity) -> Bool
    private var watches: [NodeIdentity: Watch] = [:]

    private static let interval: Duration = .seconds(1)
    /// Other cells rarely have a backlog, and the edge's removals wait for their answer.
    private static let firstPause: Duration = .milliseconds(200)

    package init(_ router: EventRouter, others: BacklogInquiry, isConnected: @escaping (NodeIdentity) -> Bool) {
        self.router = router
        self.others = others
        self.isConnected = isConnected
    }

    package func hasBacklog(for edge: NodeIdentity) -> Bool { watches[edge]?.isWaiting == true }

    /// Takes the status in a report, and the offer in its response.
    package func take(_ status: FleetStatus, offer: FleetOffer?, of edge: NodeIdentity, hosting accounts: [AccountID]) {
        let isApplied: Bool = status.serial == offer?.serial && status.outcome == .applied
        guard let offer, status.outcome != .unmanaged, !isApplied || !status.kept.isEmpty else {
            return watches[edge] = nil
        }
        if let known = watches[edge], known.serial == offer.serial {
            // An edge may have been away again before it could apply the state.
            guard !isApplied, !known.isWaiting, router.clock.now - known.began > .seconds(60) else { return }
        }
        let targets: [UInt64] = router.backlogTargets(in: accounts)
        let watch: Watch = Watch(
            serial: offer.serial,
            began: router.clock.now,
            accounts: accounts,
            targets: targets,
            isWaiting: !targets.isEmpty || others.hasCells
        )
        watches[edge] = watch
        if watch.isWaiting { poll(watch, of: edge, after: targets.isEmpty ? Self.firstPause : Self.interval) }
    }

    private func poll(_ watch: Watch, of edge: NodeIdentity, after pause: Duration) {
        _ = router.clock.schedule(after: pause, for: .node) { [weak self] in
            guard let self, router.isServing, watches[edge] == watch else { return }
            guard isConnected(edge) else { return watches[edge] = nil }
            let finish: (Bool) -> Void = { [weak self] isWaiting in
                guard let self, watches[edge] == watch else { return }
                guard !isWaiting else { return poll(watch, of: edge, after: Self.interval) }
                watches[edge]?.isWaiting = false
                onEnd(edge)
            }
            router.hasBacklog(for: watch.targets, acceptedUntil: watch.began) { [others] isWaiting in
                guard !isWaiting else { return finish(true) }
                others.hasBacklog(for: watch.accounts, acceptedUntil: watch.began, completion: finish)
            }
        }
    }
}
