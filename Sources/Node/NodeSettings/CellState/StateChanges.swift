import Replication
import TLS

/// Describes entries of the cell state for reports and the audit log, without their values.
package enum StateChanges {
    package static func subject(of key: String) -> String {
        switch EntryKind(key: key) {
        case .declared, .identity: EntryPath(key).subject
        case .gossip: "the key ring of gossip"
        default: EntryPath(key).name
        }
    }

    /// One line for each change that an operator has caused.
    package static func lines(from former: CellState, to next: CellState) -> [String] {
        let keys: [String] = former.entries.keysDiffering(from: next.entries)
        let removed: Set<String> = Set(keys.filter { next.entries[$0] == nil && isIdentity($0) }.map(subject))
        let added: Set<String> = Set(keys.filter { former.entries[$0] == nil && isIdentity($0) }.map(subject))
        let lines: [String] = keys.compactMap { key -> String? in
            let (before, after) = (former.entries[key], next.entries[key])
            if key.hasPrefix(CellState.inactivePrefix) || key.hasPrefix(Suspension.keyPrefix) {
                let name: String = "access key \(EntryPath(key).name)"
                return removed.contains(name) ? nil : "\(name): \(effect(ofMark: key, after))"
            }
            if key.hasPrefix(Suspension.prefix), let entry = Suspension(after ?? before ?? "")?.key {
                guard former.entries[entry] == next.entries[entry] else { return nil }
                return "\(subject(of: entry)): \(effect(of: next.suspension(of: entry)))"
            }
            let change: String = before == nil ? "added" : after == nil ? "removed" : "changed"
            switch EntryKind(key: key) {
            case .declared, .identity:
                let name: String = subject(of: key)
                if added.contains(name), removed.contains(name) { return "\(name): changed" }
                return "\(name): \(specificChange(of: key, from: former, to: next) ?? change)"
            case .setting, .offsite, .gossip: return "\(subject(of: key)): changed"
            case .crl:
                let issuer: String = SharedRevocations.list(in: after ?? before ?? "")?.issuer ?? "?"
                return "the revocation list of \(issuer): \(change)"
            case .secret, .requires, .cell, nil: return nil
            }
        }
        let disowned: [String] = next.disownedAccounts(since: former).map {
            "account \($0): no longer follows the identity file, and keeps its keys"
        }
        return Set(lines + disowned).sorted()
    }

    private static func isIdentity(_ key: String) -> Bool {
        EntryKind.declared.contains(key) || EntryKind.identity.contains(key)
    }

    private static func effect(ofMark key: String, _ value: String?) -> String {
        guard key.hasPrefix(Suspension.keyPrefix) else { return value == nil ? "no longer inactive" : "deactivated" }
        return effect(suspendedBy: value?.split(separator: " ").map(String.init) ?? [])
    }

    private static func effect(of suspension: Suspension) -> String {
        effect(suspendedBy: suspension.files.keys.sorted(), isWhole: suspension.isWhole)
    }

    private static func effect(suspendedBy members: [String], isWhole: Bool = true) -> String {
        guard !members.isEmpty else { return "no longer suspended" }
        return "\(isWhole ? "" : "partly ")suspended by the file of \(members.joined(separator: ", "))"
    }

    /// Nil unless a key is switched, or an account stays although one of its two entries is gone.
    private static func specificChange(of key: String, from former: CellState, to next: CellState) -> String? {
        if let before = IdentityFile.Key(entry: key, former.entries[key]),
            let after = IdentityFile.Key(entry: key, next.entries[key]), before.active != after.active
        {
            return after.active ? "no longer inactive" : "deactivated"
        }
        let path: EntryPath = EntryPath(key)
        guard path.kind == "account", next.entries[key] == nil else { return nil }
        if next.entries[EntryKind.identity.key(path.account)] != nil {
            return "stays without the configuration, because a command or the identity file has made something in it"
        }
        return next.entries[EntryKind.declared.key(path.account)] == nil
            ? nil : "stays as the configuration declares it"
    }
}
