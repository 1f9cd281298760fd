import ArgumentParser
import CellMember
import EventModel
import Foundation
import Logging
import NodeRuntime
import NodeSettings
import NodeSupport
import Offsite
import SansIO

struct ExportCommand: ScopedCommand {
    static let scope: CommandScope = .node
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "export",
        abstract: "Write the unsent events and the queued messages of a superseded or stopped node to a file.",
        discussion: scope.help(
            """
            Each line of the file is a JSON object with the input of a call that puts the \
            event or sends the message again. Nothing is delivered or removed. The file is not encrypted.
            """
        )
    )

    @Argument(help: "The new file.")
    var file: String

    @Option(help: "The node's configuration file; by default BUSBAR_CONFIG, or the only one in /etc/busbar.")
    var config: String?

    @Option(help: "Only what was accepted from this time on, such as the recovery point: 2026-12-22T10:04:00Z.")
    var since: String?

    func validate() throws {
        guard let since, Timestamp(rfc3339: since) == nil else { return }
        throw ValidationError("--since must be an RFC 3339 time like 2026-12-22T10:04:00Z")
    }

    var node: NodeFile {
        get { NodeFile(config: config) }
        set { config = newValue.config }
    }

    func run() async throws {
        let path = try TenantFiles.path(config)
        let environment = TenantFiles.environment(ProcessInfo.processInfo.environment, beside: path)
        let node = try LoadedConfiguration(path, environment: environment).configuration
        let descriptor = open(file, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else {
            throw Self.failure("\(file) cannot be created: \(String(cString: strerror(errno)))")
        }
        let output = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
        let report: UnsentExport.Report
        do {
            let owner = try DataOwner(of: node.dataDirectory)
            defer { owner.end() }
            try Self.prepare(node)
            var log = NodeProcess.logger(node, LogSettings(node))
            log.logLevel = .warning
            report = try await UnsentExport.run(
                node,
                since: since.flatMap { Timestamp(rfc3339: $0) } ?? .zero,
                log: log
            ) {
                try output.write(contentsOf: $0)
            }
            try output.synchronize()
        } catch {
            unlink(file)
            throw Self.failure("Nothing was exported: \(error)")
        }
        print("Wrote \(file): events \(report.events), messages \(report.messages).")
        if report.others > 0 {
            print(
                "Left out, because they are inputs of schedules or functions, unusable MQTT messages, or their key was deleted: \(report.others)."
            )
        }
        if let text = Self.lagWarning(node.dataDirectory) { StandardStreams.say("warning: \(text)") }
        for line in report.failures { StandardStreams.say("error: \(line)") }
        if !report.failures.isEmpty { throw ExitCode(1) }
    }

    /// The store has the member's whole log, but no member can tell that it was the last leader: another may have been
    /// elected after it stopped. Among a majority, the log that ends last has all that was acknowledged.
    private static func lagWarning(_ data: String) -> String? {
        let place = data + "/cell.former"
        guard CellDirectory.wasStandby(at: place) else { return nil }
        let history: CellHistory? = try? CellHistory(at: place)
        let end: String = history.map { " Its log ends in term \($0.lastTerm) at entry \($0.lastIndex)." } ?? ""
        return
            "the file may lack acknowledged events and messages, because another member may have led after this one."
            + "\(end) Export on the other members too. Use the file of the one whose log ends in the highest term, "
            + "and among those at the highest entry."
    }

    /// Makes the store complete: that of a member lacks the end of its log.
    private static func prepare(_ node: NodeConfiguration) throws {
        let data = node.dataDirectory
        try Unpromoted.requireAbsent(in: data)
        guard FileManager.default.fileExists(atPath: data + "/rocksdb/CURRENT") else {
            throw failure("\(data) has no store that this user can read")
        }
        guard CellDirectory.exists(in: data) else { return }
        // The store cannot serve as a member afterwards.
        guard try Superseded(in: data) != nil else {
            throw failure(
                "this member does not know that its cell is superseded. Start the cell, so that it learns it from the "
                    + "bucket, or make this a single node with `busbar cell go-alone`"
            )
        }
        let members: [String] = (try? node.formingMembers()) ?? []
        let isOnlyMember: Bool = node.cellMembers != nil && members.count == 1
        if !isOnlyMember { try CellDirectory.noteStandby(in: data) }
        _ = try GoAloneCommand.leaveCell(node.store) { _ in [] }
    }

    private static func failure(_ text: String) -> BackupCommand.Failure { BackupCommand.Failure(description: text) }
}
