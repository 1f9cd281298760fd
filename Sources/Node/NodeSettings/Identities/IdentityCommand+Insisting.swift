import Authorization
import EventModel
import Replication

extension IdentityCommand {
    /// Makes the command set each field that a change names to the value that it has in `state`, which is the state after the command.
    mutating func insist(on change: IdentityChange, in state: CellState) {
        switch change {
        case .changeKey(let id, let action) where action != .delete:
            let name: String = EntryPath.escaped(id)
            for (key, value) in state.entries.sorted(by: <) where key.hasSuffix("/key/" + name) {
                if EntryKind.identity.contains(key) { insist(on: [["active"]], of: key, value: value) }
                guard EntryKind.declared.contains(key) else { continue }
                let mark: String = CellState.inactivePrefix + name
                insist(on: [], of: mark, value: state.entries[mark])
            }
        case .putPrincipal(let subject, let fields):
            guard let principal = subject.principal else { return }
            let keys: [String] = [EntryKind.declared, .identity].map {
                EntryPath.child(
                    of: $0.key(subject.account.description),
                    principal.kind.rawValue,
                    principal.name.lowercased()
                )
            }
            guard let key = keys.first(where: { state.entries[$0] != nil }), !fields.names.isEmpty else { return }
            insist(on: fields.names, of: key, value: state.entries[key])
        case .putAccount(let account, let fields):
            let quotas: [[String]] = fields.quotas.map { ["quotas", $0.name] }
            for kind in [EntryKind.declared, .identity] {
                let place: [[String]] = kind == .declared ? [["organization"], ["paths"]] : [["organization"]]
                let names: [[String]] = quotas + (fields.organization.isNamed || fields.paths != nil ? place : [])
                let key: String = kind.key(account.description)
                if let value = state.entries[key], !names.isEmpty { insist(on: names, of: key, value: value) }
            }
        case .changeKey, .createKey, .removePrincipal:
            // These fail unless they see their subject, and then always change it.
            break
        }
    }
}

extension IdentityChange.Field {
    fileprivate var isNamed: Bool { if case .keep = self { false } else { true } }
}

extension IdentityChange.PrincipalFields {
    /// The fields of an entry that they set or remove.
    fileprivate var names: [[String]] {
        let whole: [String?] = [
            policies == nil ? nil : "policies", boundary.isNamed ? "boundary" : nil, trust.isNamed ? "trust" : nil,
        ]
        return whole.compactMap { $0.map { [$0] } } + (tags.keys.sorted() + removedTags).map { ["tags", $0] }
    }
}
