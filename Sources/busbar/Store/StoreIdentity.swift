import EmbeddedStore
import RootKeys
import RuleCatalog
import ServiceKit
import StorePorts

/// What tells a store from all others, at any time and through all restores.
struct StoreIdentity {
    private let keyID: String?
    private var origin: [UInt8]?
    private var creation: [UInt8]?

    init(keyID: String) { self.keyID = keyID }

    /// `row` returns the stored value of a key.
    init(row: (String) throws -> [UInt8]?) throws {
        keyID = try row(WrappedStoreKey.row).map { try WrappedStoreKey(decoding: $0).keyID }
        origin = try row(StoreOrigins.initialKey)
        creation = try row(Catalog.epochKey)
    }

    /// That of a closed store.
    init(in directory: String) throws { try self.init { try ReadOnlyRows.configuration($0, in: directory)?.value } }

    func matches(_ later: StoreIdentity) -> Bool {
        // An unencrypted store without peers has only the time at which it was created.
        guard keyID != nil || origin != nil else { return creation != nil && creation == later.creation }
        return keyID != nil && keyID == later.keyID || origin != nil && origin == later.origin
    }
}
