import StorePorts

/// The record of `busbar drain --cell` in the replicated store, through which the drain outlasts failovers and restarts.
///
/// Its value is the ids of the members. A cell that is restored from a backup has none of them, and does not drain.
package final class StoredDrain {
    package static let key: String = "drain/cell"

    /// Whether the record exists, or is being written.
    private(set) var isSet: Bool
    private let store: any StorePort
    private let members: () -> [UInt64]

    package init(_ entry: ConfigurationEntry?, store: any StorePort, members: @escaping () -> [UInt64]) {
        (self.store, self.members) = (store, members)
        let ids = String(decoding: entry?.value ?? [], as: UTF8.self).split(separator: " ").compactMap { UInt64($0) }
        isSet = members().contains(where: ids.contains)
    }

    func set(_ drain: Bool, completion: @escaping (StoreError?) -> Void) {
        let value = drain ? Array(members().map { String($0) }.joined(separator: " ").utf8) : nil
        if drain { isSet = true }
        store.configure([ConfigurationChange(key: Self.key, value: value)].usingReserve) { [self] result in
            if case .failure(let error) = result { return completion(error) }
            isSet = drain
            completion(nil)
        }
    }
}
