import Router
import SansIO

/// The target revisions of one subscriber. The newest is pinned; the others last until their retry queues are empty.
final class SubscriberRevisions {
    /// The key of the revision that fits the record; nil until it is stored.
    private(set) var current: UInt64? {
        didSet {
            guard let revision = current.flatMap({ router.catalog.state.revision($0) }) else { return }
            terms = ((max(1, revision.maximumBatch), revision.batchWindow), revision.hasRetryPolicy)
        }
    }
    /// What that revision says.
    private(set) var terms: (batch: (size: Int, window: Duration), hasRetryPolicy: Bool) = ((1, .zero), false)
    private(set) var all: [UInt64] = []
    private var isKnownToFit: Bool = false
    private unowned let router: EventRouter

    init(_ router: EventRouter) { self.router = router }

    /// Takes over what the catalog has of the subscriber after a start or a move, oldest first.
    func adopt(_ keys: [UInt64], of record: SubscriberRecord) {
        guard all.isEmpty, let newest = keys.last else { return }
        all = keys
        if router.catalog.state.revision(newest) == record.revision(key: newest) {
            current = newest
            router.catalog.setPinned(true, revision: newest)
        }
        setStopped(!record.isRunning)
    }

    /// Notes that the record has changed.
    func doubt() { isKnownToFit = false }

    func fits(_ record: SubscriberRecord) -> Bool {
        if isKnownToFit { return true }
        isKnownToFit = current.map { router.catalog.state.revision($0) == record.revision(key: $0) } ?? false
        return isKnownToFit
    }

    /// Stores a revision for a record. Completes with whether that has succeeded.
    func renew(for record: SubscriberRecord, completion: @escaping (Bool) -> Void) {
        let catalog: Catalog = router.catalog
        let key: UInt64 = catalog.nextKey()
        catalog.setPinned(true, revision: key)
        catalog.perform(for: record.arn.account) { _ throws(CatalogError) in
            ([.revision(key: key, record.revision(key: key))], ())
        } completion: { [self, router] (result: Result<Void, CatalogError>) in
            guard case .success = result else {
                catalog.setPinned(false, revision: key)
                return completion(false)
            }
            release()
            all = all.filter { catalog.state.revision($0) != nil } + [key]
            current = key
            withExtendedLifetime(router) { completion(true) }
        }
    }

    func setStopped(_ isStopped: Bool) {
        let targets: SubscriberTargets = router.context.subscribers
        if isStopped { targets.stopped.formUnion(all) } else { targets.stopped.subtract(all) }
    }

    /// Lets the present revision go.
    func release() {
        setStopped(false)
        guard let key = current else { return }
        current = nil
        router.catalog.setPinned(false, revision: key)
        if router.isServing { router.targets.retireUnused() }
    }
}

extension SubscriberRecord {
    func revision(key: UInt64) -> TargetRevision {
        SubscriberTarget.revision(
            for: arn,
            bus: bus,
            isOrdered: isOrdered,
            configuration: configuration,
            key: key,
            rewinds: run.number
        )
    }

    /// The ``TargetRevision/rule`` of its revisions.
    var rule: String { TargetRevision.rule(ofSubscriber: "\(arn.name)/\(arn.id)") }
}
