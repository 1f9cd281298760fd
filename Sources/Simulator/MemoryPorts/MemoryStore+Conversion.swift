import StorePorts

/// The store has no files, and keeps archives as events and not as blocks, so those stay unencrypted.
extension MemoryStore: ConversionPort {
    package func retireJournal() -> Bool { true }

    package func obstacle(to purge: PurgeRequest) -> String? { nil }

    /// Returns all values at once, again and again until none is left but rows of the configuration.
    package func plaintext(from cursor: ConversionCursor, completion: @escaping StoreCompletion<PlaintextPage>) {
        run(.durable, completion) { () throws(StoreError) in
            var page = PlaintextPage()
            state.rewrite { location, bytes in
                guard !bytes.withUnsafeBytes(StoredPayload.isEncrypted) else { return nil }
                page.values.append(PlaintextValue(bytes, at: location, row: cursor))
                if location.place != .configuration { page.next = cursor }
                return nil
            }
            return page
        }
    }

    package func replace(
        _ values: [PlaintextValue],
        with ciphertexts: [[UInt8]],
        completion: @escaping StoreCompletion<Void>
    ) {
        run(.durable, needsSpace: true, completion) { () throws(StoreError) in
            state.rewrite { location, bytes in
                values.firstIndex { $0.location == location && $0.bytes == bytes }.map { ciphertexts[$0] }
            }
        }
    }
}
