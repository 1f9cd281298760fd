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
        former.entries.keysDiffering(from: next.entries).compactMap { key -> String? in
            if key.hasPrefix(CellState.inactivePrefix) {
                return
                    "access key \(EntryPath(key).name): \(next.entries[key] == nil ? "no longer inactive" : "deactivated")"
            }
            // An inactive access key is not in force.
            let values = [former, next].map { state in
                IdentityFile.Key(entry: key, state.entries[key])?.active == false ? nil : state.entries[key]
            }
            guard let value = values[1] ?? values[0] else { return nil }
            let change = values[0] == nil ? "added" : values[1] == nil ? "removed" : "changed"
            switch EntryKind(key: key) {
            case .declared, .identity: return "\(subject(of: key)): \(change)"
            case .setting, .offsite, .gossip: return "\(subject(of: key)): changed"
            case .crl: return "the revocation list of \(SharedRevocations.list(in: value)?.issuer ?? "?"): \(change)"
            case .secret, .requires, .cell, nil: return nil
            }
        }.sorted()
    }
}
