import ServiceKit
import StorePorts

/// Makes a store that has lost its latest changes safe against what peers and clients have seen of them.
///
/// Receivers keep their duplicate windows and the epochs of ordered rules by the sender's origin, so a new origin begins both anew.
package enum StoreRenewal {
    /// Receipts and the numbers of messages derive from sequences. The former store skips less than 2^40 at each start.
    package static let sequenceGap: UInt64 = 1 << 47

    /// Gives the store higher sequences, and then a new origin and these rows in one write. It can be repeated with the same origin.
    /// That is random, and not 0.
    package static func renew(_ store: any OfflineStore, origin: UInt64, with rows: [ConfigurationChange] = [])
        throws(StoreError)
    {
        precondition(origin != 0, "0 is the origin of a store without peers")
        var origins: StoreOrigins = StoreOrigins(try store.value(at: StoreOrigins.key))
        // The random part keeps two copies of one backup apart.
        let first: UInt64 = try store.skipSequences(sequenceGap + origin % (1 << 40))
        origins.add(origin, from: first)
        assert(origins.current == origin, "the store must send under its new origin")
        let own: ConfigurationChange = ConfigurationChange(key: StoreOrigins.key, value: origins.row)
        try store.overwrite([own, PlannedSwitch.removal] + rows)
        try store.persist()
    }
}
