import Replication
import SansIO
import Simulation

/// An operator with configuration management, a cell of three and a single node. Files and commands are repeated, stale, late and on
/// the wrong member, between moves and restores. No revoked key may work, and nothing may vanish that nobody has removed.
package struct IdentityRun {
    package private(set) var violations: [String] = []
    /// How often each kind of action has had an effect.
    package private(set) var figures: [String: Int] = [:]

    private var generator: SeededGenerator
    private var cells: [IdentityCell] = [IdentityCell(members: 3), IdentityCell(members: 1)]
    private var ledger: IdentityLedger = IdentityLedger()
    private var backup: (states: [CellState], ledger: IdentityLedger)?
    private var counter: Int = 0

    package init(seed: UInt64, steps: Int = 120) {
        generator = SeededGenerator(seed: seed)
        for cell in cells.indices { startAll(cell) }
        for step in 1...steps where violations.isEmpty {
            act(on: generator.chance(0.7) ? 0 : 1)
            let secrets: [String: Bool] = cells[0].secrets.merging(cells[1].secrets) { $0 || $1 }
            violations += ledger.observe(secrets).map { "the revoked secret \($0) works" }
            violations = violations.map { "seed \(seed), step \(step): \($0)" }
        }
    }

    private mutating func act(on cell: Int) {
        let member: Int = generator.below(cells[cell].members.count)
        switch generator.below(24) {
        case 0..<6:
            cells[cell].versions.append(edited(cells[cell].versions.last ?? [:]))
            fallthrough
        case 6..<9: deliver(cells[cell].versions.last, to: member, of: cell)
        case 9..<12: deliver(generator.pick(cells[cell].versions), to: member, of: cell)
        case 12: deliver(edited(cells[cell].members[member].file), to: member, of: cell)
        case 13..<17: if let command = makeCommand(in: cell) { run(command, in: cell) }
        case 17, 18:
            guard var command = makeCommand(in: cell) else { return }
            command.id = word("c")
            cells[cell].members[member].queue.append(command)
        case 19, 20: start(member, of: cell)
        case 21: move(from: cell)
        case 22: backup = (cells.map(\.state), ledger)
        default: restore()
        }
    }

    private mutating func word(_ prefix: String) -> String {
        counter += 1
        return "\(prefix)\(counter)"
    }

    /// A certificate covers no account of the other cell, and a key has one place.
    private func ports(of cell: Int) -> IdentityPorts {
        let foreign: Set<String> = Set(cells[1 - cell].identities.keys.map(IdentityEntry.account(of:)))
        var ports: IdentityPorts = IdentityEntry.ports
        ports.hasData = { $0.utf8.last.map { $0.isMultiple(of: 2) } == true }
        ports.errors = { edits, state in
            let refused: [StateEdit] = edits.filter { edit in
                guard edit.value != nil, IdentityEntry.isIdentity(edit.key) else { return false }
                let twin: String =
                    (FileSource.accounts.contains(edit.key) ? "identity" : "declared") + edit.key.drop { $0 != "/" }
                return foreign.contains(IdentityEntry.account(of: edit.key))
                    || IdentityEntry.isKey(edit.key) && state.entries[twin] != nil
            }
            return Dictionary(refused.map { ($0.key, "not allowed") }) { $1 }
        }
        return ports
    }

    /// Adds, changes or removes one thing, as an editor or a command does.
    private mutating func edited(_ entries: [String: String], byCommand: Bool = false) -> [String: String] {
        var entries: [String: String] = entries
        let all: [String] = entries.keys.filter(IdentityEntry.isIdentity).sorted()
        guard let key = generator.pick(all), let value = entries[key], generator.chance(0.85) else {
            let account: String = (byCommand || generator.chance(0.5) ? "identity/" : "declared/") + word("a")
            entries[account] = IdentityEntry.account(quota: 1)
            return adding(keyTo: account, in: entries)
        }
        if generator.chance(IdentityEntry.isKey(key) ? 0.4 : 0.15) {
            return entries.filter { !IdentityEntry.lineage(of: $0.key).contains(key) }
        }
        if IdentityEntry.isKey(key) {
            let isActive: Bool = generator.chance(0.5)
            if !byCommand, FileSource.accounts.contains(key), generator.chance(0.6) {
                let id: String = word("K")
                entries[key] = nil
                entries["\(CellState.parent(of: key) ?? "")/key/\(id)"] = "\(value.prefix { $0 != "." }).\(id)"
            } else if !byCommand, generator.chance(0.4) {
                entries[key] = IdentityEntry.key(at: key, secret: word("s"))
            } else if byCommand, FileSource.accounts.contains(key) {
                entries[IdentityEntry.mark(of: key)] = isActive ? nil : ""
            } else {
                entries[key] = IdentityEntry.key(at: key, secret: IdentityEntry.secret(key, value), isActive: isActive)
            }
        } else if generator.chance(0.5) || byCommand && FileSource.accounts.contains(key) {
            let former: (other: Int, quota: Int) = IdentityEntry.numbers(in: value)
            let number: Int = generator.below(4)
            entries[key] =
                generator.chance(0.5)
                ? IdentityEntry.account(quota: number, other: former.other)
                : IdentityEntry.account(quota: former.quota, other: number)
        } else if CellState.parent(of: key) == nil, generator.chance(0.4) {
            let user: String = "\(key)/user/\(word("u"))"
            entries[user] = IdentityEntry.account(quota: 1)
            return adding(keyTo: user, in: entries)
        } else {
            return adding(keyTo: key, in: entries)
        }
        return entries
    }

    private mutating func adding(keyTo owner: String, in entries: [String: String]) -> [String: String] {
        let key: String = "\(owner)/key/\(word("K"))"
        return entries.merging([key: IdentityEntry.key(at: key, secret: word("s"))]) { $1 }
    }
}

