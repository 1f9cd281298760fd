import AdminAPI
import ArgumentParser
import Backups
import EmbeddedStore
import NodeSettings
import NodeSupport
import StorePorts

extension BackupCommand.Make {
    var groupOutput: GroupOutput { json ? .json : .text }

    func run(in group: LocalGroup) async throws {
        guard let directory else { return try await run(on: group.cells, of: group) }
        let places: GroupPlaces = try GroupPlaces(directory, first: group.names[0])
        guard !BucketURL.isURL(places.root) else { throw ValidationError("For a URL, use `busbar backup enable`.") }
        let before: [String: [String]] = Self.hosts(in: group)
        try await group.each { cell in
            await group.shareKits(with: cell)
            var own: Self = on(cell)
            own.directory = places.place(of: cell.name)
            try await own.run()
        }
        // One backup may be from before it came, and the other from after it left.
        let moved: [String] = Self.hosts(in: group).filter { before[$0.key] ?? $0.value != $0.value }.keys.sorted()
        guard moved.isEmpty else {
            throw BackupCommand.Failure(
                description: "The backups are kept, but may lack the accounts \(moved.joined(separator: ", ")), "
                    + "which have moved meanwhile. Make another backup."
            )
        }
    }

    /// The cells that have each account. The backup of one that does not respond fails too.
    private static func hosts(in group: LocalGroup) -> [String: [String]] {
        group.ask { try $0.client().call(\.accounts).accounts }.found.reduce(into: [:]) { hosts, answer in
            for account in answer.value { hosts[account, default: []].append(answer.cell.name) }
        }
    }

    /// A nightly job from before the group had several cells would go on with one of them.
    func warnOfOtherCells() throws {
        guard node.config == nil, node.admin == nil, let group: LocalGroup = try NodeFile().group(),
            group.names.count > 1
        else { return }
        StandardStreams.say(
            "warning: BUSBAR_ADMIN selects one cell. Without it, the backup has \(group.names.joined(separator: ", "))"
        )
    }
}

extension BackupCommand.Enable {
    /// All cells begin before the command waits for one, because a first checkpoint may take hours.
    func run(in group: LocalGroup) async throws {
        let places: GroupPlaces = try GroupPlaces("\(try BucketURL(url))", first: group.names[0])
        if !force { try group.ask { try $0.client().call(\.settings, "offsite.url") }.requireAll() }
        func command(for cell: GroupCell) -> Self {
            var own: Self = on(cell)
            own.url = places.place(of: cell.name)
            return own
        }
        try await group.each { cell in
            await group.shareKits(with: cell)
            try places.prepare(for: cell.name)
            try command(for: cell).configure()
        }
        print()
        try await group.each(output: .lines) { try await command(for: $0).awaitCurrent() }
        StandardStreams.say(Self.advice)
    }
}

extension BackupCommand.Verify {
    /// The backups of all cells, if this is that of a group's first one. A root key opens only one cell's.
    func groupPlaces() throws -> [String] {
        guard config == nil else { return [backup] }
        guard let file: String = offsite.kit else {
            let cell: String = try BackupCommand.attempt { () throws(StoreError) in
                try Backup(at: backup).manifest.origin.cell
            }
            let places: GroupPlaces = try GroupPlaces(backup, first: cell)
            let found: [String] = try places.cells(beyond: [], in: nil)
            try requireLocalCells(among: found, at: places)
            return found.map(places.place)
        }
        let kit: RecoveryKit = try RecoveryKit(file: file)
        let places: GroupPlaces = try GroupPlaces(backup, first: kit.cell)
        guard places.namedCell == nil, try kit.setting(["enrollment", "nodes", "key"]) != nil else { return [backup] }
        do {
            let first: RecoverySource = try RecoverySource(backup, kit: kit, options: offsite.bucket, isReadOnly: true)
            return try GroupSources.cells(around: first).map(places.place)
        } catch let error as StoreError {
            throw RestoreFailure(error.message)
        }
    }

    /// Only the kit opens the backup's own list of cells. Without it, this machine's group stands in.
    private func requireLocalCells(among found: [String], at places: GroupPlaces) throws {
        guard let group: LocalGroup = try NodeFile().group(), group.names[0] == places.first else {
            if found.count > 1 { StandardStreams.say("Note: only --kit shows whether the group has further cells.") }
            return
        }
        let missing: [String] = group.names.filter { !found.contains($0) }.map(places.place)
        guard missing.isEmpty else {
            throw BackupCommand.Failure(
                description:
                    "The backup of this machine's group lacks \(missing.joined(separator: ", ")). If it is older "
                    + "than such a cell, verify it with --kit. --config verifies one cell."
            )
        }
    }

    /// A corrupt backup does not keep the others from being verified.
    func verify(all places: [String]) throws {
        var failed: [String] = []
        for place in places {
            var own: Self = self
            own.backup = place
            do { try own.verify() } catch {
                _ = StandardStreams.flush()
                StandardStreams.say("Error: \(place): \(RecoverCommand.explained(error))")
                failed.append(place)
            }
        }
        guard failed.isEmpty else {
            throw BackupCommand.Failure(
                description: "The verification of \(failed.joined(separator: ", ")) has failed."
            )
        }
    }
}
