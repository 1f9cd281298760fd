import Encryption
import EventModel
import SansIO
import ServiceKit
import StorePorts

/// Computes the rows of an earlier state that has the access of the latest one.
struct StateMerger {
    private typealias Rows = [TextKey: [UInt8]]

    private let rules: RestoreRules
    let latest: RestoreRules.State
    let earlier: RestoreRules.State
    /// Those of both states, in order.
    let keys: [String]
    /// The accounts that are hosted no more.
    let gone: Set<AccountID>

    private static let accessKeys: String = "iam-key/"
    private static let customerKeys: String = "kms-key/"

    init(rules: RestoreRules, latest: RestoreRules.State, earlier: RestoreRules.State) {
        self.rules = rules
        self.latest = latest
        self.earlier = earlier
        keys = Set(latest.rows.keys).union(earlier.rows.keys).sorted().map(\.wrappedValue)
        gone = earlier.accounts.subtracting(latest.accounts)
    }

    var canRead: Bool { rules.reader != nil || !earlier.isEncrypted }

    /// The row of an erased data key outlasts the deletion of its customer key, but not a purge.
    private var purged: Set<AccountID> {
        let remaining: [String] = latest.rows.keys.map(\.wrappedValue).filter {
            [.staysLatestUnlessPurged, .followsCustomerKey].contains(rules.restoration(of: $0))
        }
        return gone.subtracting(remaining.compactMap(Self.account))
    }

    func changes() throws(StoreError) -> [ConfigurationChange] {
        let purged: Set<AccountID> = purged
        var next: Rows = earlier.rows
        for key in keys where latest.rows[TextKey(key)] != earlier.rows[TextKey(key)] {
            next[TextKey(key)] = try value(at: key, purged: purged)
        }
        let erases: Bool = keys.contains {
            $0.hasPrefix(Self.customerKeys) && earlier.rows[TextKey($0)] != nil && next[TextKey($0)] == nil
        }
        // Unless a customer key was deleted in between, the earlier state's own work erases what is due.
        for key in keys where erases && rules.restoration(of: key) == .followsCustomerKey {
            next[TextKey(key)] = try dataKey(key, among: next)
        }
        let changes: [ConfigurationChange] = keys.filter { next[TextKey($0)] != earlier.rows[TextKey($0)] }.map {
            ConfigurationChange(key: $0, value: next[TextKey($0)])
        }
        return changes + (erases ? [PurgeRequest(number: 1, includesPayloads: false).change] : [])
    }

    /// The value of a row that differs between the states.
    private func value(at key: String, purged: Set<AccountID>) throws(StoreError) -> [UInt8]? {
        let former: [UInt8]? = earlier.rows[TextKey(key)]
        switch rules.restoration(of: key) {
        case .goesBack, .goesBackWithSecrets, .followsCustomerKey: return former
        case .staysLatest: return try latestValue(at: key)
        case .staysLatestIfPresent: return former == nil ? nil : try latestValue(at: key) ?? former
        case .staysLatestUnlessPurged:
            return Self.account(key).map(purged.contains) == true ? former : try latestValue(at: key)
        case .followsDeparture:
            // An arrival belongs to the data that it has copied, and a purge would delete what is being restored.
            if try object(at: key, in: latest)?["to"] != nil { return try latestValue(at: key) }
            return try object(at: key, in: earlier)?["to"] != nil ? nil : former
        }
    }

    /// A state from before the store was encrypted has no key, so it gets plaintext.
    private func latestValue(at key: String) throws(StoreError) -> [UInt8]? {
        earlier.isEncrypted || !latest.isEncrypted ? latest.rows[TextKey(key)] : try plaintext(at: key, in: latest)
    }

    /// The row of a data key. If its customer key is deleted, it is erased, unless the resource got another key before that.
    private func dataKey(_ key: String, among next: Rows) throws(StoreError) -> [UInt8]? {
        func isDeleted(_ record: JSONObject) -> Bool {
            guard let arn = record["customerKey"]?.string.flatMap({ ARN($0) }) else { return false }
            let name: Substring = arn.resource.dropFirst("key/".count)
            return next[TextKey("\(Self.customerKeys)\(arn.region)/\(arn.account)/\(name)")] == nil
        }
        guard let stored = earlier.rows[TextKey(key)], var record = try object(at: key, in: earlier), isDeleted(record)
        else { return earlier.rows[TextKey(key)] }
        if let later = try object(at: key, in: latest), !isDeleted(later) {
            record["customerKey"] = later["customerKey"]
            record["material"] = later["material"]
        } else {
            record["material"] = .string("")
        }
        let bytes: [UInt8] = JSONValue.object(record).bytes
        guard let reader = rules.reader else { return bytes }
        guard let sealed = reader.seal(bytes, replacing: stored, at: .configuration(key)) else {
            throw StoreError(.failed, "the row \(key) cannot be encrypted")
        }
        return sealed
    }

