import StorePorts

/// Configuration entries as rows.
extension RocksEngine {
    func configuration(
        from lower: [UInt8],
        before upper: [UInt8]?,
        limit: Int,
        bytes: Int = .max
    ) throws(StoreError) -> [ConfigurationEntry] {
        try flush(before: .configuration)
        return try database.configuration(from: lower, before: upper, limit: limit, bytes: bytes)
    }

    func configuration(keys: [String]) throws(StoreError) -> [ConfigurationEntry?] {
        try flush(before: .configuration)
        var entries: [ConfigurationEntry?] = []
        entries.reserveCapacity(keys.count)
        for key in keys {
            let row = try database.read(.configuration, Array(key.utf8)) { bytes in
                Result { () throws(StoreError) in try RocksDatabase.entry(key, bytes) }
            }
            entries.append(try row?.get())
        }
        return entries
    }

    /// Applies all changes, or none if an expected revision does not match.
    func configure(_ changes: [ConfigurationChange], in directory: String) throws(StoreError) {
        if changes.needsSpace { try requireSpace() }
        let format = changes.lazy.map(\.minimumFormat).max() ?? 0
        try requireFormat(format)
        if changes.contains(where: { $0.value != nil }) { try StoreFormat.raise(in: directory, for: format) }
        try flush(before: .configuration)
        var revisions: [[UInt8]: UInt64] = [:]
        var writes: [(key: [UInt8], row: [UInt8]?)] = []
        for change in changes {
            let key = Array(change.key.utf8)
            let present: UInt64
            if let earlier = revisions[key] { present = earlier } else { present = try revision(of: key) }
            if let expected = change.expectedRevision, expected != present {
                throw StoreError(.conflict, "\(change.key) has revision \(present), not \(expected)")
            }
            guard let value = change.value else {
                revisions[key] = 0
                writes.append((key, nil))
                continue
            }
            revisions[key] = present + 1
            let revision = withUnsafeBytes(of: (present + 1).littleEndian) { Array($0) }
            writes.append((key, revision + value))
        }
        for write in writes {
            write.key.withUnsafeBytes { key in
                guard let row = write.row else {
                    batch.removeConfiguration(key)
                    return
                }
                row.withUnsafeBytes { batch.put(.configuration, key, $0) }
            }
        }
        try flush()
    }

    /// Throws unless all members of the cell read a format of changes.
    private func requireFormat(_ format: UInt8) throws(StoreError) {
        guard let changes, changes.format < format else { return }
        // The format rises with the next change only, and there may be no other one. This one has no rows.
        try changes.commit([RowChanges().bytes]) { () throws(StoreError) in }
        if changes.format < format { throw StoreError(.failed, StoreError.upgradeRequired) }
    }

    private func revision(of key: [UInt8]) throws(StoreError) -> UInt64 {
        try database.read(.configuration, key) { bytes in
            var reader = RawReader(bytes)
            return reader.take(UInt64.self) ?? 0
        } ?? 0
    }
}

extension RocksDatabase {
    func configuration(prefix: String) throws(StoreError) -> [ConfigurationEntry] {
        let lower = Array(prefix.utf8)
        return try configuration(from: lower, before: Self.end(ofPrefix: lower), limit: .max, bytes: .max)
    }

    func firstConfigurationKey(from key: String) throws(StoreError) -> String? {
        try configuration(from: Array(key.utf8), before: nil, limit: 1, bytes: .max).first?.key
    }

    fileprivate func configuration(
        from lower: [UInt8],
        before upper: [UInt8]?,
        limit: Int,
        bytes: Int
    ) throws(StoreError) -> [ConfigurationEntry] {
        let rows = rows(.configuration, from: lower, before: upper)
        var entries: [ConfigurationEntry] = []
        var size = 0
        while rows.isValid, entries.count < limit, size < bytes {
            let entry = try Self.entry(String(decoding: rows.key, as: UTF8.self), rows.value)
            size += entry.value.plaintextCount
            entries.append(entry)
            rows.next()
        }
        try rows.check()
        return entries
    }

    static func entry(
        _ key: String,
        _ row: UnsafeRawBufferPointer
    ) throws(StoreError) -> ConfigurationEntry {
        var reader = RawReader(row)
        guard let revision = reader.take(UInt64.self), let value = reader.take(count: reader.remaining) else {
            throw StoreError(.corrupt, "a configuration entry does not parse")
        }
        return ConfigurationEntry(key: key, value: Array(value), revision: revision)
    }

    /// The first key behind all that begin with `prefix`, or nil when there is none.
    private static func end(ofPrefix prefix: [UInt8]) -> [UInt8]? {
        var end = prefix
        while let last = end.popLast() {
            if last < 0xFF {
                end.append(last + 1)
                return end
            }
        }
        return nil
    }
}
