import EmbeddedStore
import Encryption
import EventModel
import StorePorts

/// The rows of a store that say who has access and which accounts the cell hosts. They do not go back in time.
///
/// A restore takes them whole from the latest state. Picking out only revocations would miss those that are additions, such as a
/// Deny for older sessions, and would lock out every client whose key was rotated.
struct AccessRows {
    /// As they are stored. A ciphertext is bound to the key of its row, so it is valid in any state of the same store.
    private(set) var rows: [String: [UInt8]] = [:]

    private static let ofCell: [String] = [
        "identity/", "cell-state/", "edge/", "edge-crl/", "enrolled-node/", "grant/", "credential-key",
        "iam-key/", "session-key/", "succession/",
    ]
    /// These grant nothing while their account is not hosted. They stay if it was purged, so that its data can be recovered.
    private static let ofAccounts: [String] = [
        "iam-identity/", "iam-policy/", "iam-provider/", "iam-placeholders/", "kms-key/", "kms-alias/",
    ]
    private static let moves: String = "move/"
    private static let dataKeys: String = "data-key/"
    /// These have secrets, but go back in time. The operator is told which, by prefix.
    private static let reverting: KeyValuePairs<String, String> = [
        "webhook-source/": "Webhook sources", "mqtt-source/": "MQTT sources", "mqtt-destination/": "MQTT destinations",
    ]

    init(rows: [String: [UInt8]]) { self.rows = rows }

    init(of store: StandbyStore) throws(StoreError) {
        for prefix in Self.ofCell + Self.ofAccounts + [Self.moves, Self.dataKeys] + Self.reverting.map(\.key) {
            for row in try store.configuration(prefix: prefix) { rows[row.key] = row.value }
        }
    }

    /// What gives an earlier state the access of this one, and what to tell the operator.
    /// `gone` are the accounts that the cell no longer hosts.
    func changes(to earlier: AccessRows, gone: Set<String>, reader: OfflineReader) throws(StoreError)
        -> (changes: [ConfigurationChange], notes: [String])
    {
        let keys = Set(rows.keys).union(earlier.rows.keys).sorted()
        // The row of an erased data key outlasts the deletion of its customer key, but not a purge.
        let remaining = rows.keys.filter { Self.has(Self.ofAccounts + [Self.dataKeys], $0) }
        let purged = gone.subtracting(remaining.map(Self.account))
        var next = earlier.rows
        for key in keys {
            if Self.has(Self.ofCell, key) || Self.has(Self.ofAccounts, key) && !purged.contains(Self.account(key)) {
                next[key] = rows[key]
            } else if key.hasPrefix(Self.moves) {
                // An arrival belongs to the data that it has copied, and a purge would delete what is being restored.
                if try object(key, reader)?["to"] != nil {
                    next[key] = rows[key]
                } else if try earlier.object(key, reader)?["to"] != nil {
                    next[key] = nil
                }
            }
        }
        for key in earlier.rows.keys where key.hasPrefix(Self.dataKeys) {
            next[key] = try dataKey(key, of: earlier, among: next, reader)
        }
        let changes = keys.filter { next[$0] != earlier.rows[$0] }.map { ConfigurationChange(key: $0, value: next[$0]) }
        let deleted = changes.filter { $0.value == nil }.map(\.key)
        var notes = Self.note("IAM access keys that stay deleted", deleted.filter { $0.hasPrefix("iam-key/") })
        let erased = deleted.filter { $0.hasPrefix("kms-key/") }
        notes += Self.note("Tenant keys that stay deleted, with the data under them", erased)
        for (prefix, kind) in Self.reverting {
            var reverted: [String] = []
            for key in keys where key.hasPrefix(prefix) && earlier.rows[key] != nil {
                if try object(key, reader) != earlier.object(key, reader) { reverted.append(key) }
            }
            notes += Self.note("\(kind) that were changed or deleted later, and have their former secrets", reverted)
        }
        let purge = erased.isEmpty ? [] : [PurgeRequest(number: 1, includesPayloads: false).change]
        return (changes + purge, notes)
    }

    /// The row of a data key. If its customer key is deleted, it is erased, unless the resource got another key before that.
    private func dataKey(_ key: String, of earlier: AccessRows, among next: [String: [UInt8]], _ reader: OfflineReader)
        throws(StoreError) -> [UInt8]?
    {
        func isDeleted(_ record: JSONObject) -> Bool {
            guard let arn = record["customerKey"]?.string.flatMap({ ARN($0) }) else { return false }
            return next["kms-key/\(arn.region)/\(arn.account)/\(arn.resource.dropFirst("key/".count))"] == nil
        }
        guard let stored = earlier.rows[key], var record = try earlier.object(key, reader), isDeleted(record) else {
            return earlier.rows[key]
        }
        if let later = try object(key, reader), !isDeleted(later) {
            (record["customerKey"], record["material"]) = (later["customerKey"], later["material"])
        } else {
            record["material"] = .string("")
        }
        guard let sealed = reader.seal(JSONValue.object(record).bytes, replacing: stored, at: .configuration(key))
        else { throw StoreError(.failed, "the row \(key) cannot be encrypted") }
        return sealed
    }

    private func object(_ key: String, _ reader: OfflineReader) throws(StoreError) -> JSONObject? {
        guard let stored = rows[key] else { return nil }
        guard let bytes = reader.open(stored, at: .configuration(key)), let value = try? JSONValue(parsing: bytes)
        else { throw StoreError(.corrupt, "the row \(key) cannot be read") }
        return value.object
    }

    private static func has(_ prefixes: [String], _ key: String) -> Bool { prefixes.contains(where: key.hasPrefix) }

    /// The key of a resource is `KIND/REGION/ACCOUNT/NAME`.
    private static func account(_ key: String) -> String { String(key.split(separator: "/").dropFirst(2).first ?? "") }

    private static func note(_ title: String, _ keys: [String]) -> [String] {
        let names = keys.map { $0.split(separator: "/").dropFirst(2).joined(separator: "/") }
        return names.isEmpty ? [] : ["\(title): \(names.joined(separator: ", "))"]
    }
}
