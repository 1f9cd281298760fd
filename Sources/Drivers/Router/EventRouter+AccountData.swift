import Authorization
import Cluster
import Encryption
import EventModel
import Queues
import SansIO
import ServiceKit
import StorePorts

/// Moves and purges accounts on behalf of a router.
package protocol MigrationPort: AnyObject {
    /// Answers a peer's request about a move.
    func answer(_ request: HTTPRequest, _ reply: any HTTPReply, trustDomain: String)
}

extension EventRouter {
    /// What a ``ResourceTable`` of this node needs.
    package var resourceStorage: ResourceStorage { context.resourceStorage }
    package var encryption: EncryptedStore { context.encryption }
    package var keyRing: KeyRing { context.keyRing }

    /// Data keys and metrics precede the services that use them, so that they are removed after those. Suspensions come
    /// first, because nothing may expire before they are known.
    func addCoreServices() {
        context.suspensions.onChange = { [weak self] account in
            guard let self, isServing else { return }
            accountChanged(account)
            decider.noteChange(of: account)
        }
        decider.isHostedElsewhere = { [weak forwarder, weak catalog] in
            catalog?.state.accounts.contains($0) == false && forwarder?.cell(hosting: $0) != nil
        }
        resourceStorage.isSuspended = { [catalog] in catalog.state.suspended.contains($0) }
        queues.lifetime = { [suspensions = context.suspensions] in suspensions.extending($0, of: $1) }
        connectExpiry()
        let queueData: QueueData = QueueData(context)
        let services: [any DurableService] = [
            context.suspensions, context.accounts,
            keyRing.service, CatalogData(context, targets), MetricData(metrics), queueData,
            DuplicateWindowData(context), ScheduleData(context, ruleSchedules, scheduledTargets),
            context.movedRetentions, context.formerTargets,
            DeliveryData(context, targets), targets.keyPauses.table, callMemory,
            KeptLetterData(keptLetters, queueData, context), context.deletedBuses.table,
            context.roleBindings.table,
        ]
        for service in services + keptLetters.tables { durableServices.add(service) }
    }

    /// Stores the state of a move or purge, and then pauses, withholds or resumes the account accordingly.
    package func note(_ record: MoveRecord?, of account: AccountID, completion: @escaping StoreCompletion<Void>) {
        catalog.note(record, of: account) { [self] result in
            if case .success = result {
                let wasHosted = catalog.state.accounts.contains(account)
                host(catalog.declared)
                if wasHosted == catalog.state.accounts.contains(account) { accountChanged(account) }
            }
            completion(result)
        }
    }

    func accountChanged(_ account: AccountID) {
        context.accounts.review(account)
        for service in durableServices.all { service.accountChanged(account) }
        for observer in accountObservers { observer(account) }
    }
}
