import ArgumentParser
import Backups
import CellMember
import EmbeddedStore
import EventModel
import Foundation
import NodeSettings
import NodeSupport
import Offsite
import SansIO
import StorePorts
import Trust
import Yams

struct RestoreCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore",
        abstract: "Restore a backup into a stopped node's data directory.",
        discussion: CommandScope.node.help(
            """
            Run it as the user of the node. Every file is compared with the manifest. A store in the data directory \
            is moved to the folder `former` there. Never run the restored node beside the original. It writes nothing \
            to a bucket with the original's backup until `busbar promote`.

            For point-in-time recovery, --until replays the cell's log on top of the backup. Data goes back in time, \
            but what was revoked later stays revoked if the log, the cell's bucket or the replaced store knows it. \
            Access that cannot stay revoked is printed, and needs consent.

            A URL names a continuous backup. Its copy serves only after `busbar promote`, so it cannot disturb the \
            original. After an interruption, run the command again.
            """
        )
    )

    @Argument(
        help: ArgumentHelp(
            "The directory of a backup, or the URL of a continuous one: s3://BUCKET/PREFIX or file:///PATH.",
            valueName: "backup"
        )
    )
    var source: String?

    @Option(help: "The data directory.")
    var data: String?

    @Option(help: "Instead of --data: the node's configuration file, which names the data directory.")
    var config: String?

    @Option(
        help:
            "The data directory of a stopped node of the cell, or the log in it (cell/log); with --until, by default this node's."
    )
    var log: String?

    @Option(help: "Replay the log or the continuous backup until this time, such as 2026-12-22T10:04:00Z.")
    var until: String?

    @Option(help: "For a directory: a recovery kit that opens a sealed backup. It is not installed.")
    var kit: String?

    @Flag(help: "For a URL: keep applying new changes until `busbar promote`.")
    var follow: Bool = false

    @Flag(help: "Instead of a backup: only set the store aside, on a member that gets the restored one from its cell.")
    var empty: Bool = false

    @Flag(help: "Do not ask if the restore gives access that was taken away later.")
    var yes: Bool = false

    @OptionGroup var bucket: BucketOptions

    var backup: String { source ?? "" }

    func validate() throws {
        guard empty == (source == nil) else { throw ValidationError("Name either a backup or --empty") }
        guard !empty || log == nil && until == nil && kit == nil else {
            throw ValidationError("--empty takes only --data or --config")
        }
        if let until, Timestamp(rfc3339: until) == nil {
            throw ValidationError("--until must be an RFC 3339 time like 2026-12-22T10:04:00Z")
        }
        guard !BucketURL.isURL(backup) else { return try validateOffsite() }
        guard !follow else { throw ValidationError("--follow needs the URL of a bucket") }
        guard !bucket.isGiven else { throw ValidationError("The options for a bucket need its URL") }
        guard (data == nil) != (config == nil) else {
            throw ValidationError("Name the data directory by --data or --config")
        }
    }

    static func requireNoCell(in directory: String) throws {
        guard CellDirectory.exists(in: directory) else { return }
        let text = "\(CellDirectory.path(in: directory)) belongs to the former data of a cell: move it away"
        throw BackupCommand.Failure(description: text)
    }

    func run() async throws {
        guard !BucketURL.isURL(backup) else { return try runOffsite() }
        let directory = try data ?? Self.dataDirectory(in: config ?? "")
        guard !empty else { return try Self.setAside(memberIn: directory) }
        let node = config.flatMap { try? TenantFiles($0).configuration }
        var pipeline = RestorePipeline(
            .directory(backup, log: log),
            into: directory,
            node: node,
            consent: GainConsent(yes: yes)
        )
        pipeline.replacesStore = true
        pipeline.until = until.flatMap { Timestamp(rfc3339: $0) }
        pipeline.config = config
        pipeline.kit = try kit.map { try RecoveryKit(file: $0) }
        let report: RestoreReport
        do {
            guard try kit == nil || Backup(at: backup).manifest.isSealed else {
                throw RestoreFailure(
                    "\(backup) is not sealed, so leave out --kit. `busbar recover` also installs a kit"
                )
            }
            try review()
            report = try pipeline.run()
        } catch let error as StoreError { throw RestoreFailure(error.message) }
        for line in report.lines { print(line) }
        if RestoredBackup(in: directory) != nil, Self.mayHaveBucket(node, in: directory) {
            print("The node will serve, but write nothing to an `offsite` bucket that has the original's backup.")
            print(
                "If this copy replaces the original, run `busbar promote --config \(config ?? "FILE")` before you start it."
            )
        }
        if let advice = RootKeyCheck.advice(forStoreIn: directory, file: config) { StandardStreams.say(advice) }
    }

    private static func setAside(memberIn data: String) throws {
        let swap = StoreSwap(data: data)
        guard swap.hasStore || swap.isUnfinished else { return print("\(data) has no store.") }
        let place: String? = try swap.exclusively {
            let earlier: String? = try swap.finish()
            guard swap.hasStore else { return earlier }
            guard CellDirectory.exists(in: data) else {
                throw RestoreFailure("\(data) belongs to no member of a cell, so its node would begin without data")
            }
            return try swap.replaceStore {}
        }
        if let place { print(RestorePipeline.line(aboutStoreAt: place)) }
    }

    /// Says what the copy will lack. It never asks: the arguments have chosen the state, and nothing is deleted.
    func review() throws {
        var plan: ChangePlan = ChangePlan()
        if let until {
            plan.losses.append("the data of the copy goes back to \(until)")
        } else if !BucketURL.isURL(backup), log == nil {
            let time: String = try Backup(at: backup).manifest.time
            plan.losses.append("the data of the copy goes back to \(time)")
        }
        try Confirmation.review(plan, question: "Restore?", yes: true)
    }

    /// It may also if the settings cannot be read, for example because the bucket's credentials are not installed yet.
    private static func mayHaveBucket(_ node: NodeConfiguration?, in directory: String) -> Bool {
        guard let node else { return true }
        do { return try StoredSettings(storeIn: directory).offsite(for: node) != nil } catch { return true }
    }

    /// Reads only `data`, because other files that the configuration names may still be missing.
    static func dataDirectory(in file: String) throws -> String {
        let text: String
        do {
            text = try TextFile.read(file, limit: .configuration)
        } catch {
            throw BackupCommand.Failure(description: "\(file) cannot be read: \(error)")
        }
        guard let data = try ConfigurationFile.root(of: text, file: file).mapping?["data"]?.string, !data.isEmpty else {
            throw BackupCommand.Failure(description: "\(file) names no data directory")
        }
        let paths = FileFolder(of: file).paths(data)
        guard paths.count == 1 else {
            let advice = "write \(paths.joined(separator: " or "))"
            throw BackupCommand.Failure(description: "\(file): data exists in two places: \(advice)")
        }
        return paths[0]
    }
}
