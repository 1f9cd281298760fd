import Accounting
import Authorization
import EventModel
import KeyManagement
import RetainedModel
import Router
import SansIO
import ServiceKit
import SigV4
import StorePorts

/// The retained buses of a cell, with their logs. Its callers have authorized and validated what they ask for.
package final class RetainedBusCatalog {
    package typealias Completion = (Result<RetainedBusRecord, RetainedBusFault>) -> Void

    /// What a conditional change expects of a policy.
    package enum ExpectedPolicy: Equatable {
        case any
        case absent
        case revision(String)
    }

    /// Whether a bus has subscribers that keep it from being deleted.
    package var isInUse: (RetainedBusARN) -> Bool = { _ in false }
    package let context: RouterContext
    let logs: LogStore
    private let host: LogHost
    private let intake: BusIntake

    package init(_ router: EventRouter, digest: any SigV4Digest) {
        (context, intake) = (router.context, router.intake)
        host = LogHost(context, digest: digest)
        logs = LogStore(host)
        router.durableServices.add(host.buses, logs)
        var changed: [RetainedBusARN] = []
        host.buses.onReplace = { _, old, new in changed = (old ?? new).map { [$0.arn] } ?? [] }
        host.buses.onChange = { [weak host] _ in for bus in changed { host?.onChange(bus) } }
        router.registerResolver { [weak self] in RetainedBusARN($0).flatMap { self?.resource($0) } }
        router.registerPolicies { [weak self] in self?.storedPolicies ?? [] }
        connectKeys()
    }

    /// Receives events when they are durable, in order, on a turn after the responses to their publishers.
    package var onAppend: (RetainedBusARN, ArraySlice<RetainedEvent>) -> Void {
        get { host.onAppend }
        set { host.onAppend = newValue }
    }

    /// Called after a bus was loaded, created, changed or deleted, after its key has changed its state, and after a new epoch.
    package var onChange: (RetainedBusARN) -> Void {
        get { host.onChange }
        set { host.onChange = newValue }
    }

    /// The lowest sequence that subscribers still need, in the present epoch. Asked only under the default retention.
    package var hold: (RetainedBusARN, _ isShortOfSpace: Bool) -> UInt64? {
        get { host.hold }
        set { host.hold = newValue }
    }

    /// The buses by name. Use it for tags and lists.
    package var table: ResourceTable<RetainedBusRecord> { host.buses }

    /// Nil also if the bus with this name has another ID.
    package func record(_ bus: RetainedBusARN) -> RetainedBusRecord? { host.record(bus) }

    package func record(named name: String, of account: AccountID, region: String) -> RetainedBusRecord? {
        table[table.key(name, of: account, region: region)]
    }

    /// The buses of an account, in the order of their names.
    package func records(of account: AccountID, region: String) -> [RetainedBusRecord] {
        table.names(of: account, region: region).compactMap { record(named: $0, of: account, region: region) }
    }

    package func log(of bus: RetainedBusARN) -> BusLog? { record(bus) == nil ? nil : logs[bus]?.log }

    /// The ARN of the tenant's key that a bus has; nil for its account's key.
    package func keyARN(of bus: RetainedBusARN) -> String? { context.keys.key(of: bus.keyed) }

    /// A bus as policies see it. One that does not exist has neither tags nor a policy.
    package func resource(_ bus: RetainedBusARN) -> PolicyResource {
        var resource = PolicyResource(arn: bus.description, account: bus.account, region: bus.region)
        if let record = record(bus) { (resource.tags, resource.policy) = (record.tags, record.policy) }
        return resource
    }

    package func resolve(_ bus: RetainedBusARN) -> Resolved<RetainedBusARN> {
        Resolved(address: bus, resource: resource(bus))
    }

    /// Deletes what has expired now instead of within ten minutes, as after the end of a hold.
    package func reviewRetention(of bus: RetainedBusARN) { logs[bus]?.review() }

    /// A bus with a new ID, which is not stored yet.
    package func newBus(named name: String, of account: AccountID, region: String) -> RetainedBusRecord {
        let arn = RetainedBusARN(region: region, account: account, name: name, using: &context.generator)
        return RetainedBusRecord(arn, created: context.clock.wall)
    }

    /// Stores a ``newBus(named:of:region:)``, bound to the tenant's key that `key` names.
    package func create(
        _ record: RetainedBusRecord,
        key: (identifier: String, user: KeyUser)? = nil,
        completion: @escaping Completion
    ) {
        let bus: RetainedBusARN = record.arn
        var record: RetainedBusRecord = record
        record.keyIdentifier = key.flatMap { $0.identifier.isEmpty ? nil : $0.identifier }
        let insert: (@escaping Completion) -> Void = { [self, record] finish in
            commit(for: bus.account, completion: finish) { [self] () throws(RetainedBusFault) in
                if let other = table[ResourceKey(bus)] { throw .exists(other) }
                let row = LogRow(bus, number: context.store.nextSequence(), origin: host.origin, at: record.created)
                do throws(ResourceError) {
                    let own: PreparedWrite = try table.prepare(record, at: ResourceKey(bus))
                    return (record, [try host.rows.prepare(row, at: LogRow.key(of: bus)), own])
                } catch {
                    throw .resource(error)
                }
            }
        }
        bind(bus, to: key, if: { [table] in table[ResourceKey(bus)] == nil }, change: insert, completion: completion)
    }

    /// Changes a bus as it is after all earlier changes of its account. An empty key identifier returns to the account's key.
    package func update(
        _ bus: RetainedBusARN,
        key: (identifier: String, user: KeyUser)? = nil,
        _ change: @escaping (inout RetainedBusRecord) throws(RetainedBusFault) -> Void,
        completion: @escaping Completion
    ) {
        let store: (@escaping Completion) -> Void = { [self] finish in
            // A shorter retention frees space, and a policy can keep publishers out.
            table.put(ResourceKey(bus), usesReserve: true) { [context] current throws(RetainedBusFault) in
                guard var record = current, record.arn == bus else { throw .noBus(bus) }
                if let key { record.keyIdentifier = key.identifier.isEmpty ? nil : key.identifier }
                record.modified = context.clock.wall
                try change(&record)
                return record
            } completion: {
                finish($0)
            }
        }
        bind(bus, to: key, if: { [host] in host.record(bus) != nil }, change: store) { [self] result in
            if case .success = result { reviewRetention(of: bus) }
            completion(result)
        }
    }

    /// Replaces the policy of a bus, or with nil deletes it.
    package func setPolicy(
        _ text: String?,
        of bus: RetainedBusARN,
        expecting expected: ExpectedPolicy = .any,
        completion: @escaping Completion
    ) {
        update(
            bus,
            { [context] record throws(RetainedBusFault) in
                guard expected == .any || expected == record.policyRevision.map(ExpectedPolicy.revision) ?? .absent
                else { throw .revision }
                record.policy = text
                record.policyRevision = text == nil ? nil : EventID.make(using: &context.generator)
            },
            completion: completion
        )
    }

    /// Deletes a bus, and completes with what it was. Its events are removed in the background.
    package func delete(_ bus: RetainedBusARN, completion: @escaping Completion) {
        let finish: Completion = { [self] result in
            if case .success = result { reviewRetention(of: bus) }
            completion(result)
        }
        commit(for: bus.account, completion: finish) { [self] () throws(RetainedBusFault) in
            guard let record = record(bus) else { throw .noBus(bus) }
            guard !isInUse(bus) else { throw .inUse(bus) }
            do throws(ResourceError) { return (record, [try table.prepare(nil, at: ResourceKey(bus))]) } catch {
                throw .resource(error)
            }
        }
    }

    /// Appends entries to a log, all or none, and completes when they are durable. A refusal may complete inside the call.
    ///
    /// - Parameters:
    ///   - entries: the entries, which get consecutive sequences. The entries of later calls get higher ones.
    ///   - bus: a bus of this cell.
    ///   - publisher: the account within which entries are deduplicated.
    ///   - contentBased: whether an entry without a deduplication ID is compared by its content.
    ///   - settling: deliveries of the intake journal that the same write resolves.
    ///   - finishing: parked deliveries that the same write removes.
    ///   - completion: receives a receipt for each entry.
    package func publish(
        _ entries: [PublishedEntry],
        to bus: RetainedBusARN,
        by publisher: AccountID,
        contentBased: Bool,
        settling: [DeliveryRef] = [],
        finishing: [ParkedRef] = [],
        completion: @escaping PublishCompletion
    ) {
        if context.isPaused(bus.account), context.accounts[bus.account] != .absent {
            let text: String = context.suspensionNotice(of: bus.account) ?? "Account \(bus.account) is not served now."
            return completion(.failure(.throttled(text)))
        }
        guard record(bus) != nil, let keeper = logs[bus] else { return completion(.failure(.noBus(bus))) }
        var publication = Publication(
            entries,
            by: publisher,
            contentBased: contentBased,
            digest: host.digest,
            completion: completion
        )
        (publication.settling, publication.finishing) = (settling, finishing)
        if let fault = refusal(of: publication, by: keeper.log) { return completion(.failure(fault)) }
        context.lastLiveEvent = context.clock.now
        keeper.writer.add(publication)
    }

    private func refusal(of publication: Publication, by log: BusLog) -> RetainedBusFault? {
        if let fault = log.keyFault {
            context.keys.note(fault, holding: log.bus.description)
            return .key(fault)
        }
        let usage: AccountUsage = context.ledger[log.bus.account]
        if let excess = usage.excessForArchive() {
            for keeper in logs.keepers(of: log.bus.account) { keeper.reviewUrgently() }
            return .overQuota(excess)
        }
        // The window of their target bounds deliveries, and a drain waits for them.
        guard !publication.isDelivery else { return nil }
        guard !context.isDraining else { return .draining }
        guard intake.hasRoom() else { return .throttled("Rate exceeded") }
        return usage.excess(writing: publication.bytes).map(RetainedBusFault.overQuota)
    }

    /// Commits what `prepare` makes of the tables after all earlier changes of the account.
    private func commit(
        for account: AccountID,
        completion: @escaping Completion,
        _ prepare: @escaping () throws(RetainedBusFault) -> (RetainedBusRecord, [PreparedWrite])
    ) {
        let storage: ResourceStorage = context.resourceStorage
        storage.changes.run(for: account.number) { end in
            do throws(RetainedBusFault) {
                let (record, writes): (RetainedBusRecord, [PreparedWrite]) = try prepare()
                storage.commit(writes, of: account) { result in
                    end { completion(result.map { record }.mapError(RetainedBusFault.init)) }
                }
            } catch {
                end { completion(.failure(error)) }
            }
        }
    }

    private func bind(
        _ bus: RetainedBusARN,
        to key: (identifier: String, user: KeyUser)?,
        if applies: @escaping () -> Bool,
        change: @escaping (@escaping Completion) -> Void,
        completion: @escaping Completion
    ) {
        guard let key else { return change(completion) }
        let request = KeyRequest(
            key.identifier,
            former: record(bus)?.keyIdentifier,
            for: .bus(bus.description),
            by: key.user
        )
        let failure: (BindingFailure) -> RetainedBusFault = { failure in
            switch failure {
            case .store(let error): .resource(.store(error))
            case .key(let fault): .key(fault)
            }
        }
        context.keys.bind(
            bus.keyed,
            request,
            if: applies,
            failure: failure,
            change: change,
            completion: completion
        )
    }

    private func connectKeys() {
        let keys: KeyCatalog = context.keys
        keys.serviceARN = { [weak host, others = keys.serviceARN] resource in
            guard let key = LogRow.key(of: resource) else { return others(resource) }
            return host?.rows[key].flatMap { host?.record($0.bus) }?.arn.description
        }
        keys.onChange = { [weak self, others = keys.onChange] arn in
            others(arn)
            guard let self, let account = ARN(arn).flatMap({ AccountID($0.account) }) else { return }
            for bus in logs.keepers(of: account).map(\.log.bus) where keyARN(of: bus) == arn { onChange(bus) }
        }
    }

    private var storedPolicies: [StoredPolicy] {
        context.catalog.state.accounts.sorted().flatMap(table.keys).compactMap { key in
            guard let bus = table[key]?.arn, let text = table[key]?.policy else { return nil }
            return StoredPolicy(of: bus.description, text: text) { [self] edit, completion in
                update(bus, { $0.policy = $0.policy.map(edit) }) { result in
                    if case .failure(.resource(let error)) = result { completion(error) } else { completion(nil) }
                }
            }
        }
    }
}
