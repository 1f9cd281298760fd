import SansIO

/// What a command has changed in the identities that it saw. The state may be another one by the time that it runs.
package struct IdentityCommand: Codable, Equatable, Sendable {
    package struct Change: Codable, Equatable, Sendable {
        package let key: String
        package let before: String?
        package let after: String?
    }

    /// Set for a command that waits in a queue, so that it runs only once.
    package var id: String?
    package let author: String
    package let changes: [Change]
    let departed: [String]

    /// `departed` are the accounts that it removes because they have moved to another cell.
    package init(
        from before: [String: String],
        to after: [String: String],
        departed: Set<String> = [],
        by author: String
    ) {
        self.author = author
        self.departed = departed.sorted()
        changes = before.keysDiffering(from: after).map { Change(key: $0, before: before[$0], after: after[$0]) }
    }
}

extension CellState {
    private static let commandsKey: String = "cell/commands"
    /// More than one submission has.
    private static let keptCommands: Int = 4_096

    private var commands: [Substring] { (entries[Self.commandsKey] ?? "").split(separator: " ") }

    package func hasRun(_ command: IdentityCommand) -> Bool { command.id.map { commands.contains($0[...]) } == true }

    /// Changes only the fields that the command has changed. If the cell cannot use one of its changes, it applies none, and returns
    /// the reasons by key.
    package mutating func run(_ command: IdentityCommand, at time: Timestamp, _ ports: IdentityPorts) -> [String:
        String]
    {
        guard !hasRun(command) else { return [:] }
        let former: CellState = self
        var edits: [StateEdit] = []
        for change in command.changes {
            let key: String = change.key
            let present: String? = entries[key]
            var value: String? = change.after
            if let after = change.after, let path = IdentityKey(key) {
                // It was removed meanwhile, or comes with a move although this cell has deleted it.
                if present == nil, change.before != nil { continue }
                if path.isAccessKey, isDeleted(ports.secret(key, after), of: path.account) { continue }
                value = present.map { ports.changing(key, $0, from: change.before, to: after) } ?? after
            }
            if value != nil, key.hasPrefix(Self.inactivePrefix) {
                let ending: String = "/key/" + key.dropFirst(Self.inactivePrefix.count)
                guard let place = entries.keys.filter({ $0.hasSuffix(ending) }).min() else { continue }
                // The key may have left the configuration since.
                if let own = entries[place], FileSource.identities.contains(place) {
                    edits.append(StateEdit(key: place, value: ports.deactivating(place, own)))
                    continue
                }
            }
            if FileSource.accounts.contains(key) { edits.append(declaration(of: key).edit) }
            edits.append(StateEdit(key: key, value: value))
        }
        let refusals: [String: String] = errors(in: edits, fromFile: false, ports)
        guard refusals.isEmpty else { return refusals }
        if let id = command.id {
            let kept: String = (commands + [id[...]]).suffix(Self.keptCommands).joined(separator: " ")
            edits.append(StateEdit(key: Self.commandsKey, value: kept))
        }
        apply(edits)
        settleSecrets(since: former, departed: Set(command.departed), ports)
        recordIdentities(since: former, by: command.author, at: time, ports)
        return [:]
    }
}
