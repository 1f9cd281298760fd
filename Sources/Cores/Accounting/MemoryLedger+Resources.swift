import EventModel
import SansIO

/// The quotas count resources, and one resource can take megabytes. A node loads all of them at its start, so it could not
/// recover by itself from too many. Only growth is refused: what is stored always loads, and can shrink or be deleted.
extension MemoryLedger {
    /// The limit for one stored record. An account move sends a record in one request, which may have 8 MB.
    public static let maximumRecordBytes: Int = 6 << 20
    /// An account may have this much however full the node is, so that others cannot keep it from beginning.
    private static let assuredResourceBytes: Int = 256 << 10

    /// Why records, given by their keys in the store, may not take so much memory; nil if they may.
    public func refusal(of changes: [(key: String, bytes: Int)], for account: AccountID) -> String? {
        let growth = changes.reduce(0) { $0 + $1.bytes - bytes(of: $1.key) }
        guard growth > 0 else { return nil }
        let wanted = self[account].bytes(for: .resources) + growth
        if wanted > limits.accountResources {
            return "The resources of account \(account) would exceed the limit of \(limits.accountResources >> 20) MB "
                + "(limits.catalogMegabytes). Delete some, or make them smaller."
        }
        guard wanted > Self.assuredResourceBytes, bytes(for: .resources) + growth > limits[.resources] else {
            return nil
        }
        return
            "The resources of all accounts would exceed the \(limits[.resources] >> 20) MB that this node has for them "
            + "(memoryMegabytes). Delete some, or give the node more memory."
    }

    /// Why a record may not be stored with this size; nil if it may.
    public static func refusal(ofRecord bytes: Int) -> String? {
        bytes > maximumRecordBytes
            ? "The resource would exceed the limit of \(maximumRecordBytes) bytes as stored." : nil
    }

    /// What a record counts.
    public func bytes(of key: String) -> Int { records[TextKey(key)]?.bytes ?? 0 }

    /// Counts a record in place of its earlier version; 0 bytes remove it.
    public func set(_ key: String, bytes: Int, of account: AccountID?) {
        if let former = records.removeValue(forKey: TextKey(key)) { former.owner.add(-former.bytes, for: .resources) }
        guard let owner = account.map({ self[$0] }), bytes > 0 else { return }
        records[TextKey(key)] = (owner, bytes)
        owner.add(bytes, for: .resources)
    }
}

extension MemoryLedger {
    /// The accounts of which the node has resources, in no order.
    package var owners: [AccountID] { accounts.keys.filter(hasResources(of:)) }

    /// Whether the node has a resource of an account.
    package func hasResources(of account: AccountID) -> Bool { accounts[account]?.bytes(for: .resources) ?? 0 > 0 }
}
