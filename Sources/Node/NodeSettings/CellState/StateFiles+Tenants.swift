import EventModel
import Replication

/// The state that a command leads to.
package struct TenantDraft<Value> {
    package let state: CellState
    package let outcome: Value
}

/// A leader changes tenants in the cell state, and its files follow. An edit of its file could outlive a failover, and later undo what
/// the client has done through the next leader.
extension StateFiles {
    package func tenants(in state: CellState) throws -> TenantBook {
        TenantBook(
            path: file,
            configuration: configuration,
            declared: try DeclaredEntries.decode(state.entries),
            file: try IdentityFile(entries: state.entries),
            sealing: secrets.identityKey
        )
    }

    /// `covers` tells whether the leader's certificate covers an account.
    package func draft(_ change: TenantChange, on state: CellState, covers: (AccountID) -> Bool) throws -> TenantDraft<
        TenantOutcome
    > {
        try draft(on: state) { book in try book.apply(change, covers: covers) }
    }

    package func draft<Value>(on state: CellState, _ change: (inout TenantBook) throws -> Value) throws -> TenantDraft<
        Value
    > {
        var book: TenantBook = try tenants(in: state)
        let former: [String: String] = try book.file.entries()
        let outcome: Value = try change(&book)
        let entries: [String: String] = try book.file.entries()
        let edits: [StateEdit] = former.keysDiffering(from: entries).map { StateEdit(key: $0, value: entries[$0]) }
        guard !edits.isEmpty else { return TenantDraft(state: state, outcome: outcome) }
        var next: CellState = state
        let stale: [String] = next.apply(edits + [.newIdentityVersion])
        assert(stale.isEmpty, "an edit without a revision is never stale")
        return TenantDraft(state: next, outcome: outcome)
    }

    /// What the identity file had before these edits of accounts.
    package func bases(of edits: [StateEdit]) -> [String: String] {
        var bases: [String: String] = [:]
        for edit in edits where edit.changesAccount { bases[edit.key] = baseline?.entries[edit.key] }
        return bases
    }
}

extension StateEdit {
    /// Marks a change of the cell's identities.
    static var newIdentityVersion: StateEdit {
        StateEdit(key: EntryKind.identityVersionKey, value: RandomText.make(26, of: RandomText.identifier))
    }

    /// Whether it sets the name, organization and quotas of an account of the identity file.
    var changesAccount: Bool { value != nil && EntryKind.identity.contains(key) && EntryPath(key).kind == "account" }

    /// The edit with what the cell has changed in other fields of the account since `base`, which is nil for a new account.
    func keepingChanges(in present: String, since base: String?) throws -> StateEdit {
        guard let value else { return self }
        var own: IdentityFile.Account = try CanonicalJSON.decode(value.utf8)
        let shared: IdentityFile.Account = try CanonicalJSON.decode(present.utf8)
        let former: IdentityFile.Account? = try base.map { try CanonicalJSON.decode($0.utf8) }
        if own.name == former?.name { own.name = shared.name }
        if own.organization == former?.organization { own.organization = shared.organization }
        var quotas: [String: Int] = shared.quotas ?? [:]
        for name in Array((own.quotas ?? [:]).keys) + (former?.quotas ?? [:]).keys
        where own.quotas?[name] != former?.quotas?[name] {
            quotas[name] = own.quotas?[name]
        }
        own.quotas = quotas.isEmpty ? nil : quotas
        return StateEdit(key: key, value: try CanonicalJSON.encode(own), isAddition: isAddition)
    }
}
