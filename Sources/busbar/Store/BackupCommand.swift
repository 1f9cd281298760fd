import AdminAPI
import ArgumentParser
import EmbeddedStore
import EventModel
import Foundation
import Glibc
import NodeSettings
import NodeSupport
import RootKeys
import StorePorts

struct BackupCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "backup",
        abstract: "Make or check a backup of a running node, or turn its offsite backup on or off.",
        subcommands: [Make.self, Verify.self, Enable.self, Disable.self],
        defaultSubcommand: Make.self
    )

    struct Failure: Error, CustomStringConvertible {
        let description: String
    }

    struct Make: ScopedCommand {
        static let scope: CommandScope = .group
        static let needsAllCells: Bool = true
        static let configuration = CommandConfiguration(
            commandName: "make",
            abstract: "Copy the data of a running node to a new directory, or show its offsite backup.",
            discussion: scope.help(
                """
                The node keeps serving. It writes the directory on its own host, and renames it into place when \
                complete. In a cell, the leader writes it, on its own machine. The backup of an encrypted store is \
                useless without its root key. With --status, the exit status is 1 unless the offsite backup is current.

                In a cell group, each further cell writes DIRECTORY.CELL.
                """
            )
        )

        @Argument(help: "The directory of the backup: it must be empty, or not exist in an existing directory.")
        var directory: String?

        @Flag(help: "Make no backup, but show the recovery point of the offsite backup, its gaps and its problems.")
        var status: Bool = false

        @Flag(help: "Print the status as JSON.")
        var json: Bool = false

        @OptionGroup var node: AdminOptions

        func validate() throws {
            guard status == (directory == nil) else { throw ValidationError("Give either a directory or --status.") }
            guard status || !json else { throw ValidationError("--json needs --status.") }
        }

        func run() async throws {
            let client = try node.client()
            guard let directory else { return try OffsiteStatus.show(client.call(\.offsite), asJSON: json) }
            try warnOfOtherCells()
            let path = URL(fileURLWithPath: directory).standardizedFileURL.path
            var view = try client.call(\.backup, .with { $0.directory = path })
            let id = view.id
            while view.state == .running {
                try await Task.sleep(for: .milliseconds(100))
                do {
                    view = try client.call(\.backupStatus)
                } catch {
                    throw Failure(description: "\(error) There is no backup unless \(path) exists.")
                }
                guard view.id == id else {
                    throw Failure(description: "The node was restarted during the backup, which was not completed.")
                }
            }
            guard view.state == .complete else {
                throw Failure(description: view.error ?? "The node does not tell what became of the backup.")
            }
            if let leader = view.leader, try client.call(\.cell).node != leader {
                StandardStreams.say("The backup is on the machine of the leader, \(leader).")
            } else if access(path, F_OK) != 0, errno == ENOENT {
                // The node may run elsewhere, behind a tunnel, or have a /tmp of its own.
                let reason = "It runs on another host, or systemd gives it other directories (PrivateTmp)."
                throw Failure(description: "The node wrote \(path), which does not exist here. \(reason)")
            }
            let size = BackupCommand.size(files: view.files ?? 0, bytes: view.bytes ?? 0)
            print("\(path): \(size), as of \(view.time ?? "")")
            guard let rootKey = view.rootKey else { return }
            StandardStreams.say(RootKeyCheck.reminder(rootKey))
            // A nightly job must not replace good backups with ones that nobody can open.
            if let error = try client.call(\.checkRootKey).rootKeyError {
                throw Failure(description: "The backup is kept, but the node could not open it now: \(error)")
            }
        }
    }

    struct Verify: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "verify",
            abstract: "Read a backup and verify the checksums of its files and blocks."
        )

        @Argument(help: "The directory of a backup, or the URL of a continuous one.")
        var backup: String

        @Option(help: "A configuration file. Also check that one of its root keys opens the backup.")
        var config: String?

        @OptionGroup var offsite: OffsiteVerification

        @Flag(help: "Print one JSON object for each cell whose backup can be read.")
        var json: Bool = false

        func validate() throws { try offsite.validate(backup, config: config) }

        func run() async throws {
            let places: [String] = try groupPlaces()
            if places.count > 1 { try verify(all: places) } else { try verify() }
        }

        func verify() throws {
            guard !BucketURL.isURL(backup) else {
                return try offsite.run(BucketURL(backup), config: config, isJSON: json)
            }
            let found = try BackupCommand.attempt { () throws(StoreError) in
                let found = try Backup(at: backup)
                try found.verify()
                return found
            }
            if !json { print("\(backup) is whole: \(found.summary)") }
            let opening: String? = try OpenedBackup.checkKeys(of: found, kit: offsite.kit, config: config)
            let result: JSONObject = [
                "backup": .string(backup), "isWhole": true, "isOpened": .bool(opening != nil),
                "cell": .string(found.manifest.origin.cell), "time": .string("\(found.manifest.time)"),
                "files": .integer(found.manifest.fileCount), "bytes": .integer(found.manifest.byteCount),
            ]
            CommandOutput.show(result, as: opening.map { [$0] } ?? [], isJSON: json)
        }
    }

    /// Replaces an error of the store by its message.
    static func attempt<Value>(_ body: () throws(StoreError) -> Value) throws -> Value {
        do {
            return try body()
        } catch {
            throw Failure(description: error.message)
        }
    }

    fileprivate static func size(files: Int, bytes: Int) -> String {
        let size = bytes < 10_000_000 ? "\(bytes / 1_000) KB" : "\(bytes / 1_000_000) MB"
        return "\(files) files, \(size)"
    }
}

extension Backup {
    /// The size, the node and the time, for a person.
    var summary: String {
        let size = BackupCommand.size(files: manifest.fileCount, bytes: manifest.byteCount)
        return "\(size), of node \(manifest.origin.node) in cell \(manifest.origin.cell), as of \(manifest.time)"
    }
}
