import AccessPolicy
import Backups
import EventModel
import KeyManagement
import ServiceKit
import StorePorts

/// A tenant key keeps its latest state, and gets back the Denies that protected the restored data under it.
struct RestoredKeys: RestoreAmendment {
    private static let prefix: String = StoredTable(ManagedKey.self).prefix

    let prefixes: [String] = [prefix]

    func amend(_ rows: inout RestoredRows) throws(StoreError) -> [String] {
        var amended: [String] = []
        var pending: [String] = []
        for key in rows.changedKeys(under: Self.prefix)
        where rows.exists(key, at: .earlier) && rows.exists(key, at: .latest) {
            guard var row = try rows.object(key, at: .latest), let latest = ManagedKey(row),
                let earlier = try rows.object(key, at: .earlier).flatMap(ManagedKey.init)
            else { continue }
            let name: String = String(key.dropFirst(Self.prefix.count))
            if latest.state.deletionDate != nil { pending.append(name) }
            let missing: DenySet = DenySet(in: earlier.policy, attachment: .resource)
                .subtracting(DenySet(in: latest.policy, attachment: .resource))
            guard !missing.isEmpty else { continue }
            guard let address = ResourceKey(row: key, of: ManagedKey.self) else { continue }
            row["policy"] = .string(missing.added(to: latest.policyText(at: address)))
            try rows.write(JSONValue.object(row).bytes, at: key, format: latest.minimumLogFormat)
            amended.append(name)
        }
        // Only its owner may cancel the deletion of a key.
        let erasing: String =
            "Tenant keys that stay scheduled for deletion, and will erase the data under them unless their owners run "
            + "`aws kms cancel-key-deletion` and `enable-key`"
        return Self.note("Tenant keys that get back the Denies of that time, as statements \(DenySet.name)N", amended)
            + Self.note(erasing, pending)
    }
}

extension ResourceKey {
    /// The key of a row is `KIND/REGION/ACCOUNT/NAME`.
    init?(row key: String, of record: any ResourceRecord.Type) {
        guard let address = RowAddress(key) else { return nil }
        self.init(record.kind, region: address.region, account: address.account, name: address.name)
    }
}