/// Files.
extension IdentityRun {
    private mutating func deliver(_ file: [String: String]?, to member: Int, of cell: Int) {
        cells[cell].members[member].file = file ?? [:]
        // The reload may come much later.
        guard generator.chance(0.85) else { return }
        let intent: FileInput.Intent = generator.pick([.apply, .apply, .apply, .confirm, .overwrite]) ?? .apply
        let intents: [FileSource: FileInput.Intent] = [
            .accounts: intent, .identities: intent == .overwrite ? .apply : intent,
        ]
        reload(member, of: cell, intents)
        let once: [String: String] = cells[cell].identities
        reload(member, of: cell, intents)
        if cells[cell].identities != once { violations.append("the same file again has changed something") }
    }

    private mutating func reload(_ member: Int, of cell: Int, _ intents: [FileSource: FileInput.Intent]) {
        let before: [String: String] = cells[cell].identities
        let inputs: [FileInput] = cells[cell].inputs(of: member, intents)
        let ports: IdentityPorts = ports(of: cell)
        let stale: [FileSource] = FileSource.allCases.filter { source in
            intents[source] == .apply
                && cells[cell].state.isEarlier(source.entries(in: cells[cell].members[member].file), as: source)
        }
        let refusals: [String: String] = cells[cell].state.take(inputs, by: "a file", at: .zero, ports)
        for source in stale where source.entries(in: before) != source.entries(in: cells[cell].identities) {
            violations.append("an earlier file has changed the accounts")
        }
        if refusals.values.contains(where: { $0.contains("earlier") }) { figures["earlier files", default: 0] += 1 }
        if refusals.values.contains(where: { $0.contains("was deleted") }) { figures["dead secrets", default: 0] += 1 }
        if refusals.values.contains(where: { $0.contains("another key") }) {
            figures["reused secrets", default: 0] += 1
        }
        if let breach = refusals.values.filter({ $0.contains("although nothing asks") }).min() {
            violations.append(breach)
        }
        for (source, intent) in intents.sorted(by: { $0.key.rawValue < $1.key.rawValue }) {
            checkReload(of: source, intent, member: member, cell: cell, before: source.entries(in: before), refusals)
        }
    }

