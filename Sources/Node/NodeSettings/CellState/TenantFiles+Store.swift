import Foundation
import Replication
import SansIO
import StorePorts
import TLS

/// The identities of a node that does not run: those of its store, as its next start will change them.
extension TenantFiles {
    /// Whether commands wait for the node's next start or reload.
    package var hasPendingCommands: Bool { get throws { try !CommandQueue(in: configuration.dataDirectory).isEmpty } }

    /// Queues a command. The node runs it before it serves, or with its next reload.
    ///
    /// After a crash, the store's latest changes are only in its log. So the command sets all that `named` names, whatever it sees.
    package func edit<Value>(insistingOn named: IdentityChange? = nil, _ change: (inout TenantBook) throws -> Value)
        throws -> Value
    {
        var outcome: Value?
        try CommandQueue(in: configuration.dataDirectory).add(ownerOf: ownedFile) {
            let (files, state) = try nextState()
            let draft: TenantDraft<Value> = try files.draft(
                on: state,
                by: "a command on \(configuration.node)",
                at: .system,
                change
            )
            outcome = draft.outcome
            var command: IdentityCommand = draft.command
            if let named { command.insist(on: named, in: draft.state) }
            return command.changes.isEmpty ? nil : command
        }
        guard let outcome else { preconditionFailure("the queue has made the command") }
        return outcome
    }

    /// Something that belongs to the node's user.
    private var ownedFile: String? {
        let keys: [String?] = configuration.listeners.map(\.tls?.privateKeyFile) + [configuration.cluster?.peers.key]
        return ([identities.file, configuration.dataDirectory] + keys.compactMap { $0 })
            .first(where: FileManager.default.fileExists)
    }

    /// Creates the sealing key if it is missing, so that the node can read it even if root does this.
    package func makeFiles() throws {
        guard let key = identities.sealingKeyFile, !FileManager.default.fileExists(atPath: key) else { return }
        try IdentityFile.makeSealingKey(key, for: ownedFile ?? key)
    }

    /// The store of a running standby may be behind.
    package func book() throws -> TenantBook {
        let (files, state) = try nextState()
        return try files.tenants(in: state)
    }

    private func nextState() throws -> (StateFiles, CellState) {
        let loaded: LoadedConfiguration = try LoadedConfiguration(path, environment: environment)
        // First, because a running node removes a command once its store has it.
        let commands: [IdentityCommand] = try CommandQueue(in: configuration.dataDirectory).commands()
        let rows: [ConfigurationEntry] = try storedRows()
        var state: CellState = try CellState(rows: rows)
        var files: StateFiles = try StateFiles(loaded)
        if configuration.cellMembers == nil || state.entries[CellState.membersKey] == nil {
            let single: SingleNodeIdentities = try SingleNodeIdentities(loaded, rows: rows, at: .system)
            files = single.files
            state = single.state
        }
        for command in commands { _ = state.run(command, at: .system, files.ports) }
        return (files, state)
    }

    /// A running node may delete a file of its store just before it is read.
    private func storedRows() throws -> [ConfigurationEntry] {
        var attempts: Int = 5
        while true {
            do { return try CellState.rows(inStoreAt: configuration.dataDirectory) } catch {
                attempts -= 1
                guard attempts == 0 else { continue }
                let reason: String = (error as? StoreError)?.message ?? "\(error)"
                throw Failure(description: "the store in \(configuration.dataDirectory) cannot be read: \(reason)")
            }
        }
    }
}
