import AccessPolicy
import Backups
import EventModel
import Logs
import SansIO
import ServiceKit
import StorePorts

/// The policies of log groups apply together in an account and region, so their later Denies become one further policy. Each keeps
/// only what the later ones allow too.
struct LaterLogPolicies: RestoreAmendment {
    private static let prefix: String = StoredTable(LogPolicy.self).prefix

    let prefixes: [String] = [prefix]

    func amend(_ rows: inout RestoredRows) throws(StoreError) -> [String] {
        let keys: [TextKey: [String]] = Dictionary(grouping: rows.keys(under: Self.prefix), by: Self.place)
        return try narrow(keys, in: &rows) + addDenies(keys, in: &rows)
    }

    private func narrow(_ keys: [TextKey: [String]], in rows: inout RestoredRows) throws(StoreError) -> [String] {
        var names: [String] = []
        for key in rows.changedKeys(under: Self.prefix) where !rows.hasLeft(ownerOf: key) {
            guard var policy = try Self.policies(at: [key], in: rows, at: .earlier).first else { continue }
            let latest: [LogPolicy] = try Self.policies(at: keys[Self.place(of: key)] ?? [], in: rows, at: .latest)
            guard let kept = policy.document.flatMap(AllowSet(in: latest.compactMap(\.document)).narrowing) else {
                continue
            }
            policy.document = DenySet.policy(policy.document, with: kept)
            if kept.isEmpty { rows.remove(key) } else { try rows.write(JSONValue.object(policy.object).bytes, at: key) }
            names.append(String(key.dropFirst(Self.prefix.count)))
        }
        return Self.note("Policies of log groups that stay without the Allows that were withdrawn later", names)
    }

    private func addDenies(_ keys: [TextKey: [String]], in rows: inout RestoredRows) throws(StoreError) -> [String] {
        let changed: [String] = rows.changedKeys(under: Self.prefix).filter { rows.exists($0, at: .latest) }
        var names: [String] = []
        for place in Set(changed.map(Self.place)).sorted() {
            let earlier: [LogPolicy] = try Self.policies(at: keys[place] ?? [], in: rows, at: .earlier)
            let latest: [LogPolicy] = try Self.policies(at: keys[place] ?? [], in: rows, at: .latest)
            let missing: DenySet = DenySet(in: latest.compactMap(\.document), attachment: .resource)
                .subtracting(DenySet(in: earlier.compactMap(\.document), attachment: .resource))
            guard !missing.isEmpty, let updated = latest.map(\.updated).max() else { continue }
            let name: String = "\(place.text)/\(DenySet.name)"
            let former: LogPolicy? = try Self.policies(at: [Self.prefix + name], in: rows, at: .earlier).first
            let kept: String? = former?.document.map { DenySet(in: $0, attachment: .resource).added(to: nil) }
            let policy: LogPolicy = LogPolicy(document: missing.added(to: kept), updated: updated)
            try rows.write(
                JSONValue.object(policy.object).bytes,
                at: Self.prefix + name,
                format: policy.minimumLogFormat
            )
            names.append(name)
        }
        return Self.note("Policies of log groups that were added for their later Denies", names)
    }

    private static func policies(at keys: [String], in rows: RestoredRows, at time: RestoredRows.Time)
        throws(StoreError)
        -> [LogPolicy]
    {
        var found: [LogPolicy] = []
        for key in keys {
            if let policy = try rows.object(key, at: time).flatMap(LogPolicy.init) { found.append(policy) }
        }
        return found
    }

    /// `REGION/ACCOUNT`.
    private static func place(of key: String) -> TextKey {
        TextKey(key.split(separator: "/").dropFirst().prefix(2).joined(separator: "/"))
    }
}
