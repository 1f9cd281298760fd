import EventModel
import Replication
import SansIO
import ServiceKit
import StorePorts

/// The identities of a single node or an edge. It keeps them as a cell does, and is its only member. Its methods block.
package struct SingleNodeIdentities: Sendable {
    package private(set) var state: CellState
    /// What the last reading of the files has not applied.
    package private(set) var refusals: [ReloadRefusal] = []
    /// Why the store could not be read before it was opened. No key works until ``resume(from:at:)``.
    package private(set) var earlyFailure: String?
    private(set) var files: StateFiles
    private var stored: CellState
    /// The row ``CellState/formerCopyRow``.
    private var copy: ConfigurationEntry?
    private var resolved: CellAccounts?

    /// Reads the store before the node opens it, because the node is built from these accounts.
    package init(_ loaded: LoadedConfiguration, at time: Timestamp) throws {
        let rows: Result<[ConfigurationEntry], any Error> = Result {
            try CellState.rows(inStoreAt: loaded.configuration.dataDirectory)
        }
        switch rows {
        case .success(let rows): try self.init(loaded, rows: rows, at: time)
        case .failure(let error):
            try self.init(loaded, rows: [], at: time)
            earlyFailure = "\(error)"
        }
    }

    init(_ loaded: LoadedConfiguration, rows: [ConfigurationEntry], at time: Timestamp) throws {
        files = try StateFiles(loaded)
        state = CellState()
        stored = CellState()
        try resume(from: rows, at: time)
    }

    /// Takes the rows of the store, the files and the waiting commands, as a start does.
    package mutating func resume(from rows: [ConfigurationEntry], at time: Timestamp) throws {
        stored = try CellState(rows: rows)
        state = stored
        copy = rows.first { $0.key == CellState.formerCopyRow }
        earlyFailure = nil
        state.noteOrigin(
            rows.first { $0.key == StoreOrigins.key }.map { Hexadecimal.text(OpenSSLDigest.sha256($0.value)) }
        )
        let node: NodeConfiguration = files.configuration
        // An enrolled node may have been down while its grants changed, and must start to renew its certificate.
        let check: PeerCertificateCheck? = node.cluster.flatMap {
            $0.peers.registrar == nil ? PeerCertificateCheck($0, cell: node.cell, node: node.node) : nil
        }
        // Only the open store tells which accounts have no data.
        try take(.apply, at: time, covers: { check?.covers($0) ?? true }, hasData: { _ in true })
    }

    /// Applies the edits of the files, and then the waiting commands.
    package mutating func take(
        _ intent: FileInput.Intent,
        disowns: Bool = false,
        at time: Timestamp,
        covers: @escaping (AccountID) -> Bool,
        hasData: @escaping (String) -> Bool
    ) throws {
        let former: CellState = state
        try files.read(against: state, covers: covers)
        let copied: IdentityFile? = try copy.map { try CanonicalJSON.decode($0.value) }
        files.adoptIdentities(
            into: &state,
            wasOfCell: state.entries[CellState.membersKey] != nil,
            copy: try copied?.entries()
        )
        let ports: IdentityPorts = files.ports(covers: covers, hasData: hasData)
        let inputs: [FileInput] = files.inputs(
            [.identities: intent, .accounts: intent],
            for: state,
            standsAlone: true,
            disowns: disowns
        )
        var refused: [String: String] = state.take(inputs, by: "the file", at: time, ports)
        // The accounts with which a node begins are no change.
        if !former.hasAdoptedFiles { state.set(SettingChange.identitiesKey, to: nil) }
        for command in try files.queue.commands() where !state.hasRun(command) {
            refused.merge(state.run(command, at: time, ports)) { $1 }
        }
        try files.secrets.keep(in: &state)
        state.noteIdentities(since: former)
        resolved = try CellAccounts(state, secrets: files.secrets, after: resolved)
        refusals = files.errors + files.refusals(refused)
        if let missing = files.missingIdentityFile(in: state) { refusals.append(missing) }
        for id in resolved?.keysWithoutSecret ?? [] {
            let reason: String =
                "it does not work, because the file lacks its current secret, and the store has no copy that a sealing key "
                + "opens. Give it that secret or a new one"
            refusals.append(ReloadRefusal(file: files.file, entry: "access key \(id)", reason: reason))
        }
    }

    package var accounts: [NodeConfiguration.Account] {
        (resolved?.all ?? []).replacingSecrets { earlyFailure == nil ? $0.secret : nil }
    }

    /// Why some secrets cannot be opened; nil if all can.
    package var sealingProblem: String? { resolved?.problems[.sealingKey] }

    package func apply(to node: inout NodeConfiguration) {
        resolved?.apply(to: &node)
        node.accounts = accounts
    }

    package func book() throws -> TenantBook { try files.tenants(in: state) }

    package mutating func change<Value>(
        by author: String,
        at time: Timestamp,
        _ body: (inout TenantBook) throws -> Value
    ) throws -> Value {
        // A command may have made the sealing key after the start.
        files.readKeys()
        let draft: TenantDraft<Value> = try files.draft(on: state, by: author, at: time, body)
        state = draft.state
        try files.secrets.keep(in: &state)
        resolved = try CellAccounts(state, secrets: files.secrets, after: resolved)
        return draft.outcome
    }

    /// What the store lacks.
    package func unsaved() throws -> [ConfigurationChange] {
        precondition(earlyFailure == nil, "the rows are changed only when they are known")
        guard state.revision != stored.revision else { return [] }
        let rows: [ConfigurationChange] = try stored.rowChanges(to: state)
        return rows + (copy == nil ? [] : [ConfigurationChange(key: CellState.formerCopyRow, value: nil)])
    }

    /// Call it when the store has ``unsaved()``.
    package mutating func noteSaved() {
        stored = state
        copy = nil
    }

    /// Removes the waiting commands that the store has.
    package func clearQueue() throws { try files.queue.remove(files.queue.commands().filter(stored.hasRun)) }
}
