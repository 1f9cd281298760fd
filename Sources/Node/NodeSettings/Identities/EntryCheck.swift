import EventModel
import Replication

/// Finds the edits of identities that a leader or a single node could not use.
struct EntryCheck {
    let sealing: SealingKey?
    /// Whether the node's certificate covers an account.
    let covers: (AccountID) -> Bool

    func errors(in edits: [StateEdit], for state: CellState) -> [String: String] {
        let checked: [StateEdit] = edits.filter {
            !$0.isRevocation && Self.isOfAccount($0.key) && $0.value != state.entries[$0.key]
        }
        guard !checked.isEmpty else { return [:] }
        var trial: CellState = state
        trial.apply(edits)
        var counts: [String: Int] = [:]
        let lastComponent = { (key: String) in Array(key.utf8.reversed().prefix { $0 != UInt8(ascii: "/") }) }
        let names: Set<[UInt8]> = Set(checked.map { lastComponent($0.key) })
        for (key, value) in trial.entries where Self.isOfAccount(key) && names.contains(lastComponent(key)) {
            if Self.counts(key, value) { counts[EntryPath(key).subject, default: 0] += 1 }
        }
        var found: [String: String] = [:]
        for edit in checked.sorted(by: { $0.key < $1.key }) {
            found[edit.key] = CellState.parent(of: edit.key).flatMap { found[$0] } ?? error(in: edit, counts, state)
        }
        return found
    }

    private static func isOfAccount(_ key: String) -> Bool {
        EntryKind.identity.contains(key) || EntryKind.declared.contains(key)
    }

    /// An inactive key is no duplicate. Nor is a user without rights, which only holds the keys that commands give a declared one.
    private static func counts(_ key: String, _ value: String) -> Bool {
        guard EntryKind.identity.contains(key), EntryPath(key).kind == "user" else {
            return IdentityFile.Key(entry: key, value)?.active != false
        }
        let user: IdentityFile.Principal? = try? CanonicalJSON.decode(value.utf8)
        return user.map { !$0.policies.isEmpty || $0.boundary != nil || !$0.tags.isEmpty } ?? true
    }

    private func error(in edit: StateEdit, _ counts: [String: Int], _ state: CellState) -> String? {
        let path: EntryPath = EntryPath(edit.key)
        guard path.kind != "account" else {
            let isHosted: Bool = [EntryKind.identity, .declared].contains { state.entries[$0.key(path.account)] != nil }
            let isAllowed: Bool = isHosted || AccountID(path.account).map(covers) == true
            return isAllowed ? nil : "it is not covered by the certificate of peers that is in use"
        }
        guard Self.counts(edit.key, edit.value ?? "") else { return nil }
        if counts[path.subject, default: 0] > 1 { return "the cell has \(path.subject) in another place already" }
        guard let key = IdentityFile.Key(entry: edit.key, edit.value) else { return nil }
        let opens: Bool = (try? sealing?.open(key.sealed, keyID: key.id)) != nil
        return opens ? nil : "its secret is sealed with another key than the cell's"
    }
}

enum EntryValue {
    /// The text that the same value has when it comes from a file or from the store. One that cannot be decoded stays as it is.
    static func canonical(_ key: String, _ value: String) -> String {
        func recoded<Value: Codable>(_ type: Value.Type, _ change: (inout Value) -> Void = { _ in }) -> String {
            do {
                var decoded: Value = try CanonicalJSON.decode(value.utf8)
                change(&decoded)
                return try CanonicalJSON.encode(decoded)
            } catch { return value }
        }
        switch (EntryKind(key: key), EntryPath(key).kind) {
        case (.identity, "account"):
            return recoded(IdentityFile.Account.self) { if $0.quotas?.isEmpty == true { $0.quotas = nil } }
        case (.declared, "account"): return recoded(DeclaredEntries.Account.self)
        case (.identity, "key"): return recoded(IdentityFile.Key.self)
        case (_, "user"), (_, "role"): return recoded(IdentityFile.Principal.self)
        default: return value
        }
    }
}
