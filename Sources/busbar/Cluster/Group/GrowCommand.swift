import AdminAPI
import ArgumentParser
import Enrollment
import EventModel
import Foundation
import NodeSettings
import NodeSupport
import SansIO

struct GrowCommand: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "grow",
        abstract: "Add cells on the machines of an installation, and print a token for each other machine.",
        discussion: CommandScope.machine.help(
            """
            Run it as root on a machine of the cell that `busbar init` has made. The new cells get its settings, its kits and its \
            backup. All cells become gateways behind the same API port, and restart to divide the machine. If the command is \
            interrupted, run it again.
            """
        )
    )

    @Option(help: "How many cells the installation should have, up to 16.")
    var cells: Int

    @Option(help: "The configuration of the first cell; by default BUSBAR_CONFIG, or the one in /etc/busbar.")
    var config: String?

    @Option(
        help: "A directory in which each new cell gets its data directory; by default the one with the first cell's."
    )
    var data: String?

    @Flag(help: "Restart and start the systemd units, and wait until the new cells serve.")
    var start: Bool = false

    @Option(help: "Seconds until the tokens expire, at most 86400.")
    var ttl: Int = 900

    func validate() throws {
        guard (1...GroupSettings.mostCells).contains(cells) else {
            throw ValidationError("--cells takes 1 to \(GroupSettings.mostCells)")
        }
        guard InvitationOrder.lifetimes.contains(ttl) else { throw ValidationError("--ttl takes 1 to 86400 seconds") }
    }

    func run() async throws {
        let file: String = try firstFile()
        let first: NodeConfiguration = try ConfigurationFile.check(file).configuration
        let machine: GroupMachine = try GroupMachine(name: first.cell, file: file, data: data)
        if start { try machine.first.requireUnitFile() }
        let lock: FileHandle = try machine.first.lockFolder(against: "another command is installing a node here")
        defer { withExtendedLifetime(lock) {} }
        let founder: GroupFounder = try GroupFounder(first, on: machine)
        guard cells > 1 || first.group != nil else { return print("The installation has one cell already.") }
        let names: [String] = try await founder.grow(to: cells)
        let units: GroupUnits = try GroupUnits(names, on: machine, patience: InitCommand.startLimit)
        if start {
            try await units.restartOutdated()
            try units.startStopped()
        } else if case let commands = try units.commands(), !commands.isEmpty {
            print("Run this, and then this command again:")
            for line in commands { print("  \(line)") }
            guard try names.allSatisfy(units.isRunning) else { return }
        }
        for name in names where machine.isFounding(name) {
            try await units.awaitFounded(name)
            try await founder.complete(name, client: units.client(name))
            print("Cell \(name) serves, with the settings of \(machine.name).")
        }
        try inviteOthers(to: names, units)
    }

    private func firstFile() throws -> String {
        guard let config else { return try CellGroup.local()?.first?.file ?? TenantFiles.path(nil) }
        return try CellGroup.around(config)?.first?.file ?? config
    }

    private func inviteOthers(to names: [String], _ units: GroupUnits) throws {
        let issuer: AdminClient = try units.client(names[0])
        let registry: [RegistryEntry] = try issuer.read(\.registry).entries
        let inviter: GroupInviter = try GroupInviter(names, registry: registry, seconds: ttl, client: units.client)
        var isComplete: Bool = true
        for member in try issuer.read(\.members).members {
            guard let token = try inviter.inviteIfLacking(member.name) else { continue }
            isComplete = false
            print()
            print("\(GroupInviter.summary(of: token)) On \(member.host):")
            print("  sudo busbar join \(try token.text()) --start")
        }
        guard !isComplete else { return print("All machines are members of \(names.joined(separator: ", ")).") }
        print()
        print(
            "Join one machine at a time. For one that is down, `busbar cell invite NODE` prints a token later. "
                + "Then `busbar cluster balance --apply` moves accounts to the new cells."
        )
    }
}
