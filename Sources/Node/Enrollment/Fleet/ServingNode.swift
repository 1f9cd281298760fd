import AccessPolicy
import Authorization
import EventModel
import NodeCluster
import NodeSettings
import Router
import SansIO
import TLS

/// The router and the store of the running node, as the control plane sees them. Belongs to the shard.
package final class ServingNode: LeaderPort {
    /// Nil unless this node is an edge.
    weak var reporter: EdgeReporter?

    private let router: EventRouter
    private let storeKey: () -> [UInt8]?
    private let onSuperseded: (CellSuccession) -> Void

    /// `storeKey` returns nil while the store is not encrypted.
    package init(
        _ router: EventRouter,
        storeKey: @escaping () -> [UInt8]?,
        onSuperseded: @escaping (CellSuccession) -> Void
    ) {
        self.router = router
        self.storeKey = storeKey
        self.onSuperseded = onSuperseded
    }

    package func place(of account: AccountID) -> AccountPlace { router.declaredPlace(of: account) }

    package var uplink: PeerAddress? { reporter?.registrar?.address }

    package var labelCipher: LabelCipher? { storeKey().flatMap { LabelCipher(OpenSSLCipher(), storeKey: $0) } }

    package func retentionHours(of account: AccountID) -> Int? {
        router.context.edgeRetentions[account].map { Int($0.components.seconds / 3_600) }
    }

    package var waitingEvents: [AccountID: UInt64] { router.eventsWaitingForOtherCells }

    package func hasBacklog(
        for accounts: [AccountID],
        acceptedUntil time: Timestamp,
        completion: @escaping (Bool) -> Void
    ) {
        guard router.isServing else { return completion(true) }
        router.hasBacklog(for: router.backlogTargets(in: accounts), acceptedUntil: time, completion: completion)
    }

    package func supersede(by succession: CellSuccession) { onSuperseded(succession) }
}

extension EventRouter {
    /// The place that this cell declares for an account; unknown unless it hosts the account.
    package func declaredPlace(of account: AccountID) -> AccountPlace {
        guard catalog.declared.contains(account) else { return .unknown }
        return decider.organization(of: account).map(AccountPlace.member) ?? .outside
    }
}
