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
            if key.hasPrefix(CellState.inactivePrefix) || key.hasPrefix(CellState.withheldPrefix) {
                let name: String = "access key \(EntryPath(key).name)"
                return removed.contains(name) ? nil : "\(name): \(effect(ofMark: key, isSet: after != nil))"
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
        return Set(lines).sorted()
    }

    private static func isIdentity(_ key: String) -> Bool {
        EntryKind.declared.contains(key) || EntryKind.identity.contains(key)
    }

    private static func effect(ofMark key: String, isSet: Bool) -> String {
        guard key.hasPrefix(CellState.withheldPrefix) else { return isSet ? "deactivated" : "no longer inactive" }
        return isSet ? "withheld until its account is in the file again" : "no longer withheld"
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