    private mutating func checkReload(
        of source: FileSource,
        _ intent: FileInput.Intent,
        member index: Int,
        cell: Int,
        before: [String: String],
        _ refusals: [String: String]
    ) {
        var member: IdentityCell.Member = cells[cell].members[index]
        let after: [String: String] = source.entries(in: cells[cell].state.entries)
        let file: [String: String] = source.entries(in: member.file)
        let known: Set<String> = member.declared
        member.declared.formUnion(file.keys)
        defer { cells[cell].members[index] = member }
        guard intent > .note else {
            if after != before { violations.append("a start of one member has changed the accounts") }
            return
        }
        let isBlank: Bool = source == .accounts && file.isEmpty
        for key in before.keysDiffering(from: after) {
            let account: String = IdentityEntry.lineage(of: key).last ?? key
            if IdentityEntry.isKey(key), isBlank || file[account] == nil && refusals[account]?.contains("--yes") == true
            {
                violations.append("\(key) has changed, although nobody has agreed to remove its account")
            }
            if source == .identities, after[key] == nil, member.hasDroppedDeclaredUser(of: key) { continue }
            let isOwn: Bool = IdentityEntry.lineage(of: key).contains {
                member.declared.contains($0) && file[$0] == nil
            }
            // A user takes along the keys that commands have given it.
            let isOfLeavingUser: Bool = IdentityEntry.lineage(of: key).dropFirst().dropLast().contains {
                file[$0] == nil && member.declared.contains($0)
            }
            let isMade: Bool = ledger.made.contains(key) && !isOfLeavingUser
            if after[key] == nil, isMade || file[key] != nil || !isOwn && intent != .overwrite {
                violations.append("\(key) has vanished with a reload")
            }
            if after[key] != nil, file[key] == nil { violations.append("\(key) comes from no file") }
        }
        for (key, secret) in member.live.sorted(by: <)
        where source.contains(key) && file[key].map({ IdentityEntry.secret(key, $0) }) != secret {
            let isSuspended: Bool = cells[cell].suspenders(of: key).contains(member.name)
            if after[key].map({ IdentityEntry.secret(key, $0) }) == secret, !isSuspended {
                violations.append("the removal of \(key) is lost")
            }
            figures[isSuspended ? "suspended keys" : "removed keys", default: 0] += 1
        }
        for (key, value) in file.sorted(by: <)
        where !known.contains(key) && after[key] == nil && refusals[key] == nil {
            let isNew: Bool = IdentityEntry.isKey(key) && !ledger.seen.contains(IdentityEntry.bare(key, value))
            if isNew { violations.append("the new \(key) is neither applied nor refused") }
        }
        member.live = member.live.filter { !source.contains($0.key) }
        for (key, value) in file where IdentityEntry.isKey(key) && after[key] == value && refusals[key] == nil {
            member.live[key] = IdentityEntry.secret(key, value)
            if cells[cell].suspenders(of: key).contains(member.name) {
                violations.append("\(key) is suspended, although the file has it again")
            }
        }
    }

    /// A start takes the identity file and the waiting commands. The response may be lost, so that they are sent again.
    private mutating func start(_ member: Int, of cell: Int) {
        reload(member, of: cell, [.identities: .apply, .accounts: .note])
        for command in cells[cell].members[member].queue { run(command, in: cell) }
        let state: CellState = cells[cell].state
        if generator.chance(0.7) { cells[cell].members[member].queue.removeAll(where: state.hasRun) }
    }

    /// The cell sees the files of its members for the first time.
    private mutating func startAll(_ cell: Int) {
        let before: [String: String] = cells[cell].identities
        let ports: IdentityPorts = ports(of: cell)
        for index in cells[cell].members.indices {
            let inputs: [FileInput] = cells[cell].inputs(of: index, [.identities: .apply, .accounts: .note])
            _ = cells[cell].state.take(inputs, by: "a file", at: .zero, ports)
            cells[cell].members[index].declared.formUnion(cells[cell].members[index].file.keys)
            cells[cell].members[index].live = [:]
        }
        if cells[cell].identities != before { violations.append("the first files have changed the accounts") }
    }
}

/// Commands, moves and restores.
extension IdentityRun {
    private mutating func makeCommand(in cell: Int) -> IdentityCommand? {
        let marks: [String: String] = cells[cell].state.entries.filter { $0.key.hasPrefix(CellState.inactivePrefix) }
        let before: [String: String] = cells[cell].identities.merging(marks) { $1 }
        var after: [String: String] = edited(before, byCommand: true)
        for (key, value) in before where IdentityEntry.isKey(key) && after[key] == nil {
            for digest in [IdentityEntry.secret(key, value), IdentityEntry.bare(key, value)] {
                let tombstone: StateEdit = CellState.tombstone(digest, of: IdentityEntry.account(of: key))
                after[tombstone.key] = tombstone.value
            }
        }
        var command: IdentityCommand = IdentityCommand(from: before, to: after, by: "a command")
        command.followSecrets(in: cells[cell].state, IdentityEntry.ports)
        return before == after ? nil : command
    }

