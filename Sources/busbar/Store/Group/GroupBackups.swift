import AdminAPI
import ArgumentParser
import Backups
import EventModel
import NodeSettings
import NodeSupport

/// Lets the kits and the offsite backup of a group's first cell cover a further one.
enum GroupBackups {
    /// For a cell that has just been added, and serves. It can be repeated.
    static func adopt(cell: CellGroup.Cell, from first: CellGroup.Cell) async throws {
        let source: AdminClient = try AdminOptions.parse(["--config", first.file]).client(nil)
        let client: AdminClient = try AdminOptions.parse(["--config", cell.file]).client(nil)
        if try await kits(at: source).isEmpty { try writeKit(for: first, at: source) }
        try await shareKits(of: first.file, at: source, with: cell.name, at: client)
        if let offsite: BackupHandover.Offsite = try handover(of: first.file, at: source).offsite {
            try await enable(offsite, for: cell, of: first.name, at: client)
        }
        for line in try KitCommand.awaitPending(at: client, within: .seconds(30)) {
            StandardStreams.say("Note: \(cell.name) is still \(line)")
        }
    }

    /// Registers the first cell's kits in a cell that has no other kit. Otherwise a replacement may be unfinished, which only warns.
    static func shareKits(of file: String, at source: AdminClient, with cell: String, at client: AdminClient)
        async throws
    {
        let wanted: [String] = try await kits(at: source)
        let present: [String] = try await kits(at: client)
        let missing: [String] = wanted.filter { !present.contains($0) }
        guard !missing.isEmpty else { return }
        guard present.allSatisfy(wanted.contains) else {
            return StandardStreams.say(
                "warning: the kit \(missing.joined(separator: ", ")) does not open the backups of \(cell). "
                    + "Finish or repeat `busbar kit replace` for the whole group"
            )
        }
        for kit in try handover(of: file, at: source).kits where missing.contains(kit.id) {
            try KitCommand.send(kit, of: cell, to: client, replacing: false)
            print("The kit \(kit.id) now also opens the backups of \(cell).")
        }
        // The next backup must have the escrow.
        _ = try KitCommand.awaitPending(at: client, within: .seconds(10))
    }

    /// The IDs of a cell's kits. A leader knows them a moment after its election.
    private static func kits(at client: AdminClient) async throws -> [String] {
        let deadline: ContinuousClock.Instant = .now + .seconds(30)
        while client.isListening, .now < deadline {
            if let view: KitsView = try client.ifAvailable(\.kits) { return view.kits.map(\.id) }
            try await Task.sleep(for: .milliseconds(200))
        }
        return try client.call(\.kits).kits.map(\.id)
    }

    private static func handover(of file: String, at source: AdminClient) throws -> BackupHandover {
        try BackupHandover(opening: source.call(\.backupHandover).sealed, with: file)
    }

    /// A kit of version 0.3.0 has no key that another cell could use.
    private static func writeKit(for first: CellGroup.Cell, at source: AdminClient) throws {
        let file: String = RecoveryKit.unused("\(first.name)-group.kit")
        let kit: RecoveryKit = try KitCommand.collect(first.file, authorityFrom: nil)
        guard let secret: KitSecret = kit.secret else { preconditionFailure("a new kit has a secret") }
        try kit.write(to: file)
        print("Wrote the recovery kit \(file), because \(first.name) knew none that can cover further cells.")
        print(KitCommand.advice(for: file) + " Keep the earlier kit too: it has the key of the root CA.")
        try kit.record()
        try KitCommand.send(secret.recipient, of: first.name, to: source, replacing: false)
    }

    private static func enable(
        _ offsite: BackupHandover.Offsite,
        for cell: CellGroup.Cell,
        of first: String,
        at client: AdminClient
    ) async throws {
        let places: GroupPlaces = try GroupPlaces(offsite.url, first: first)
        let url: String = places.place(of: cell.name)
        guard offsite.region == nil || offsite.accessKeyId != nil else {
            return StandardStreams.say(
                "warning: \(cell.name) has no offsite backup, because the credentials of \(first) are temporary. Copy the "
                    + "section `offsite` to \(cell.file) on each machine, with the URL \(url), and reload"
            )
        }
        // An operator may have given the cell another bucket since an earlier run.
        guard try client.call(\.settings, "offsite.url").settings.first?.value.string == nil else { return }
        try places.prepare(for: cell.name)
        var input: EnableOffsiteInput = try .with { $0.url = url }
        input.endpoint = offsite.endpoint
        input.region = offsite.region
        input.accessKeyId = offsite.accessKeyId
        input.secretAccessKey = offsite.secretAccessKey
        input.roots = offsite.roots
        input.retentionDays = offsite.retentionDays
        input.intervalSeconds = offsite.intervalSeconds
        input.standby = offsite.standby.isEmpty ? nil : offsite.standby
        let view: SettingsChangeView = try client.call(\.enableOffsite, input)
        for warning in view.warnings { StandardStreams.say("warning: \(warning)") }
        try OffsiteStatus.show(try await BackupCommand.Enable.awaitBackup(to: url, client), asJSON: false)
    }
}

extension LocalGroup {
    /// Completes the kits of a further cell before its backup is made. That is worth having also if this fails.
    func shareKits(with cell: GroupCell) async {
        guard cell.name != names[0] else { return }
        do {
            try await GroupBackups.shareKits(of: first.file, at: first.client(), with: cell.name, at: cell.client())
        } catch {
            StandardStreams.say("warning: the kits of \(names[0]) and \(cell.name) cannot be compared: \(error)")
        }
    }
}
