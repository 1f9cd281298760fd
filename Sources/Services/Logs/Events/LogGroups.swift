import EventModel
import Router
import SansIO
import ServiceKit
import StorePorts

/// The log groups of a cell, with their streams and events.
package final class LogGroups {
    package typealias Completion = (Result<Void, LogFault>) -> Void

    package let table: ResourceTable<LogGroup>
    let streams: ResourceTable<LogStream>
    let storage: LogStorage
    let context: RouterContext
    /// The names of streams by their IDs, by the key of their group's storage.
    private(set) var streamNames: [ResourceKey: [UInt64: String]] = [:]
    /// The exact times of the streams that got events since the start.
    private var spans: [ResourceKey: LogStream.Span] = [:]
    /// The groups by the key of their storage.
    private(set) var owners: [ResourceKey: ResourceKey] = [:]
    /// The storage whose streams are being removed.
    var clearing: Set<ResourceKey> = []

    init(_ router: EventRouter) {
        context = router.context
        table = ResourceTable(router.resourceStorage, quota: LogGroup.maximumPerRegion)
        streams = ResourceTable(router.resourceStorage, quota: LogStream.maximumPerRegion)
        storage = LogStorage(context)
        table.onReplace = { [weak self] key, old, new in
            if let old { self?.owners[Self.storageKey(old, at: key)] = nil }
            if let new { self?.owners[Self.storageKey(new, at: key)] = key }
        }
        streams.onReplace = { [weak self] in self?.index($0, from: $1, to: $2) }
        storage.onStart = { [weak self] in self?.startExpiry() }
        router.durableServices.add(table, streams, storage)
        connectKeys()
    }

    static func storageKey(_ group: LogGroup, at key: ResourceKey) -> ResourceKey {
        key.sibling(LogStorage.Row.kind, group.id)
    }

    private func index(_ key: ResourceKey, from old: LogStream?, to new: LogStream?) {
        let id = key.name.utf8.prefix { $0 != UInt8(ascii: ":") }
        let owner = key.sibling(LogStorage.Row.kind, String(decoding: id, as: UTF8.self))
        if let new {
            streamNames[owner, default: [:]][new.id] = String(
                decoding: key.name.utf8.dropFirst(id.count + 1),
                as: UTF8.self
            )
        } else if let old {
            spans[key] = nil
            streamNames[owner]?[old.id] = nil
            if streamNames[owner]?.isEmpty == true { streamNames[owner] = nil }
        }
    }

    /// A group with the number of its archive.
    package func existing(_ key: ResourceKey) throws(LogFault) -> (group: LogGroup, archive: UInt64) {
        guard let group = table[key], let row = storage.table[Self.storageKey(group, at: key)] else {
            throw .resource(.notFound(key))
        }
        return (group, row.number)
    }

    /// The bytes of a group on the disk, as of a few seconds ago.
    package func storedBytes(of key: ResourceKey) -> Int {
        (try? existing(key)).flatMap { storage.sizes[$0.archive] } ?? 0
    }

    package func stream(_ address: StreamAddress) throws(LogFault) -> LogStream {
        let key = address.key(in: try existing(address.group).group)
        guard var stream = streams[key] else { throw .resource(.notFound(key)) }
        stream.span = span(at: key)
        return stream
    }

    /// The streams of a group whose names have a prefix, in the order of their names. Unless `byTime`, their times are 0.
    package func streams(of key: ResourceKey, prefix: String, byTime: Bool, work: WorkBudget) throws(LogFault)
        -> [StreamPlace]
    {
        let owner = Self.storageKey(try existing(key).group, at: key)
        return rowNames(ofStreamsIn: owner).compactMap { row in
            let name = row.utf8.dropFirst(owner.name.utf8.count + 1)
            guard work.spend(1_000 + 4 * name.count), name.starts(with: prefix.utf8) else { return nil }
            let key = owner.sibling(LogStream.kind, row)
            let last = byTime ? span(at: key)?.last.milliseconds : nil
            return StreamPlace(time: last ?? 0, name: String(Substring(name)))
        }
    }

    private func span(at key: ResourceKey) -> LogStream.Span? {
        let stored = streams[key]?.span
        return spans[key]?.joined(with: stored) ?? stored
    }

    func rowNames(ofStreamsIn owner: ResourceKey) -> ArraySlice<String> {
        let names = streams.names(of: owner.account, region: owner.region)
        let (first, end) = ("\(owner.name):", "\(owner.name);")
        let start = names.orderedIndex { $0.utf8.lexicographicallyPrecedes(first.utf8) }
        return names[start..<names.orderedIndex { $0.utf8.lexicographicallyPrecedes(end.utf8) }]
    }

    /// Commits what `prepare` makes of the tables after all earlier changes of the account.
    package func change<Failure: ResourceFailure>(
        of account: AccountID,
        _ prepare: @escaping () throws(Failure) -> [PreparedWrite],
        completion: @escaping (Result<Void, Failure>) -> Void
    ) {
        let shared = context.resourceStorage
        shared.changes.run(for: account.number) { end in
            do throws(Failure) {
                let writes = try prepare()
                guard !writes.isEmpty else { return end { completion(.success(())) } }
                shared.commit(writes, of: account) { result in end { completion(result.mapError(Failure.init)) } }
            } catch {
                end { completion(.failure(error)) }
            }
        }
    }

    /// A group with a new ID, which is not stored yet.
    package func newGroup() -> LogGroup {
        let now: Timestamp = context.clock.wall
        return LogGroup(id: "\(now.milliseconds)-\(context.store.nextSequence())", created: now)
    }

    /// Stores a ``newGroup()`` whose key, if it has one, is bound.
    func insert(_ group: LogGroup, at key: ResourceKey, completion: @escaping Completion) {
        change(of: key.account) { [self] () throws(LogFault) in
            guard table[key] == nil else { throw .exists(key) }
            let row = LogStorage.Row(number: context.store.nextSequence())
            return [
                try table.prepared(group, at: key),
                try storage.table.prepared(row, at: Self.storageKey(group, at: key)),
            ]
        } completion: {
            completion($0)
        }
    }

    /// Deletes a group. Its streams and events are removed in the background.
    ///
    /// A stream gets its span in a change of the account before its first event, so no event passes `onlyIfEmpty`.
    package func delete(_ key: ResourceKey, onlyIfEmpty: Bool = false, completion: @escaping Completion) {
        var deleted: ResourceKey?
        change(of: key.account) { [self] () throws(LogFault) in
            guard let group = table[key] else { throw .resource(.notFound(key)) }
            let owner: ResourceKey = Self.storageKey(group, at: key)
            if onlyIfEmpty,
                rowNames(ofStreamsIn: owner).contains(where: { span(at: owner.sibling(LogStream.kind, $0)) != nil })
            {
                throw .invalid("The log group is not empty.")
            }
            deleted = owner
            return [try table.prepared(nil, at: key)]
        } completion: { [self] result in
            if case .success = result, let deleted { expire(deleted) }
            completion(result)
        }
    }

    package func setRetention(of key: ResourceKey, to days: Int?, completion: @escaping Completion) {
        table.put(key, usesReserve: true) { current throws(LogFault) in
            guard var group = current else { throw .resource(.notFound(key)) }
            group.retentionDays = days
            return group
        } completion: { [self] result in
            if case .success(let group) = result { expire(Self.storageKey(group, at: key)) }
            completion(result.map { _ in })
        }
    }

    package func createStream(_ address: StreamAddress, completion: @escaping Completion) {
        change(of: address.group.account) { [self] () throws(LogFault) in
            let key = address.key(in: try existing(address.group).group)
            guard streams[key] == nil else { throw .exists(key) }
            return [try streams.prepared(newStream(address, isAutomatic: false), at: key)]
        } completion: {
            completion($0)
        }
    }

    private func newStream(_ address: StreamAddress, isAutomatic: Bool) throws(LogFault) -> LogStream {
        let names = streamNames[Self.storageKey(try existing(address.group).group, at: address.group)] ?? [:]
        guard names.count < LogStream.maximumPerGroup else {
            throw .full("A log group can have at most \(LogStream.maximumPerGroup) log streams.")
        }
        let now = context.clock.wall
        return LogStream(
            id: context.generator.next() ^ UInt64(bitPattern: now.milliseconds),
            created: now,
            isAutomatic: isAutomatic
        )
    }

    /// Deletes a stream. Nothing can read its events any more, and they leave the disk with those of the group.
    package func deleteStream(_ address: StreamAddress, onlyIfEmpty: Bool = false, completion: @escaping Completion) {
        change(of: address.group.account) { [self] () throws(LogFault) in
            guard try stream(address).span == nil || !onlyIfEmpty else {
                throw .invalid("The log stream is not empty.")
            }
            return [try streams.prepared(nil, at: address.key(in: try existing(address.group).group))]
        } completion: {
            completion($0)
        }
    }

    /// Adds events to a stream, and completes when they are durable.
    package func append(
        _ events: [LogEvent],
        to address: StreamAddress,
        createsStream: Bool,
        completion: @escaping Completion
    ) {
        guard let first = events.map(\.time).min(), let last = events.map(\.time).max() else {
            return completion(.success(()))
        }
        if let fault = writingFault(of: address.group) { return completion(.failure(.key(fault))) }
        if let text = storage.obstacle(for: address.group.account) {
            return completion(.failure(.full("\(text) Log groups take no new events.")))
        }
        let span = LogStream.Span(first: first, last: last, ingested: context.clock.wall)
        let write = { [self] in
            do throws(LogFault) { try self.write(events, span, to: address, completion) } catch {
                completion(.failure(error))
            }
        }
        if (try? stream(address))?.span?.coversMinutes(of: span) == true { return write() }
        change(of: address.group.account) { [self] () throws(LogFault) in
            let key = address.key(in: try existing(address.group).group)
            var stream =
                try createsStream && streams[key] == nil ? newStream(address, isAutomatic: true) : stream(address)
            guard stream.span?.coversMinutes(of: span) != true else { return [] }
            stream.span = span.joined(with: stream.span)
            return [try streams.prepared(stream, at: key)]
        } completion: { result in
            if case .success = result { write() } else { completion(result) }
        }
    }

    private func write(
        _ events: [LogEvent],
        _ span: LogStream.Span,
        to address: StreamAddress,
        _ completion: @escaping Completion
    ) throws(LogFault) {
        let (account, (group, archive), id) = (
            address.group.account, try existing(address.group), try stream(address).id
        )
        guard !context.isPaused(account) else {
            throw .resource(.store(StoreError(.conflict, "the account is moving or suspended")))
        }
        let key = address.key(in: group)
        spans[key] = span.joined(with: spans[key])
        let stored = events.map {
            StoredLogEvent.encode($0, stream: id, ingested: span.ingested, serial: context.store.nextSequence())
        }
        storage.write(stored, to: archive, of: account, day: context.clock.now.day) {
            completion($0.mapError { .resource(.store($0)) })
        }
    }

    /// Prepares a search among the events of one stream from `start` until before `end`.
    package func search(_ address: StreamAddress, from start: Timestamp, before end: Timestamp, work: WorkBudget)
        throws(LogFault) -> LogSearch
    {
        let stream = try stream(address)
        let first = (stream.span?.first ?? LogEvent.acceptedTimes(at: stream.created).lowerBound).minute
        let last = stream.span?.last.minute ?? first - 1
        let (from, before) = (Timestamp(milliseconds: first * 60_000), Timestamp(milliseconds: (last + 1) * 60_000))
        return try search(address.group, from: max(start, from), before: min(end, before), work: work) {
            $0.utf8.elementsEqual(address.name.utf8)
        }
    }

    /// The same in the streams of a group whose names are wanted.
    package func search(
        _ key: ResourceKey,
        from start: Timestamp,
        before end: Timestamp,
        work: WorkBudget,
        streams isWanted: @escaping (String) -> Bool
    ) throws(LogFault) -> LogSearch {
        let (group, archive) = try existing(key)
        let from = max(start, keptSince(group, of: key.account))
        let names = streamNames[Self.storageKey(group, at: key)] ?? [:]
        var wanted: [UInt64: String?] = [:]
        return LogSearch(archive, in: storage, times: from..<max(from, end), work: work) { id in
            if let known = wanted[id] { return known }
            let name = names[id].flatMap { isWanted($0) ? $0 : nil }
            wanted.updateValue(name, forKey: id)
            return name
        }
    }
}

extension ResourceTable {
    package func prepared(_ record: Record?, at key: ResourceKey) throws(LogFault) -> PreparedWrite {
        do throws(ResourceError) { return try prepare(record, at: key) } catch { throw .resource(error) }
    }
}
