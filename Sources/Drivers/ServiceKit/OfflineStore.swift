import StorePorts

/// A store that no node serves, as a restore has it. The methods block, and values are as they are stored.
package protocol OfflineStore: AnyObject {
    /// The rows whose keys begin with a prefix, by key.
    func configuration(prefix: String) throws(StoreError) -> [ConfigurationEntry]
    /// The lowest key that is not below this one; nil if there is none.
    func firstConfigurationKey(from key: String) throws(StoreError) -> String?
    /// Writes rows, all or none.
    func overwrite(_ changes: [ConfigurationChange]) throws(StoreError)
    /// Durably leaves out sequences. Returns a number above all earlier ones, and not above any later one.
    func skipSequences(_ count: UInt64) throws(StoreError) -> UInt64
    /// Puts the rows on disk.
    func persist() throws(StoreError)
}

extension OfflineStore {
    /// The value of one row; nil if the store does not have it.
    package func value(at key: String) throws(StoreError) -> [UInt8]? {
        try configuration(prefix: key).first { $0.key.utf8.elementsEqual(key.utf8) }?.value
    }
}
