import EventModel
import Replication
import SansIO

/// The state that a command leads to.
package struct TenantDraft<Value> {
    package let state: CellState
    package let command: IdentityCommand
    package let outcome: Value
}

/// Commands see the identities of a state as a ``TenantBook``.
extension StateFiles {
    package func tenants(in state: CellState) throws -> TenantBook {
        func marked(_ prefix: String) -> Set<String> {
            Set(state.entries.keys.filter { $0.hasPrefix(prefix) }.map { EntryPath($0).name })
        }
        let suspended = try SuspendedPrincipals(in: state)
        let keys: [String] = suspended.accounts.isEmpty ? [] : state.entries.keys.filter(state.isSuspended)
        return TenantBook(
            path: file,
            configuration: configuration,
            declared: try DeclaredEntries.decode(state.entries),
            file: try IdentityFile(entries: state.entries),
            inactive: marked(CellState.inactivePrefix),
            suspendedKeys: Set(keys.map(EntryPath.init).filter { $0.kind == "key" }.map(\.name)),
            suspended: suspended,
            ofIdentityFile: Set(state.entriesOfIdentityFile),
            deletedSecrets: state.deletedSecrets,
            sealing: secrets.identityKey
        )
    }

    /// Runs a command on a copy of the state.
    package func draft<Value>(
        on state: CellState,
        by author: String,
        at time: Timestamp,
        _ change: (inout TenantBook) throws -> Value
    ) throws -> TenantDraft<Value> {
        var book: TenantBook = try tenants(in: state)
        let before: [String: String] = try book.entries()
        let outcome: Value = try change(&book)
        var after: [String: String] = try book.entries()
        after.merge(before.filter { $0.key.hasPrefix(CellState.revokedPrefix) }) { $1 }
        var command: IdentityCommand = IdentityCommand(from: before, to: after, departed: book.departed, by: author)
        guard !command.changes.isEmpty else { return TenantDraft(state: state, command: command, outcome: outcome) }
        var next: CellState = state
        // The rules of each command decide which accounts the certificate must cover.
        let refusals: [String: String] = next.run(
            command,
            at: time,
            ports(covers: { _ in true }, hasData: { _ in false })
        )
        if let (key, reason) = refusals.min(by: { $0.key < $1.key }) {
            throw IdentityFile.Failure(description: "\(StateChanges.subject(of: key)): \(reason)")
        }
        next.noteIdentities(since: state)
        // If it waits in a queue, it deletes these secrets wherever they are by then.
        after.merge(TenantBook.entries(deletedSecrets: next.deletedSecrets)) { $1 }
        command = IdentityCommand(from: before, to: after, departed: book.departed, by: author)
        command.followSecrets(in: state, ports)
        return TenantDraft(state: next, command: command, outcome: outcome)
    }
}

extension TenantBook {
    fileprivate func entries() throws -> [String: String] {
        var entries: [String: String] = try file.entries().merging(DeclaredEntries.encode(declared)) { $1 }
        let ids: Set<String> =
            inactive.isEmpty ? [] : Set(declared.flatMap { $0.keys + $0.principals.flatMap(\.keys) }.map(\.id))
        for id in inactive.intersection(ids) { entries[CellState.inactivePrefix + EntryPath.escaped(id)] = "" }
        // Commands only remove these marks, so their values do not matter.
        for id in suspendedKeys { entries[Suspension.keyPrefix + EntryPath.escaped(id)] = "" }
        return entries.merging(Self.entries(deletedSecrets: deletedSecrets)) { $1 }
    }

    fileprivate static func entries(deletedSecrets: [String: Set<String>]) -> [String: String] {
        var entries: [String: String] = [:]
        for (account, secrets) in deletedSecrets {
            for secret in secrets {
                let tombstone: StateEdit = CellState.tombstone(EntryPath.escaped(secret), of: account)
                entries[tombstone.key] = tombstone.value
            }
        }
        return entries
    }
}
