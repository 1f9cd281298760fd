import StorePorts

/// Finds and replaces unencrypted values; see ``ConversionPort``.
extension RocksEngine {
    /// The most bytes and rows that one step reads.
    static let conversionBytes: Int = 256 << 10
    private static let conversionRows: Int = 512
    /// A redrive moves a message into `content`, so that family follows `line`.
    private static let sections: [RowFamily] = [.configuration, .payload, .parked, .line, .content, .archive]

    func plaintext(from start: ConversionCursor) throws(StoreError) -> PlaintextPage {
        try flush()
        var (page, cursor) = (PlaintextPage(), start)
        if cursor.key.isEmpty { cursor.redriven = plaintextRedrives }
        let family = Self.sections[cursor.section]
        let rows = try database.rows(family, from: cursor.key.isEmpty ? [0] : cursor.key, before: nil)
        var (bytes, count) = (0, 0)
        while rows.isValid {
            cursor.key = Array(rows.key)
            guard bytes < Self.conversionBytes, count < Self.conversionRows else {
                page.next = cursor
                return page
            }
            if let offset = Self.plaintextOffset(in: rows.value, of: family) {
                page.values.append(
                    PlaintextValue(
                        Array(rows.value[offset...]),
                        at: try location(of: rows.key, in: family),
                        row: cursor
                    )
                )
            }
            (bytes, count) = (bytes + rows.value.count, count + 1)
            rows.next()
        }
        try rows.check()
        cursor.key = []
        // A message may have moved behind the cursor.
        if family != .content || cursor.redriven == plaintextRedrives { cursor.section += 1 }
        page.next = cursor.section < Self.sections.count ? cursor : nil
        return page
    }

    func replace(_ values: [PlaintextValue], with ciphertexts: [[UInt8]]) throws(StoreError) {
        try requireSpace()
        try flush()
        for (value, ciphertext) in zip(values, ciphertexts) {
            let family = Self.sections[value.row.section]
            guard var row = try database.read(family, value.row.key, { Array($0) }),
                let offset = row.withUnsafeBytes({ Self.plaintextOffset(in: $0, of: family) }),
                row[offset...] == value.bytes[...]
            else { continue }
            row.replaceSubrange(offset..., with: ciphertext)
            if family == .archive { row[0] = PackedBlock.encryptedVersion }
            if case .block(let archive, let place) = value.location {
                try resize(
                    ArchiveDayRow.Key(archive: archive, day: place.day),
                    by: ciphertext.count - value.bytes.count
                )
            }
            value.row.key.withUnsafeBytes { key in row.withUnsafeBytes { batch.put(family, key, $0) } }
        }
        recentlyRead.removeAll()
        try flush()
    }

    /// Where the unencrypted value of a row begins; nil if it has none. The value is always the end of the row.
    private static func plaintextOffset(in row: UnsafeRawBufferPointer, of family: RowFamily) -> Int? {
        var offset = 0
        switch family {
        case .archive:
            return row.first == PackedBlock.version && row.count > PackedBlock.headBytes ? PackedBlock.headBytes : nil
        case .configuration: offset = min(MemoryLayout<UInt64>.size, row.count)
        case .parked:
            guard let state = ParkedRow(row)?.state, !state.isEmpty else { return nil }
            offset = row.count - state.count
        default: break
        }
        return StoredPayload.isEncrypted(UnsafeRawBufferPointer(rebasing: row[offset...])) ? nil : offset
    }

    private func location(of key: UnsafeRawBufferPointer, in family: RowFamily) throws(StoreError) -> ValueLocation {
        let owner = RowKey.word(0, of: key)
        let ref = DeliveryRef(event: RowKey.word(1, of: key), target: owner)
        switch family {
        case .configuration: return .configuration(String(decoding: key, as: UTF8.self))
        case .archive: return .block(archive: owner, ArchiveCursor(key))
        case .parked: return .retryState(ref)
        case .payload where owner == 0:
            guard let row = try database.read(.parked, SpillKey.event(ref.event), { ParkedRow($0) }) ?? nil else {
                throw StoreError(.corrupt, "the rows of spilled event \(ref.event) are incomplete")
            }
            return .intake(target: spilled[ref.event].first ?? 0, acceptedAt: row.acceptedAt)
        case .payload: return .parked(ref)
        default: return .message(queue: owner, RowKey.message(of: key))
        }
    }
}
