import StorePorts

extension EmbeddedStore: ConversionPort {
    package func retireJournal() -> Bool {
        guard phase == .open else { return false }
        let state = journal.retire()
        if case .draining(let first) = state { firstKeptSegment = first }
        gate.poke()
        return state == .done
    }

    package func plaintext(from cursor: ConversionCursor, completion: @escaping StoreCompletion<PlaintextPage>) {
        submit(
            bytes: RocksEngine.conversionBytes,
            { engine throws(StoreError) in
                if cursor.section == 0 { try engine.clearResidentLog() }
                return try engine.plaintext(from: cursor)
            },
            completion: completion
        )
    }

    package func replace(
        _ values: [PlaintextValue],
        with ciphertexts: [[UInt8]],
        completion: @escaping StoreCompletion<Void>
    ) {
        submit(
            bytes: RocksEngine.conversionBytes,
            { engine throws(StoreError) in try engine.replace(values, with: ciphertexts) },
            completion: completion
        )
    }

    package func obstacle(to purge: PurgeRequest) -> String? {
        integrity.purge.obstacle(to: purge.number, isInCell: journal.changes != nil)
    }

    /// Logs a value that failed authentication.
    package func report(_ error: StoreError) { integrity.reportFailure(error) }
}
