import Accounting
import EventModel
import SansIO
import StorePorts

/// The resources of one kind, in memory and in the store. A change takes effect when it is durable.
///
/// The table is a ``DurableService``: once it is in the node's list, its rows are loaded, moved and purged.
package final class ResourceTable<Record: ResourceRecord> {
    /// How rows travel in a move.
    package enum Transfer {
        case servicePieces
        /// For kinds that cells exchanged before there were service pieces.
        case configurationPieces
    }

    /// Called after a resource was created, changed or deleted.
    package var onChange: (ResourceKey) -> Void = { _ in }
    /// Called before a record is replaced in memory, to maintain secondary indexes.
    package var onReplace: (ResourceKey, _ old: Record?, _ new: Record?) -> Void = { _, _, _ in }
    /// Called for each resource at the start, and when its account may have been added, removed, paused or resumed.
    package var onAccountChange: (ResourceKey) -> Void = { _ in }

    let storage: ResourceStorage
    let transfer: Transfer
    /// The keys of rows that could not be decoded, until they are written again.
    var undecodable: Set<ResourceKey> = []
    /// The names in byte order, by account and region.
    private(set) var index: [AccountID: [String: [String]]] = [:]
    private var rows: [ResourceKey: ResourceRow<Record>] = [:]
    private let quota: Int

    /// Creates a table in which each account may have `quota` resources per region.
    package init(_ storage: ResourceStorage, quota: Int, transfer: Transfer = .servicePieces) {
        self.storage = storage
        self.quota = quota
        self.transfer = transfer
    }

    package subscript(key: ResourceKey) -> Record? { rows[key]?.record }

    package func row(_ key: ResourceKey) -> ResourceRow<Record>? { rows[key] }

    package func key(_ name: String, of account: AccountID, region: String = ResourceKey.global) -> ResourceKey {
        ResourceKey(Record.kind, region: region, account: account, name: name)
    }

    /// The names in byte order, from which an API cuts its pages. This takes constant time.
    package func names(of account: AccountID, region: String = ResourceKey.global) -> [String] {
        index[account]?[region] ?? []
    }

    /// Whether the store has a row of an account and region that could not be decoded.
    package func hasUndecodableRow(of account: AccountID, region: String) -> Bool {
        undecodable.contains { $0.account == account && $0.region == region }
    }

    /// The keys of an account, by region and name.
    package func keys(of account: AccountID) -> [ResourceKey] {
        (index[account] ?? [:]).sorted { $0.key < $1.key }.flatMap { region, names in
            names.map { key($0, of: account, region: region) }
        }
    }

    /// Creates or replaces a resource. `change` gets the current record after all earlier changes of the account have ended.
    /// With `usesReserve`, a full disk takes the change, because it helps to free space.
    package func put<Failure: ResourceFailure>(
        _ key: ResourceKey,
        usesReserve: Bool = false,
        _ change: @escaping (Record?) throws(Failure) -> Record,
        completion: @escaping (Result<Record, Failure>) -> Void
    ) {
        precondition(key.kind == Record.kind, "\(key.text) belongs to another table")
        storage.changes.run(for: key.account.number) { [self] end in
            let record: Record
            do throws(Failure) { record = try change(self[key]) } catch { return end { completion(.failure(error)) } }
            let finish = { (result: Result<Void, ResourceError>) in
                end { completion(result.map { record }.mapError(Failure.init)) }
            }
            do throws(ResourceError) {
                var write: PreparedWrite = try prepare(record, at: key)
                write.change.usesReserve = usesReserve
                storage.commit([write], of: key.account, completion: finish)
            } catch {
                finish(.failure(error))
            }
        }
    }

    /// Validates a change for ``ResourceStorage/commit(_:of:completion:)``. Nil deletes the row.
    package func prepare(_ record: Record?, at key: ResourceKey) throws(ResourceError) -> PreparedWrite {
        guard let record else { return write(nil, nil, at: key) }
        let bytes = JSONValue.object(ResourceRow.object(of: record)).bytes
        guard let row = ResourceRow<Record>(decoding: bytes), ResourceKey(text: key.text) == key else {
            throw .undecodable
        }
        if let error = refusal(of: row, bytes: bytes.count, at: key) { throw error }
        return write(row, bytes, at: key)
    }

    /// Deletes a resource, and completes with what it was.
    package func delete<Failure: ResourceFailure>(
        _ key: ResourceKey,
        completion: @escaping (Result<Record, Failure>) -> Void
    ) {
        storage.changes.run(for: key.account.number) { [self] end in
            guard let record = self[key] else { return end { completion(.failure(Failure(.notFound(key)))) } }
            storage.commit([write(nil, nil, at: key)], of: key.account) { result in
                end { completion(result.map { record }.mapError(Failure.init)) }
            }
        }
    }

    /// Encrypts a secret for one of the record's ``ResourceRecord/sealedFields``.
    package func seal(_ secret: String, for key: ResourceKey) throws(ResourceError) -> String {
        guard let sealer = storage.sealer, storage.maySeal() else { throw .noSealingKey }
        guard let sealed = sealer.seal(secret, of: key.text) else {
            throw .store(StoreError(.failed, "the secret cannot be encrypted"))
        }
        return sealed
    }

    /// Decrypts a sealed field; nil if the sealing key of this node does not open it.
    package func open(_ sealed: String, for key: ResourceKey) -> String? { storage.sealer?.open(sealed, of: key.text) }

    private func refusal(of row: ResourceRow<Record>, bytes: Int, at key: ResourceKey) -> ResourceError? {
        if rows[key] == nil, names(of: key.account, region: key.region).count >= quota { return .quotaExceeded }
        if let tagged = row.record as? any TaggedRecord, tagged.tags.count > type(of: tagged).maximumTags {
            return .tooManyTags
        }
        guard !Record.replacesResource, row.footprint > storage.budget.bytes(of: key.text) else { return nil }
        let text = storage.budget.refusal(of: [(key.text, row.footprint)], for: key.account)
        return (text ?? MemoryLedger.refusal(ofRecord: bytes)).map(ResourceError.tooLarge)
    }

    func write(_ row: ResourceRow<Record>?, _ bytes: [UInt8]?, at key: ResourceKey) -> PreparedWrite {
        var change = ConfigurationChange(key: key.text, value: bytes)
        change.minimumFormat = row?.record.minimumLogFormat ?? Record.minimumLogFormat
        return PreparedWrite(change: change) { self.apply(row, at: key) }
    }

    /// Applies in memory what the store has.
    func apply(_ row: ResourceRow<Record>?, at key: ResourceKey) {
        if (rows[key] == nil) != (row == nil) {
            var names = index[key.account]?.removeValue(forKey: key.region) ?? []
            let place = names.orderedIndex { TextKey($0) < TextKey(key.name) }
            if row == nil { names.remove(at: place) } else { names.insert(key.name, at: place) }
            if !names.isEmpty { index[key.account, default: [:]][key.region] = names }
            if index[key.account]?.isEmpty == true { index[key.account] = nil }
        }
        onReplace(key, rows[key]?.record, row?.record)
        rows[key] = row
        undecodable.remove(key)
        storage.budget.set(key.text, bytes: row?.footprint ?? 0, of: key.account)
        onChange(key)
    }
}
