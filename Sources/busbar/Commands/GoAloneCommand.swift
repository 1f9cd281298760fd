import ArgumentParser
import EmbeddedStore
import SansIO

struct GoAloneCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "go-alone",
        abstract: "Turn a stopped member into a lone node, because the other members are lost.",
        discussion: """
            Run it as the user of the node, after you have removed cell.members from the configuration. The store gets every \
            change in the log of this member. What only the other members had is lost. They must never start again with their data.
            """
    )

    @Option(help: "The node's configuration file.")
    var config: String

    func run() async throws {
        let node = try ConfigurationFile.load(config)
        guard node.cellMembers == nil else {
            let text = "\(config) names cell.members. If the others are lost, write `cell: \(node.cell)` there instead"
            throw BackupCommand.Failure(description: text)
        }
        print(try Self.leaveCell(node.store))
    }

    /// Repeats the log of a member in its store, and moves the log away. After a failure, it can run again. Returns what there is to say.
    ///
    /// The end of the log may not be committed. Those changes count too, because the active member may have acknowledged them.
    static func leaveCell(_ configuration: EmbeddedStoreConfiguration) throws -> String {
        let data = configuration.directory
        guard CellDirectory.exists(in: data) else {
            throw BackupCommand.Failure(
                description: "\(data) belongs to no member of a cell, so there is nothing to do"
            )
        }
        let history = try BackupCommand.attempt { () throws(StoreError) in try CellHistory(at: data) }
        let last = try BackupCommand.attempt { () throws(StoreError) in try history.complete(configuration) }
        let place = try withExtendedLifetime(history) { try CellDirectory.move(in: data, to: "cell.former") }
        return "The store has the changes up to entry \(last). Start the node. Remove \(place) when all is well."
    }
}
