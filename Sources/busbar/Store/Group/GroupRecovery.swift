import AdminAPI
import ArgumentParser
import Backups
import Foundation
import NodeSettings
import NodeSupport
import Offsite
import SansIO
import StorePorts

/// What the recovery of one cell must know of its group.
struct GroupPart {
    /// All cells of the group.
    var names: [String] = []
    /// The cells that come to this machine too, and so need not find this one.
    var companions: [String] = []
    /// The peer listener of the first cell, if that is on this machine.
    var seed: NodeEndpoint?
}

/// `busbar recover` for cells of a group: one `RecoveryRun` after the other, each of which continues by itself after an interruption.
struct GroupRecovery {
    private let command: RecoverCommand
    private let group: GroupSources
    /// The kit of the first cell.
    private let kit: RecoveryKit

    private static let startLimit: Duration = .seconds(120)
    private static let followUpLimit: Duration = .seconds(20)

    private var chosen: [String] { group.sources.map(\.kit.cell) }

    init(_ command: RecoverCommand, of group: GroupSources, kit: RecoveryKit) {
        self.command = command
        self.group = group
        self.kit = kit
    }

    /// Each cell is rehearsed alone, so a further one gets a stand-in for its enrollment.
    func rehearse() throws {
        let local: CellGroup? = try CellGroup.local()
        var failed: [String] = []
        for source in group.sources {
            Self.announce(source)
            do {
                let rehearsal: Rehearsal =
                    try Rehearsal(source, address: command.address, until: command.until, scratch: command.scratch)
                rehearsal.join(GroupPart(names: group.names, companions: chosen))
                try rehearsal.run(reportingTo: local?[source.kit.cell]?.file)
            } catch {
                Self.report(error, of: source)
                failed.append(source.kit.cell)
            }
        }
        guard failed.isEmpty else {
            throw RecoveryFailure("the rehearsal of \(failed.joined(separator: ", ")) has failed")
        }
    }

    func run() async throws {
        try confirm()
        var failed: [String] = []
        for source in group.sources {
            let isFirst: Bool = source.kit.cell == kit.cell
            if !isFirst, try !makeRun(for: source).isFinished { try awaitFirst() }
            Self.announce(source)
            do { try await makeRun(for: source).run() } catch {
                // The others enroll with the first.
                if isFirst || chosen.count == 1 { throw error }
                Self.report(error, of: source)
                failed.append(source.kit.cell)
            }
        }
        guard failed.isEmpty else {
            throw RecoveryFailure(
                "the recovery of \(failed.joined(separator: ", ")) is incomplete. Run the command again to continue it"
            )
        }
        try await settleAccounts()
    }

    /// Nothing is changed unless this machine can take all cells.
    private func confirm() throws {
        let lines: [String] = try group.sources.flatMap { try makeRun(for: $0).consequences() }
        guard !lines.isEmpty else { return }
        let accounts: String = "An account that two cells then have is removed from the one with the earlier state."
        try Confirmation.ask(
            consequences: lines + [accounts],
            question: "Recover \(chosen.joined(separator: ", ")) here?",
            yes: command.yes
        )
    }

    private func makeRun(for source: RecoverySource) throws -> RecoveryRun {
        var own: RecoverCommand = command
        let layout: JoinLayout = layout(of: source.kit)
        own.config = layout.configuration
        own.data = layout.data
        var part: GroupPart = GroupPart(names: group.names, companions: chosen)
        var name: String?
        if source.kit.cell != kit.cell, let first: RecoveryKit = try installedFirst() {
            own.issuer = try own.issuer ?? Self.endpoint("enrollment", of: first).map { "\($0)" }
            part.seed = try Self.endpoint("peers", of: first)
            name = try machineName(of: first, for: layout)
        }
        // The option is for the cells that an interrupted run has not reached.
        if own.setAside, chosen.count > 1, try servesRecovered(layout, from: source) { own.setAside = false }
        let run: RecoveryRun = try own.makeRun(of: source, named: name)
        run.join(part)
        return run
    }

    /// `--config` and `--data` are those of the first cell, unless only one is chosen.
    private func layout(of cell: RecoveryKit) -> JoinLayout {
        func placed(_ given: String?, as name: String) -> String? {
            guard let given, cell.cell != kit.cell, chosen != [cell.cell] else { return given }
            return URL(fileURLWithPath: given).deletingLastPathComponent().appendingPathComponent(name).path
        }
        return JoinLayout(
            configuration: placed(command.config, as: "\(cell.cell).yaml") ?? cell.configuration.path,
            data: placed(command.data, as: cell.cell) ?? cell.data,
            certificate: nil,
            key: nil,
            roots: nil
        )
    }

