import EmbeddedStore

extension NodeConfiguration {
    /// The settings with which a node opens its store. With encryption, RocksDB does not try to compress the ciphertext.
    package var tunedStore: EmbeddedStoreConfiguration {
        var tuned: EmbeddedStoreConfiguration = store
        tuned.compressesBodies = encryption == nil
        return tuned
    }
}
