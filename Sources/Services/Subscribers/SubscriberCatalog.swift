import Authorization
import BusFeeds
import EventModel
import KeyManagement
import Queues
import RetainedModel
import Router
import SansIO
import ServiceKit
import StorePorts

/// The subscribers of the accounts of a cell. The caller of a change has authorized and validated it.
package final class SubscriberCatalog {
    package typealias Completion<Value> = (Result<Value, SubscriberError>) -> Void

    /// For listing and tags. All other changes go through the catalog.
    package let table: ResourceTable<SubscriberRecord>
    private unowned let router: EventRouter
    private let feed: any BusFeed
    private let detachments: Detachments
    let pumps: SubscriberPumps
    /// The names whose changes wait for the owner or the store.
    private var changing: Set<ResourceKey> = []

    package init(_ router: EventRouter, feed: any BusFeed) {
        (self.router, self.feed) = (router, feed)
        table = ResourceTable(router.resourceStorage, quota: SubscriberRecord.maximumPerRegion)
        let host: PumpHost = PumpHost(router, feed: feed)
        pumps = SubscriberPumps(table, host: host)
        detachments = Detachments(host)
        detachments.isBusy = { [weak self] in
            guard let self else { return true }
            return changing.contains(ResourceKey($0)) || pumps.isEnding($0)
        }
        router.context.subscribers.mayExist = { [weak self] subscriber, bus in
            guard let self else { return true }
            return record(subscriber)?.bus == bus || changing.contains(ResourceKey(subscriber))
                || table.hasUndecodableRow(of: subscriber.account, region: subscriber.region)
        }
        host.skipBacklog = { [weak self] subscriber, completion in
            guard let self else { return completion(.failure(.notFound)) }
            rewind(subscriber, to: .latest, completion: completion)
        }
        host.onRevoked = { [weak self] in self?.noteRevoked($0) }
        router.durableServices.add(pumps.positions, table, detachments.table, pumps)
        router.roleSources.append { [table] in table.keys(of: $0).compactMap { table[$0]?.role } }
        router.decider.busOfSubscriber = { [weak self] in
            SubscriberARN($0).flatMap { self?.record($0)?.bus.description }
        }
        router.registerResolver { [weak self] in SubscriberARN($0).flatMap { self?.resource($0) } }
    }

    package func record(_ subscriber: SubscriberARN) -> SubscriberRecord? {
        table[ResourceKey(subscriber)].flatMap { $0.arn == subscriber ? $0 : nil }
    }

    /// A subscriber as policies see it, whether or not it exists.
    package func resource(_ subscriber: SubscriberARN) -> PolicyResource {
        PolicyResource(
            arn: subscriber.description,
            account: subscriber.account,
            region: subscriber.region,
            tags: record(subscriber)?.tags ?? []
        )
    }

    package func resolve(_ subscriber: SubscriberARN) -> Resolved<SubscriberARN> {
        Resolved(address: subscriber, resource: resource(subscriber))
    }

    /// The bytes of events that subscribers have read, and that are not attempted yet.
    package var waitingBytes: Int { pumps.host.budget.waitingBytes }

    /// Attaches a subscriber to its bus, whose policy must allow that, and stores it. The caller must not be denied the bus's key.
    package func create(
        _ record: SubscriberRecord,
        by caller: KeyUser? = nil,
        completion: @escaping Completion<SubscriberRecord>
    ) {
        let key: ResourceKey = ResourceKey(record.arn)
        if let existing = table[key] { return completion(.failure(.alreadyExists(existing))) }
        if let queue = record.targetQueue, router.queues.queue(queue)?.attributes.isPull == true,
            let other = pumps.oldest(withQueue: queue)?.record.arn
        {
            let text: String =
                "The pull queue \(queue.name) belongs to the subscriber \(other.name), and can have no other."
            return completion(.failure(.invalid(text)))
        }
        do throws(ResourceError) { _ = try table.prepare(record, at: key) } catch {
            return completion(.failure(SubscriberError(error)))
        }
        guard changing.insert(key).inserted else { return completion(.failure(.busy)) }
        let finish: Completion<SubscriberRecord> = { [self] result in
            changing.remove(key)
            completion(result)
        }
        // If the creation ends half-way, this row makes the owner forget the subscriber.
        commit(nil, on: record.link) { [self] result in
            if case .failure(let error) = result { return finish(.failure(error)) }
            feed.perform(.attach(record.attachment, .point(record.start)), on: record.link) { [self] result in
                switch result {
                case .failure(let refusal): finish(.failure(.refused(refusal)))
                case .success(let status):
                    if let error = denial(of: caller, on: record.bus, by: status) { return finish(.failure(error)) }
                    var record: SubscriberRecord = record
                    do throws(SubscriberError) {
                        record.run = try SubscriberRun(number: 0, at: status, sequence: record.startSequence)
                    } catch {
                        return finish(.failure(error))
                    }
                    commit(record, on: record.link) { [record] in finish($0.map { record }) }
                }
            }
        }
    }

    /// Changes a subscriber. A new filter or author needs the bus's policy; everything else works while its owner is away.
    ///
    /// - Parameters:
    ///   - subscriber: which one.
    ///   - skipsBacklog: whether it goes on behind the newest event, as with the `ResumePosition` `LATEST`.
    ///   - caller: who must not be denied the bus's key, if the filter changes.
    ///   - change: changes the record, and is called at once.
    ///   - completion: receives the stored record.
    package func update(
        _ subscriber: SubscriberARN,
        skipsBacklog: Bool = false,
        by caller: KeyUser? = nil,
        _ change: (inout SubscriberRecord) throws(SubscriberError) -> Void,
        completion: @escaping Completion<SubscriberRecord>
    ) {
        guard var wanted = record(subscriber) else { return completion(.failure(.notFound)) }
        guard !wanted.isRevoked else { return completion(.failure(.revoked)) }
        do throws(SubscriberError) { try change(&wanted) } catch { return completion(.failure(error)) }
        replace(with: wanted, at: skipsBacklog ? .latest : nil, by: caller, completion: completion)
    }

    /// Moves a subscriber to another point of the log. What waits in its retry queue stays there.
    package func rewind(
        _ subscriber: SubscriberARN,
        to point: StartingPoint,
        completion: @escaping Completion<SubscriberRecord>
    ) {
        rewind(subscriber, to: point, sequence: nil, completion: completion)
    }

    /// The same for the event with a sequence.
    package func rewind(
        _ subscriber: SubscriberARN,
        toSequence sequence: UInt64,
        completion: @escaping Completion<SubscriberRecord>
    ) {
        rewind(subscriber, to: .horizon, sequence: sequence, completion: completion)
    }

    private func rewind(
        _ subscriber: SubscriberARN,
        to point: StartingPoint,
        sequence: UInt64?,
        completion: @escaping Completion<SubscriberRecord>
    ) {
        guard let record = record(subscriber) else { return completion(.failure(.notFound)) }
        guard !record.isRevoked else { return completion(.failure(.revoked)) }
        replace(with: record, at: point, sequence: sequence, completion: completion)
    }

    /// Deletes a subscriber, and completes with what it was. The owner of its bus may learn it later.
    package func delete(_ subscriber: SubscriberARN, completion: @escaping Completion<SubscriberRecord>) {
        guard let record = record(subscriber) else { return completion(.failure(.notFound)) }
        let key: ResourceKey = ResourceKey(subscriber)
        guard changing.insert(key).inserted else { return completion(.failure(.busy)) }
        guard let pump = pumps[subscriber], pump.pull != nil else { return remove(record, completion: completion) }
        pump.holdReceives { [self] in
            remove(record) { result in
                if case .failure = result { pump.release() }
                completion(result)
            }
        }
    }

    private func remove(_ record: SubscriberRecord, completion: @escaping Completion<SubscriberRecord>) {
        commit(nil, on: record.link) { [self] result in
            changing.remove(ResourceKey(record.arn))
            guard case .success = result else { return completion(result.map { record }) }
            // A client that deletes the bus next expects it to be unused.
            detachments.send(record.link, waitingAtMost: .seconds(2)) { completion(.success(record)) }
        }
    }

    /// Asks the owner how far behind a subscriber is. If the owner does not answer, the status has what it has told last.
    package func status(of subscriber: SubscriberARN, completion: @escaping Completion<SubscriberStatus>) {
        guard let pump = pumps[subscriber] else { return completion(.failure(.notFound)) }
        pump.reader.report { [pumps] in
            completion(pumps.host.isServing ? .success(pumps.status(of: pump)) : .failure(.busy))
        }
    }

    /// Asks the owner what the filter makes of an event, or without one of the latest events that it does not match.
    package func explain(
        _ event: String?,
        to subscriber: SubscriberARN,
        by caller: KeyUser,
        completion: @escaping Completion<[FeedVerdict]>
    ) {
        guard let link = pumps[subscriber]?.record.link else { return completion(.failure(.notFound)) }
        pumps.host.feed.perform(.explain(event), on: link) { [host = pumps.host] result in
            guard host.isServing else { return completion(.failure(.busy)) }
            if case .success(let status) = result,
                let refusal = status.key?.refusal(of: caller, on: link.bus, in: host.router.context)
            {
                return completion(.failure(.refused(refusal)))
            }
            completion(result.map(\.verdicts).mapError { .refused($0) })
        }
    }

    /// The status without asking. The lag of a subscriber that does not read may be minutes old.
    package func knownStatus(of subscriber: SubscriberARN) -> SubscriberStatus? {
        pumps[subscriber].map { pumps.status(of: $0) }
    }

    private func replace(
        with wanted: SubscriberRecord,
        at point: StartingPoint?,
        sequence: UInt64? = nil,
        by caller: KeyUser? = nil,
        completion: @escaping Completion<SubscriberRecord>
    ) {
        let key: ResourceKey = ResourceKey(wanted.arn)
        guard let pump = pumps[wanted.arn], changing.insert(key).inserted else { return completion(.failure(.busy)) }
        let needsPolicy: Bool = wanted.filter != pump.record.filter || wanted.author != pump.record.author
        let needsOwner: Bool = needsPolicy || point != nil
        let finish: Completion<SubscriberRecord> = { [self] result in
            changing.remove(key)
            if needsOwner { pump.release() }
            completion(result)
        }
        guard needsOwner else { return store(wanted, completion: finish) }
        pump.hold { [self] in
            ask(needsPolicy ? .attach(wanted.attachment, .position(pump.reader.safePosition)) : nil, wanted, finish) {
                attached in
                if let error = self.denial(of: caller, on: wanted.bus, by: attached) { return finish(.failure(error)) }
                self.ask(point.map(FeedRequest.seek), wanted, finish) { status in
                    var wanted: SubscriberRecord = wanted
                    let number: Int = wanted.run.nextNumber(at: self.router.clock.wall)
                    do throws(SubscriberError) {
                        if let status { wanted.run = try SubscriberRun(number: number, at: status, sequence: sequence) }
                    } catch {
                        return finish(.failure(error))
                    }
                    self.store(wanted, completion: finish)
                }
            }
        }
    }

    /// Why a caller may not use the key that the owner has named.
    private func denial(of caller: KeyUser?, on bus: RetainedBusARN, by status: FeedStatus?) -> SubscriberError? {
        caller.flatMap { status?.key?.refusal(of: $0, on: bus, in: router.context) }.map(SubscriberError.refused)
    }

    private func ask(
        _ request: FeedRequest?,
        _ record: SubscriberRecord,
        _ fail: @escaping Completion<SubscriberRecord>,
        then: @escaping (FeedStatus?) -> Void
    ) {
        guard let request else { return then(nil) }
        feed.perform(request, on: record.link) { [self] result in
            switch result {
            case .success(let status): then(status)
            case .failure(let refusal) where refusal.code == .revoked:
                noteRevoked(record.arn)
                fail(.failure(.revoked))
            case .failure(let refusal): fail(.failure(.refused(refusal)))
            }
        }
    }

    private func store(_ wanted: SubscriberRecord, completion: @escaping Completion<SubscriberRecord>) {
        table.put(
            ResourceKey(wanted.arn),
            usesReserve: true,
            { current throws(SubscriberError) in
                guard let current, current.arn == wanted.arn else { throw .notFound }
                var record: SubscriberRecord = wanted
                (record.tags, record.isRevoked) = (current.tags, current.isRevoked)
                return record
            },
            completion: completion
        )
    }

    /// After a failure, the owner's next refusal repeats this.
    private func noteRevoked(_ subscriber: SubscriberARN) {
        guard record(subscriber)?.isRevoked == false else { return }
        table.put(ResourceKey(subscriber), usesReserve: true) { current throws(SubscriberError) in
            guard var record = current, record.arn == subscriber else { throw .notFound }
            record.isRevoked = true
            return record
        } completion: { _ in
        }
    }

    /// Writes either a subscriber or its detachment, and deletes the other in the same write.
    private func commit(_ record: SubscriberRecord?, on link: FeedLink, completion: @escaping Completion<Void>) {
        let (storage, key): (ResourceStorage, ResourceKey) = (router.resourceStorage, ResourceKey(link.subscriber))
        let detachment: Detachment = Detachment(link)
        storage.changes.run(for: key.account.number) { [self] end in
            do throws(ResourceError) {
                var writes: [PreparedWrite] = [
                    try table.prepare(record, at: key),
                    try detachments.table.prepare(record == nil ? detachment : nil, at: detachment.key),
                ]
                if table[key] != nil { writes[1].change.usesReserve = true }
                storage.commit(writes, of: key.account) { result in
                    end { completion(result.mapError(SubscriberError.init)) }
                }
            } catch {
                end { completion(.failure(SubscriberError(error))) }
            }
        }
    }
}