    private var firstFile: String {
        let own: JoinLayout = layout(of: group.sources[0].kit)
        return chosen.contains(kit.cell) ? own.configuration : "\(own.folder)/\(kit.layout.instance).yaml"
    }

    /// The files of the first cell on this machine; nil if it has none, or a superseded one.
    private func installedFirst() throws -> RecoveryKit? {
        guard RecoveryKit.exists(firstFile) else { return nil }
        let files: RecoveryKit = try RecoveryKit.installed(at: firstFile)
        return try files.cell == kit.cell && Superseded(in: files.data) == nil ? files : nil
    }

    private static func endpoint(_ section: String, of files: RecoveryKit) throws -> NodeEndpoint? {
        guard let host: String = try files.setting(["peers", "advertiseHost"]),
            let port: UInt16 = try files.setting([section, "port"]).flatMap({ UInt16($0) })
        else { return nil }
        return NodeEndpoint(host: host, port: port)
    }

    /// A machine has one name in all cells, but the issuer takes a name only once in each.
    private func machineName(of first: RecoveryKit, for layout: JoinLayout) throws -> String? {
        guard chosen.contains(kit.cell), let recovery: Recovery = try RecoveryProgress(in: first.data)?.recovery else {
            return nil
        }
        guard let former: RecoveryProgress = try RecoveryProgress(in: layout.data),
            former.recovery.time >= recovery.time
        else { return recovery.node }
        let isUnused: Bool =
            former.recovery.freshName == recovery.node && !former.recovery.isRenamed && former.keys == nil
        return isUnused ? recovery.node : nil
    }

    private func servesRecovered(_ layout: JoinLayout, from source: RecoverySource) throws -> Bool {
        guard let stored: RecoveryProgress = try RecoveryProgress(in: layout.data), stored.recovery.next == nil,
            stored.request == command.request(for: source)
        else { return false }
        return try Self.client(layout.configuration).isListening
    }

    private static func client(_ file: String) throws -> AdminClient {
        try AdminOptions.parse(["--config", file]).client(nil)
    }

    /// Without the issuing cell, a further one would keep the name and the certificates of a lost machine.
    private func awaitFirst() throws {
        guard chosen.contains(kit.cell) else { return }
        let client: AdminClient = try Self.client(firstFile)
        guard client.isListening else {
            throw RecoveryFailure(
                "\(kit.cell) is recovered, and the other cells enroll there. Start its node, and run this command again"
            )
        }
        let deadline: ContinuousClock.Instant = .now + Self.startLimit
        while try client.ifAvailable(\.kits) == nil || client.ifAvailable(\.registry) == nil {
            guard .now < deadline else {
                throw RecoveryFailure("\(kit.cell) does not serve; `busbar doctor --config \(firstFile)` shows why")
            }
            Thread.sleep(forTimeInterval: 0.2)
        }
        _ = try KitCommand.awaitPending(at: client, within: Self.followUpLimit)
    }

    private func settleAccounts() async throws {
        let layouts: [JoinLayout] = group.sources.map { layout(of: $0.kit) }
        var cells: [GroupAccounts.Cell] = []
        for cell in try CellGroup.around(layouts[0].configuration)?.cells ?? [] {
            let own: JoinLayout? = layouts.first { $0.configuration == cell.file }
            let client: AdminClient = try Self.client(cell.file)
            guard client.isListening else {
                guard own != nil else { continue }
                return print(
                    "When the nodes serve, run this command again. It then checks that each account has one cell."
                )
            }
            let time: Int64? = try own.flatMap { try RecoveryProgress(in: $0.data)?.backupTime }
            cells.append(GroupAccounts.Cell(name: cell.name, file: cell.file, client: client, time: time ?? .max))
        }
        try await GroupAccounts(cells: cells, first: kit.cell).settle()
        let unasked: [String] = group.names.filter { name in !cells.contains { $0.name == name } }
        if !unasked.isEmpty {
            StandardStreams.say(
                "note: \(unasked.joined(separator: ", ")) did not run here, so no accounts were compared there"
            )
        }
        print()
        print("This machine serves \(chosen.joined(separator: ", ")), and revokes the lost nodes by itself.")
        print("Send clients here, and add machines with `busbar cell invite`.")
    }

    private static func announce(_ source: RecoverySource) {
        print("Cell \(source.kit.cell):")
        _ = StandardStreams.flush()
    }

    private static func report(_ error: any Error, of source: RecoverySource) {
        _ = StandardStreams.flush()
        let text: String = TerminalText.shown(error, message: "\(RecoverCommand.explained(error))")
        for line in TerminalText.lines("Error: cell \(source.kit.cell): \(text)") { StandardStreams.say(line) }
    }
}