    private mutating func run(_ command: IdentityCommand, in cell: Int, ports own: IdentityPorts? = nil) {
        let former: IdentityCell = cells[cell]
        let ports: IdentityPorts = own ?? ports(of: cell)
        let isRefused: Bool = !cells[cell].state.run(command, at: .zero, ports).isEmpty
        let after: [String: String] = cells[cell].identities
        guard !isRefused, !former.state.hasRun(command) else {
            if after != former.identities { violations.append("a command has run twice, or in part") }
            return
        }
        figures[command.id == nil ? "commands" : "late commands", default: 0] += 1
        let removed: Set<String> = Set(command.changes.filter { $0.after == nil }.map(\.key))
        for change in command.changes {
            let key: String = change.key
            if key.hasPrefix(CellState.revokedPrefix) { ledger.doomed.insert(String(key.split(separator: "/")[2])) }
            if IdentityEntry.isIdentity(key), change.before == nil, own == nil { ledger.made.insert(key) }
            if change.after == nil, after[key] != nil { violations.append("the command has not removed \(key)") }
        }
        for (key, value) in former.identities.sorted(by: <) {
            let secret: String? = IdentityEntry.isKey(key) ? IdentityEntry.bare(key, value) : nil
            if after[key] == nil, removed.isDisjoint(with: IdentityEntry.lineage(of: key)),
                secret.map(ledger.doomed.contains) != true
            {
                violations.append("\(key) has vanished with a command")
            }
            let activates: Bool = command.changes.contains { $0.key == key || $0.key == IdentityEntry.mark(of: key) }
            if let secret, activates { ledger.inactive.remove(secret) }
        }
    }

    /// The account takes its tombstones along. The files of its former cell still declare it.
    private mutating func move(from cell: Int) {
        guard let account = generator.pick(cells[cell].identities.keys.sorted()).map(IdentityEntry.account(of:)) else {
            return
        }
        let entries: [String: String] = cells[cell].identities.filter { IdentityEntry.account(of: $0.key) == account }
        guard !entries.keys.contains(where: cells[cell].state.isSuspended) else { return }
        let secrets: [String: Bool] = cells[cell].secrets
        var arriving: [String: String] = [:]
        // In the other cell, a command has made all of it.
        for (key, value) in entries.sorted(by: <) {
            let place: String = "identity" + key.drop { $0 != "/" }
            let secret: String? = IdentityEntry.isKey(key) ? IdentityEntry.secret(key, value) : nil
            let isActive: Bool = secrets[IdentityEntry.bare(key, value)] == true
            arriving[place] = secret.map { IdentityEntry.key(at: place, secret: $0, isActive: isActive) } ?? value
        }
        for secret in cells[cell].state.deletedSecrets[account] ?? [] {
            arriving[CellState.tombstone(secret, of: account).key] = CellState.tombstone(secret, of: account).value
        }
        let ports: IdentityPorts = IdentityEntry.ports
        run(IdentityCommand(from: [:], to: arriving, by: "a move"), in: 1 - cell, ports: ports)
        run(IdentityCommand(from: entries, to: [:], departed: [account], by: "a move"), in: cell, ports: ports)
        let now: [String: Bool] = cells[0].secrets.merging(cells[1].secrets) { $1 }
        for (secret, works) in secrets.sorted(by: { $0.key < $1.key })
        where now[secret] != works && !ledger.doomed.contains(secret) {
            violations.append("the move has changed the secret \(secret)")
        }
        ledger.inactive.formUnion(secrets.filter { !$0.value }.keys)
        figures["moves", default: 0] += 1
    }

    /// The identities are the latest that are still known: those of now, or those of the backup. The files may be of any time.
    private mutating func restore() {
        if let backup, generator.chance(0.5) {
            for cell in cells.indices { cells[cell].state = backup.states[cell] }
            ledger = backup.ledger
        }
        for cell in cells.indices {
            cells[cell].state.noteOrigin(word("o"))
            for index in cells[cell].members.indices {
                cells[cell].members[index].file = generator.pick(cells[cell].versions) ?? [:]
                cells[cell].members[index].queue = []
            }
            startAll(cell)
        }
        figures["restores", default: 0] += 1
    }
}
