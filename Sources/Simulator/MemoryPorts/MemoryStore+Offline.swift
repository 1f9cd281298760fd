import StorePorts

/// What a restore does with a store that no node serves.
extension MemoryStore {
    package func configuration(prefix: String) throws(StoreError) -> [ConfigurationEntry] {
        state.entries(from: prefix, before: prefix + "\u{10FFFF}", limit: .max, bytes: .max)
    }

    package func firstConfigurationKey(from key: String) throws(StoreError) -> String? {
        state.entries(from: key, before: nil, limit: 1, bytes: .max).first?.key
    }

    package func overwrite(_ changes: [ConfigurationChange]) throws(StoreError) { try state.configure(changes) }

    package func skipSequences(_ count: UInt64) throws(StoreError) -> UInt64 { takeSequences(Int(count)) + count }

    package func persist() throws(StoreError) { synchronise() }
}
