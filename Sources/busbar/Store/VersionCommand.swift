import ArgumentParser
import EmbeddedStore
import EventModel
import NodeSettings
import StorePorts

struct VersionCommand: ParsableCommand {

    static let configuration = CommandConfiguration(
        commandName: "version",
        abstract: "Show the version of the program, and whether it can open a store.",
        discussion: """
            Use --store before an upgrade. It changes nothing, and works while the node runs. The exit status is 1 if \
            this version cannot open the store.
            """
    )

    @Option(help: "The data directory of a node.")
    var store: String?

    @OptionGroup var output: FormatOptions

    func run() throws {
        let description = try store.map { directory throws(StoreError) in try StoreDescription(of: directory) }
        if output.isJSON {
            print(Self.json(store, description).text)
        } else {
            for line in TextTable.lines(Self.rows(store, description)) { print(line) }
        }
        if description?.canBeOpened == false { throw ExitCode(1) }
    }

    private static func rows(_ directory: String?, _ store: StoreDescription?) -> [[String]] {
        var rows = [["program", Release.version]]
        guard let directory, let store else { return rows }
        rows.append(["store", directory])
        rows.append(["format", store.format.map { "\($0)" } ?? "unknown"])
        rows.append(["last opened by", store.writer ?? "unknown (not recorded)"])
        rows.append(["this version", store.canBeOpened ? "can open it" : "cannot open it"])
        if !store.unknownTables.isEmpty {
            rows.append(["unknown tables", store.unknownTables.joined(separator: ", ")])
        }
        guard store.canBeOpened else { return rows }
        rows.append(["upgrade", Self.effect(store)])
        return rows
    }

    /// What the next start does to the store.
    private static func effect(_ store: StoreDescription) -> String {
        guard !store.additions.isEmpty else { return "changes nothing in the format" }
        let tables = store.additions.map { "the table for \($0.text)" }.joined(separator: " and ")
        return "adds \(tables); earlier versions cannot open the store after that"
    }

    private static func json(_ directory: String?, _ store: StoreDescription?) -> JSONValue {
        guard let directory, let store else { return .object(["version": .string(Release.version)]) }
        return .object([
            "version": .string(Release.version),
            "store": .object([
                "directory": .string(directory),
                "format": store.format.map(JSONValue.integer) ?? .null,
                "lastOpenedBy": store.writer.map(JSONValue.string) ?? .null,
                "canBeOpened": .bool(store.canBeOpened),
                "unknownTables": .array(store.unknownTables.map(JSONValue.string)),
                "addedTables": .array(store.additions.map { JSONValue.string($0.rawValue) }),
            ]),
        ])
    }
}
