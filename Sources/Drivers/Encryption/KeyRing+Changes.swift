import EventModel
import SansIO
import ServiceKit
import StorePorts

extension KeyRing {
    private typealias Edit = (row: ResourceKey, record: DataKeyRecord?)

    /// How long the keys of a deleted resource stay, for its waiting deliveries and its messages in dead-letter queues.
    private static let retentionDays: Int = 366
    private static let rowsPerWrite: Int = 128

    private var today: Int { Int(storage.clock.wall.day) }

    /// Wraps the resource's data key with a customer key, or with the account key for nil. No payload is rewritten.
    package func bind(_ resource: KeyedResource, to key: String?, completion: @escaping StoreCompletion<Void>) {
        change(resource.account, completion) { [self] () throws(StoreError) in
            guard customerKey(of: resource) != key else { return [] }
            var edits = expired(of: resource.account)
            if let row = currentRow(of: resource), var record = table[row] {
                guard record.isErased else {
                    return edits + [try wrap(try? material(of: Self.id(row)), of: resource, under: key, at: row)]
                }
                record.isCurrent = false
                edits.append((row, record))
            }
            guard key != nil else { return edits }
            guard let name = store.cipher.randomBytes(8) else {
                throw StoreError(.failed, "there are no random bytes")
            }
            let number = name.reduce(0 as UInt64) { $0 << 8 | UInt64($1) } | DataKeyID.storedFlag
            let row = table.key(Hexadecimal.text(number), of: resource.account, region: resource.region)
            return edits + [try wrap(store.cipher.randomBytes(CipherSize.key), of: resource, under: key, at: row)]
        }
    }

    /// Ends the binding of a deleted resource. What it leaves behind stays readable, and erasable, under its customer key.
    package func release(_ resource: KeyedResource, completion: @escaping StoreCompletion<Void>) {
        change(resource.account, usesReserve: true, completion) { [self] () throws(StoreError) in
            Self.inOrder(byResource[resource]).compactMap { row -> Edit? in
                guard var record = table[row], record.releaseDay == nil else { return nil }
                (record.isCurrent, record.releaseDay) = (false, today)
                return (row, record)
            }
        }
    }

    /// Destroys the data keys under a customer key. Its resources stay bound, and refuse writes until they get another key.
    package func erase(key: String, completion: @escaping StoreCompletion<Void>) {
        guard let account = byCustomerKey[key]?.lazy.map(\.account).min() else { return completion(.success(())) }
        let next: StoreCompletion<Void> = { [self] result in
            if case .success = result { erase(key: key, completion: completion) } else { completion(result) }
        }
        change(account, usesReserve: true, next) { [self] () throws(StoreError) in
            Self.inOrder(byCustomerKey[key]?.filter { $0.account == account }).prefix(Self.rowsPerWrite).map {
                row -> Edit in
                var record = table[row]
                record?.material = []
                return (row, record)
            }
        }
    }

    private func wrap(_ material: [UInt8]?, of resource: KeyedResource, under key: String?, at row: ResourceKey)
        throws(StoreError) -> Edit
    {
        var wrapped = material
        if let key, let material { wrapped = customerKeys?.wrap(material, under: key, context: Array(row.text.utf8)) }
        guard let wrapped else { throw StoreError(.failed, "the data key \(row.text) cannot be wrapped") }
        return (
            row,
            DataKeyRecord(resourceKind: resource.kind, resourceName: resource.name, customerKey: key, material: wrapped)
        )
    }

    private func expired(of account: AccountID) -> [Edit] {
        let limit = today - Self.retentionDays
        let rows = released[account]?.filter { (table[$0]?.releaseDay ?? limit) < limit }
        return Self.inOrder(rows).prefix(Self.rowsPerWrite).map { ($0, nil) }
    }

    private static func inOrder(_ rows: Set<ResourceKey>?) -> [ResourceKey] {
        (rows ?? []).sorted { $0.name < $1.name }
    }

    private func change(
        _ account: AccountID,
        usesReserve: Bool = false,
        _ completion: @escaping StoreCompletion<Void>,
        edits: @escaping () throws(StoreError) -> [Edit]
    ) {
        storage.changes.run(for: account.number) { [self] end in
            var writes: [PreparedWrite] = []
            do throws(StoreError) {
                for edit in try edits() {
                    do throws(ResourceError) { writes.append(try table.prepare(edit.record, at: edit.row)) } catch {
                        throw Self.storeError(error)
                    }
                }
            } catch {
                return end { completion(.failure(error)) }
            }
            guard !writes.isEmpty else { return end { completion(.success(())) } }
            for index in writes.indices { writes[index].change.usesReserve = usesReserve }
            storage.commit(writes, of: account) { result in end { completion(result.mapError(Self.storeError)) } }
        }
    }

    private static func storeError(_ error: ResourceError) -> StoreError {
        switch error {
        case .store(let error): error
        case .tooLarge(let text): StoreError(.full, text)
        default: StoreError(.failed, "a data key cannot be stored: \(error)")
        }
    }
}
