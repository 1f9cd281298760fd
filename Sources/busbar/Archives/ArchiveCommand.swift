import AdminAPI
import ArgumentParser
import Foundation
import InputFiles
import NodeSupport
import SansIO

struct ArchiveCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "archive",
        abstract: "Search, export and import archived events.",
        subcommands: [ArchiveSearchCommand.self, Export.self, Import.self]
    )

    struct Export: ScopedCommand {
        static let scope: CommandScope = .account
        static let configuration = CommandConfiguration(
            commandName: "export",
            abstract: "Print the events of an archive as JSON Lines, ordered by minute.",
            discussion: scope.help(
                "Times are in UTC, written 2030-12-31, 2030-12-31T23:59 or 2030-12-31T23:59:00."
            )
        )

        @Argument(help: "The archive's name, or its ARN.")
        var archive: String
        @Option(help: "The start time.", transform: PeriodText.time)
        var from: Timestamp?
        @Option(help: "The end time, exclusive.", transform: PeriodText.time)
        var to: Timestamp?
        @OptionGroup var node: AdminOptions

        func cells(in group: LocalGroup) throws -> [GroupCell] {
            [try group.cell(ofArchive: archive)]
        }

        func run() async throws {
            let client = try node.client()
            var request = try ExportInput.with { $0.archive = archive }
            (request.from, request.before) = (from.map { Int($0.milliseconds) }, to.map { Int($0.milliseconds) })
            var isDamaged = false
            repeat {
                let page = try client.call(\.exportEvents, request)
                try StandardStreams.export(page.events)
                for line in page.head.damage {
                    isDamaged = true
                    StandardStreams.say(line)
                }
                request.after = page.head.cursor
            } while request.after != nil
            if isDamaged { throw ExitCode(1) }
        }
    }

    struct Import: ScopedCommand {
        static let scope: CommandScope = .account
        static let configuration = CommandConfiguration(
            commandName: "import",
            abstract: "Add events to an archive from JSON Lines.",
            discussion: scope.help(
                "No bus receives them. Importing twice creates duplicates."
            )
        )

        @Argument(help: "The archive's name, or its ARN.")
        var archive: String
        @Argument(help: "The file; the default is standard input.")
        var file: String?
        @OptionGroup var node: AdminOptions

        func cells(in group: LocalGroup) throws -> [GroupCell] {
            [try group.cell(ofArchive: archive)]
        }

        func run() async throws {
            let client = try node.client()
            let input = try open(file ?? InputFile.standardInput)
            var lines = LineBatches()
            var count = 0
            var isOver = false
            while !isOver {
                let data = try input.read(upToCount: LineBatches.bytes) ?? Data()
                isOver = data.isEmpty
                try lines.add(data)
                guard let batch = try lines.next(isLast: isOver) else { continue }
                do {
                    count += try send(batch, client)
                } catch {
                    StandardStreams.say("The archive has the events before line \(batch.firstLine): \(count).")
                    throw error
                }
            }
            // An empty input sends no batch, and would hide a wrong archive or address.
            if count == 0 { _ = try send(LineBatches.Batch(firstLine: 1, bytes: []), client) }
            print("\(count) \(count == 1 ? "event was" : "events were") added.")
        }

        private func open(_ path: String) throws -> FileHandle {
            do throws(InputFailure) {
                return FileHandle(fileDescriptor: try InputFile.descriptor(of: path), closeOnDealloc: true)
            } catch {
                throw AdminClient.Failure(description: "\(path) cannot be read: \(error)")
            }
        }

        private func send(_ batch: LineBatches.Batch, _ client: AdminClient) throws -> Int {
            let head = try ImportHead.with { ($0.archive, $0.firstLine) = (archive, batch.firstLine) }
            return try client.call(\.importEvents, EventLines(head: head, events: batch.bytes[...])).events
        }
    }
}
