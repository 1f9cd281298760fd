import Authorization
import EventModel
import Router
import RuleCatalog

/// The routes of replays, for the dry run of a guardrail.
extension Replays {
    /// The route of any replay of an archive to its own bus.
    package func routes(ofArchive address: ArchiveAddress) -> [StoredRoute] {
        guard let archive = router.catalog.state.archive(address) else { return [] }
        return [route(address.arn, of: address.account, to: archive.bus)]
    }

    /// The routes of the replays that are running.
    package func routes(ofReplaysOf account: AccountID) -> [StoredRoute] {
        active(of: account).compactMap { (address: ReplayAddress) -> StoredRoute? in
            self[address].map { route(address.arn, of: account, to: $0.request.bus) }
        }
    }

    private func route(_ arn: String, of account: AccountID, to bus: BusAddress) -> StoredRoute {
        StoredRoute(arn, of: account, Initiator.action, on: bus.arn) { [router] in
            let resource: PolicyResource = router.resources.bus(bus).resource
            return Initiator(subject: .root(of: account), origin: .ownWork(in: bus.region)).denial(
                of: CausedEvents(isFromRule: false),
                on: router.context.isRemote(bus.account) ? resource.inRemoteCell : resource,
                by: router.decider,
                work: router.context.work(of: account)
            )
        }
    }
}
