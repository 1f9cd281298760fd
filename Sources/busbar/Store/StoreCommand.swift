import AdminAPI
import ArgumentParser
import Backups
import CellMember
import EmbeddedStore
import EventModel
import NodeSettings
import NodeSupport
import RetainedBuses
import ServiceKit
import StorePorts
import Transport

struct StoreCommand: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "store",
        abstract: "Find and repair corruption in the store of a node.",
        subcommands: [Check.self, Repair.self, Scrub.self]
    )

    /// The exit status when corruption was found. Status 1 means that the command could not tell.
    private static let corrupt: ExitCode = ExitCode(2)

    struct Location: ParsableArguments {
        @Option(help: "The data directory.")
        var data: String?

        @Option(
            help: "Instead of --data: the node's configuration file, which names the data directory and the root key."
        )
        var config: String?

        @Option(help: "A backup of this store, which supplies the store key if the corruption has destroyed it.")
        var keyFrom: String?

        func validate() throws {
            guard (data == nil) != (config == nil) else {
                throw ValidationError("Name the data directory by --data or --config")
            }
        }

        func directory() throws -> String { try data ?? RestoreCommand.dataDirectory(in: config ?? "") }
    }

    private static func prepare(_ directory: String, _ location: Location) throws -> StoreRepair {
        FileDescriptorLimit.raise()
        let catalog = DecryptingCatalog(configuration: location.config, backup: location.keyFrom)
        do {
            return try StoreRepair(of: directory, catalog: catalog, now: .system)
        } catch {
            let advice = ". Stop the node first, or check the running node with 'busbar store scrub'"
            throw BackupCommand.Failure(
                description: error.message + (error.message.contains(" is in use by ") ? advice : "")
            )
        }
    }

    private static func show(corruption: [(file: String, detail: String)], as lines: [String], isJSON: Bool) {
        let findings: [JSONValue] = corruption.map {
            .object(["file": .string($0.file), "detail": .string($0.detail)])
        }
        let result: JSONObject = ["isIntact": .bool(findings.isEmpty), "corruption": .array(findings)]
        CommandOutput.show(result, as: lines, isJSON: isJSON)
    }

    struct Check: AsyncParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "check",
            abstract: "Verify the store of a stopped node, and show what a repair would lose.",
            discussion: CommandScope.node.help(
                "The store is not changed. The exit status is 0 if it is intact, and 2 if it is corrupt."
            )
        )

        @OptionGroup var location: Location
        @Flag(help: "Print the result as a JSON object.")
        var json: Bool = false

        func run() async throws {
            let directory = try location.directory()
            let report = try prepare(directory, location).report
            guard !report.findings.isEmpty else {
                show(corruption: [], as: ["The store in \(directory) is intact."], isJSON: json)
                if let advice = RootKeyCheck.advice(forStoreIn: directory, file: location.config) {
                    StandardStreams.say(advice)
                }
                return
            }
            let lines: [String] =
                CellDirectory.exists(in: directory)
                ? report.findings.map { "Corrupt: \($0.file): \($0.detail)" } + [
                    "Start this member and run 'busbar store scrub' on it. It then gets a copy of an intact member's store."
                ]
                : report.lines + [
                    "Nothing was changed. Run 'busbar store repair' to keep all readable data, or restore a backup."
                ]
            show(corruption: report.findings.map { ($0.file, $0.detail) }, as: lines, isJSON: json)
            throw corrupt
        }
    }

    struct Repair: AsyncParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "repair",
            abstract: "Keep all readable data of a stopped single node, and report what is lost.",
            discussion: CommandScope.node.help(
                "Run it as the user of the node. The former files and the report stay in the data directory."
            )
        )

        @OptionGroup var location: Location

        func run() async throws {
            let directory = try location.directory()
            guard !CellDirectory.exists(in: directory) else {
                throw BackupCommand.Failure(
                    description: """
                        \(directory) belongs to a member of a cell. Start it: it gets a copy of an intact member's store and loses \
                        nothing. If no member is intact, run 'busbar cell go-alone' first (docs/operations/troubleshooting.md#repair-a-corrupt-store)
                        """
                )
            }
            guard let (report, kept) = try repair(directory) else {
                return print("The store in \(directory) is intact. Nothing was changed.")
            }
            for line in report.lines { print(line) }
            if report.mayRedeliver { try Self.renewLogs(in: directory) }
            print(
                "The store is repaired. \(kept) has this report and the former files; remove it when you no longer need them."
            )
        }

        /// Nil if the store is intact. The directory is unlocked afterwards.
        private func repair(_ directory: String) throws -> (report: RepairReport, kept: String)? {
            let repair: StoreRepair = try prepare(directory, location)
            return try BackupCommand.attempt(repair.install).map { (repair.report, $0) }
        }

        /// A retained bus that has lost its newest events uses their sequences again, so it needs a new epoch, as after a restore.
        private static func renewLogs(in directory: String) throws {
            let store: StandbyStore = try StandbyStore.open(
                configuration: EmbeddedStoreConfiguration(directory: directory)
            )
            defer { store.close() }
            guard try !store.configuration(prefix: StoredTable(RetainedBusRecord.self).prefix).isEmpty else { return }
            let kept = ConfigurationChange(key: PlannedSwitch.row, value: try store.value(at: PlannedSwitch.row))
            try StoreRenewal.renew(store, origin: .random(in: 1 ... .max), with: [kept])
        }
    }

    struct Scrub: ScopedCommand {
        static let scope: CommandScope = .machine
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "scrub",
            abstract: "Verify the store of a running node now, and wait for the result.",
            discussion: scope.help(
                """
                The node reads at the rate of store.scrubMegabytesPerSecond. In a cell, only the addressed member is verified. \
                The exit status is 0 if the store is intact, and 2 if it is corrupt.
                """
            )
        )

        @Flag(help: "Print the result as a JSON object.")
        var json: Bool = false
        @OptionGroup var node: AdminOptions

        var groupOutput: GroupOutput { json ? .json : .text }

        func run() async throws {
            let client = try node.client(.node)
            let started = try client.call(\.scrub, .with { _ in })
            var view = started
            var lines: [String] = []
            while view.lastScrub < started.scrub ?? 0 {
                try await Task.sleep(for: .milliseconds(100))
                do {
                    let next = try client.call(\.store)
                    guard next.run == started.run else {
                        throw BackupCommand.Failure(
                            description: "The node restarted during the scrub. Its log tells why."
                        )
                    }
                    view = next
                } catch  where !view.corruption.isEmpty {
                    lines.append("The node stopped before the scrub ended. A member of a cell restarts when it heals.")
                    break
                }
            }
            guard view.corruption.isEmpty else {
                lines += view.corruption.map { "Corrupt: \($0.file): \($0.detail)" }
                show(corruption: view.corruption.map { ($0.file, $0.detail) }, as: lines, isJSON: json)
                throw corrupt
            }
            if let error = view.scrubError {
                throw BackupCommand.Failure(description: "The scrub failed: \(error)")
            }
            show(corruption: [], as: ["The store is intact."], isJSON: json)
        }
    }
}
