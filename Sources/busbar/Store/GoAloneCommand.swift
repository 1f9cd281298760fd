import ArgumentParser
import Backups
import CellMember
import Consensus
import EmbeddedStore
import Foundation
import NodeSettings
import Offsite
import Replication
import ServiceKit
import StorePorts

struct GoAloneCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "go-alone",
        abstract: "Turn a stopped member into a single node, because the other members are lost.",
        discussion: CommandScope.node.help(
            """
            Run it as the user of the node, after you have removed cell.members from the configuration. The store gets every \
            change in the log of this member, and its files get the identities and keys of the cell. \
            What only the other members had is lost. They must never start again with their data.
            """
        )
    )

    @Option(help: "The node's configuration file.")
    var config: String

    func run() async throws {
        let environment = TenantFiles.environment(ProcessInfo.processInfo.environment, beside: config)
        let loaded = try LoadedConfiguration(config, environment: environment)
        let node = loaded.configuration
        guard node.cellMembers == nil else {
            throw Self.failure(
                "\(config) names cell.members. If the others are lost, write `cell: \(node.cell)` there instead"
            )
        }
        var files = try StateFiles(loaded)
        let lines = try Self.leaveCell(node.store) { state in
            try CellDirectory.noteStandby(in: node.dataDirectory)
            // The lost members may have sent events that this one does not know.
            let store: StandbyStore = try StandbyStore.open(configuration: node.store)
            defer { store.close() }
            // This is still the original, whose standby may have been promoted.
            let pending: [UInt8]? = try store.value(at: PlannedSwitch.row)
            let kept: ConfigurationChange = ConfigurationChange(key: PlannedSwitch.row, value: pending)
            try StoreRenewal.renew(store, origin: .random(in: 1 ... .max), with: [kept])
            return try files.leave(state)
        }
        for line in lines { print(line) }
    }

    private static func failure(_ text: String) -> BackupCommand.Failure { BackupCommand.Failure(description: text) }

    /// Repeats the log of a member in its store, and moves the log away. After a failure, it can run again. Returns what there is to say.
    ///
    /// The end of the log may not be committed. Those changes count too, because the active member may have acknowledged them.
    static func leaveCell(_ configuration: EmbeddedStoreConfiguration, updateFiles: (CellState) throws -> [String])
        throws -> [String]
    {
        let data = configuration.directory
        guard CellDirectory.exists(in: data) else {
            throw failure("\(data) belongs to no member of a cell, so there is nothing to do")
        }
        let history = try BackupCommand.attempt { () throws(StoreError) in try CellHistory(at: data) }
        defer { withExtendedLifetime(history) {} }
        if let obstacle = obstacle(to: history, in: data) { throw failure(obstacle) }
        let rows = try BackupCommand.attempt { () throws(StoreError) -> [ConfigurationEntry] in
            let store = try StandbyStore.open(configuration: configuration)
            defer { store.close() }
            try history.repeatAfterBase(in: store)
            try store.persist()
            return try store.stateRows()
        }
        // The files may lag behind the log, and deleted keys must not work again.
        let warnings = try updateFiles(CellState(rows: rows))
        let place = try CellDirectory.move(in: data, to: "cell.former")
        return ["The store has the changes up to entry \(history.lastIndex)."] + warnings
            + ["Start the node. Remove \(place) when all is well."]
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
