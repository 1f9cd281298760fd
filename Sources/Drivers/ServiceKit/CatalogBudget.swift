import EventModel

/// Limits the memory that the resources of each account take.
///
/// The quotas count resources, and one resource can take megabytes. A node loads all of them at its start, so it could not
/// recover by itself from too many. Only growth is refused: what is stored always loads, and can shrink or be deleted.
package final class CatalogBudget {
    /// The limit for one stored record. An account move sends a record in one request, which may have 8 MB.
    package static let maximumRecordBytes: Int = 6 << 20

    /// The limit for one account, in bytes.
    package var limit: Int = .max
    private var records: [String: (account: AccountID, bytes: Int)] = [:]
    private var totals: [AccountID: Int] = [:]

    package init() {}

    /// Why records, given by their keys in the store, may not take so much memory; nil if they may.
    package func refusal(of changes: [(key: String, bytes: Int)], for account: AccountID) -> String? {
        let growth = changes.reduce(0) { $0 + $1.bytes - bytes(of: $1.key) }
        guard growth > 0, totals[account, default: 0] + growth > limit else { return nil }
        return
            "The resources of account \(account) would exceed the limit of \(limit >> 20) MB (limits.catalogMegabytes). "
            + "Delete some, or make them smaller."
    }

    /// Why a record may not be stored with this size; nil if it may.
    package static func refusal(ofRecord bytes: Int) -> String? {
        bytes > maximumRecordBytes
            ? "The resource would exceed the limit of \(maximumRecordBytes) bytes as stored." : nil
    }

    package func bytes(of key: String) -> Int { records[key]?.bytes ?? 0 }

    /// Counts a record in place of its earlier version; 0 bytes remove it.
    package func set(_ key: String, bytes: Int, of account: AccountID?) {
        if let former = records.removeValue(forKey: key) { totals[former.account, default: 0] -= former.bytes }
        guard let account, bytes > 0 else { return }
        records[key] = (account, bytes)
        totals[account, default: 0] += bytes
    }
}