    /// The form that a new row has in the earlier state.
    func stored(_ bytes: [UInt8], at key: String) throws(StoreError) -> [UInt8] {
        guard earlier.isEncrypted else { return bytes }
        guard let reader = rules.reader else { throw Self.lackOfKey(for: key) }
        guard let sealed = reader.seal(bytes, asRow: key) else {
            throw StoreError(.failed, "the row \(key) cannot be encrypted")
        }
        return sealed
    }

    private static func lackOfKey(for key: String) -> StoreError {
        let text: String = "the row \(key) must not simply go back in time, and is encrypted"
        return StoreError(.failed, text + ": use --config with a file that names the root key")
    }

    func plaintext(at key: String, in state: RestoreRules.State) throws(StoreError) -> [UInt8]? {
        try plaintext(of: state.rows[TextKey(key)], at: key)
    }

    func plaintext(of stored: [UInt8]?, at key: String) throws(StoreError) -> [UInt8]? {
        guard let stored else { return nil }
        guard stored.withUnsafeBytes(StoredPayload.isEncrypted) else { return stored }
        guard let reader = rules.reader else { throw Self.lackOfKey(for: key) }
        guard let bytes = reader.open(stored, at: .configuration(key)) else {
            throw StoreError(.corrupt, "the row \(key) cannot be read")
        }
        return bytes
    }

    private func object(at key: String, in state: RestoreRules.State) throws(StoreError) -> JSONObject? {
        guard let bytes = try plaintext(at: key, in: state) else { return nil }
        do { return try JSONValue(parsing: bytes).object } catch {
            throw StoreError(.corrupt, "the row \(key) cannot be read")
        }
    }

    func notes(on changes: [ConfigurationChange]) throws(StoreError) -> [String] {
        let names = { (accounts: Set<AccountID>) -> [String] in accounts.sorted().map(\.description) }
        let deleted = { (prefix: String) -> [String] in
            changes.filter { $0.value == nil && $0.key.hasPrefix(prefix) }.map { Self.name($0.key) }
        }
        let added: Set<AccountID> = latest.accounts.subtracting(earlier.accounts)
        var notes: [String?] = [
            Self.note("Accounts that have moved away or were removed later, and are not hosted", names(gone)),
            Self.note("Accounts that were added or have arrived later, and have no data", names(added)),
            Self.note("IAM access keys that stay deleted", deleted(Self.accessKeys)),
            Self.note("Tenant keys that stay deleted, with the data under them", deleted(Self.customerKeys)),
        ]
        for table in rules.tables {
            guard case .goesBackWithSecrets(let title) = table.restoration else { continue }
            var reverted: [String] = []
            for key in keys where table.contains(key) {
                if try hasChanged(key) { reverted.append(Self.name(key)) }
            }
            notes.append(
                Self.note("\(title) that were changed or deleted later, and have their former secrets", reverted)
            )
        }
        return notes.compactMap { $0 }
    }

    /// Without the store key, a row that was only encrypted again counts as changed.
    private func hasChanged(_ key: String) throws(StoreError) -> Bool {
        guard let former = earlier.rows[TextKey(key)], former != latest.rows[TextKey(key)] else { return false }
        guard rules.reader != nil else { return true }
        return try plaintext(at: key, in: latest) != plaintext(at: key, in: earlier)
    }

    /// The key of a resource is `KIND/REGION/ACCOUNT/NAME`.
    static func account(_ key: String) -> AccountID? {
        key.split(separator: "/").dropFirst(2).first.flatMap { AccountID(String($0)) }
    }

    private static func name(_ key: String) -> String { key.split(separator: "/").dropFirst(2).joined(separator: "/") }

    static func note(_ title: String, _ names: [String]) -> String? {
        names.isEmpty ? nil : "\(title): \(names.joined(separator: ", "))"
    }
}
