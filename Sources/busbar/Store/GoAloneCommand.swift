import ArgumentParser
import Backups
import CellMember
import Consensus
import EmbeddedStore
import Foundation
import NodeSettings
import Offsite
import Replication
import SansIO
import ServiceKit
import StorePorts
import Trust

struct GoAloneCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "go-alone",
        abstract: "Continue from the last member of a cell, because the others are lost.",
        discussion: CommandScope.node.help(
            """
            The store gets every change in the log of this member, and its files get the identities and keys of the cell. \
            What only the other members had is lost, except for revocations that the cell's bucket has. They must never start again with their data.

            With --revoke-others, run it as root. After an interruption, run it again. Without that flag, it turns a stopped \
            member into a single node: run it as the user of the node, after you have removed cell.members from the configuration.
            """
        )
    )

    @Flag(
        help:
            "Become the only member of each cell of this machine, and revoke the others. Refuses a cell whose quorum is reachable."
    )
    var revokeOthers: Bool = false

    @Flag(help: "With --revoke-others: stop and start the systemd units, and wait until the cells serve.")
    var start: Bool = false

    @Flag(help: "Do not ask, also not if the member has access that was taken away later.")
    var yes: Bool = false

    @Option(help: "The node's configuration file. With --revoke-others, the default is all cells of this machine.")
    var config: String?

    func validate() throws {
        guard !revokeOthers else { return }
        guard !start else { throw ValidationError("--start needs --revoke-others.") }
        guard config != nil else {
            throw ValidationError("Give --revoke-others to continue as a cell, or --config to become a single node.")
        }
    }

    func run() async throws {
        if !revokeOthers, let config { return try becomeSingleNode(config) }
        let group: CellGroup? = config == nil ? try CellGroup.local() : nil
        let files: [String] = try group?.cells.map(\.file) ?? [TenantFiles.path(config)]
        for name in group?.missing ?? [] {
            StandardStreams.say(
                "warning: this machine has no member of cell \(name); recover that cell from its backup"
            )
        }
        try GoAloneRun(files: files.map { URL(fileURLWithPath: $0).standardizedFileURL.path }, start: start, yes: yes)
            .run()
    }

    private func becomeSingleNode(_ config: String) throws {
        let environment = TenantFiles.environment(ProcessInfo.processInfo.environment, beside: config)
        let loaded = try LoadedConfiguration(config, environment: environment)
        let node = loaded.configuration
        guard node.cellMembers == nil else {
            throw Self.failure(
                "\(config) names cell.members. If the others are lost, add --revoke-others. For a single node, write `cell: \(node.cell)` there"
            )
        }
        var files = try StateFiles(loaded)
        // The store takes the bucket's access only once the operator has agreed.
        let stored: CellState = try Self.state(after: Self.requireLog(in: node.dataDirectory), in: node.store)
        try Confirmation.review(Self.plan(for: node, leaving: stored), question: "Continue alone?", yes: yes)
        let later = LaterAccess(in: node.dataDirectory, config: config, node: node, consent: GainConsent(yes: yes))
        let lines = try Self.leaveCell(node.store, taking: later) { state in
            try CellDirectory.noteStandby(in: node.dataDirectory)
            try Self.renewStore(of: node)
            return try files.leave(state)
        }
        for line in lines { print(line) }
    }

    /// The plan for a member that becomes a single node. It uses its own file then, which may lack the bucket of the cell.
    private static func plan(for node: NodeConfiguration, leaving state: CellState) -> ChangePlan {
        var plan: ChangePlan = ChangePlan()
        plan.steps = [
            "Cell \(node.cell) continues as the single node \(node.node). What only other members have stored is lost"
        ]
        if let url = SharedOffsite.url(in: state), !state.ledger.holds(SettingKey.offsiteURL),
            node.offsite?.bucket.url.description != url
        {
            plan.missing.append(
                "the configuration lacks the section `offsite` for \(url), so that backup ends here. A restore from it would "
                    + "bring back the keys that are deleted from now on"
            )
        }
        return plan
    }

    /// The lost members may have sent events that this one does not know.
    static func renewStore(of node: NodeConfiguration) throws {
        let store: StandbyStore = try StandbyStore.open(configuration: node.store)
        defer { store.close() }
        // This is still the original, whose standby may have been promoted.
        let pending: [UInt8]? = try store.value(at: PlannedSwitch.row)
        let kept: ConfigurationChange = ConfigurationChange(key: PlannedSwitch.row, value: pending)
        try StoreRenewal.renew(store, origin: .random(in: 1 ... .max), with: [kept, StoredIdentities.mirrorRemoval])
    }

    private static func failure(_ text: String) -> BackupCommand.Failure { BackupCommand.Failure(description: text) }

    /// Repeats the log of a member in its store, and moves the log away. After a failure, it can run again. Returns what there is to say.
    ///
    /// The end of the log may not be committed. Those changes count too, because the active member may have acknowledged them.
    static func leaveCell(
        _ configuration: EmbeddedStoreConfiguration,
        taking later: LaterAccess? = nil,
        willChange: () throws -> Void = {},
        updateFiles: (CellState) throws -> [String]
    )
        throws -> [String]
    {
        let data = configuration.directory
        let history = try requireLog(in: data)
        defer { withExtendedLifetime(history) {} }
        try willChange()
        // The files may lag behind the log, and deleted keys must not work again.
        let warnings = try updateFiles(state(after: history, in: configuration, taking: later))
        let place = try CellDirectory.move(in: data, to: "cell.former")
        return ["The store has the changes up to entry \(history.lastIndex)."] + warnings
            + ["Start the node. Remove \(place) when all is well."]
    }

    /// Repeats the log in the store. The lost members may have uploaded later revocations, which `later` adds.
    private static func state(
        after history: CellHistory,
        in configuration: EmbeddedStoreConfiguration,
        taking later: LaterAccess? = nil
    ) throws -> CellState {
        do {
            let store: StandbyStore = try StandbyStore.open(configuration: configuration)
            defer { store.close() }
            try history.repeatAfterBase(in: store)
            // A log tells its time only to the second, and a state of that second may be earlier than its end.
            if let later, let end = try history.endTime() {
                for line in try later.carry(into: store, of: end + .milliseconds(999))?.lines ?? [] { print(line) }
            }
            try store.persist()
            return try CellState(rows: store.stateRows())
        } catch let error as StoreError {
            throw failure(error.message)
        } catch  where error is Confirmation.Declined || error is ValidationError {
            throw failure("the node must not serve without consent to this access: run the command again, with --yes")
        }
    }

    private static func requireLog(in data: String) throws -> CellHistory {
        guard CellDirectory.exists(in: data) else {
            throw failure("\(data) belongs to no member of a cell, so there is nothing to do")
        }
        return try usableLog(in: data)
    }

    /// Opens the log of a stopped member, and throws unless it continues the store.
    static func usableLog(in data: String) throws -> CellHistory {
        let history: CellHistory = try BackupCommand.attempt { () throws(StoreError) in try CellHistory(at: data) }
        if let obstacle = obstacle(to: history, in: data) { throw failure(obstacle) }
        return history
    }

    /// Why the log does not continue the store; nil if it does.
    private static func obstacle(to history: CellHistory, in data: String) -> String? {
        guard history.base.index > 0 else {
            guard let place = CellDirectory.damagedLog(in: data) else {
                return "this node never got the data of its cell"
            }
            return "the node could not use its log, and has moved it to \(place)"
        }
        if CellDirectory.checkpointIndex(in: data) > history.lastIndex {
            return
                "the node ended while a copy of another store replaced its own, so its log may not continue its store"
        }
        // The first base of a cell is that of an empty store.
        if history.base.index > 1, FilePart.size(of: data + "/rocksdb/CURRENT") == nil {
            return "\(data) has no store, and the log has only the latest changes"
        }
        return StoreMark.obstacle(to: history.base.format)
    }
}
