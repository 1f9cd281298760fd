import AdminAPI
import Archiving
import ArgumentParser
import EventModel
import Foundation
import InputFiles
import NodeSupport
import SansIO
import TextFiles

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
        @OptionGroup var output: OnlyJSONOption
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
            abstract: "Add events to an archive from a file.",
            discussion: scope.help(
                "The file has JSON Lines, an array, or any other sequence of JSON objects. No bus receives the events. Importing twice creates duplicates."
            )
        )

        /// How much of the input to read and send at a time.
        private static let pieceBytes: Int = 256 << 10

        @Argument(help: "The archive's name, or its ARN.")
        var archive: String
        @Argument(help: "The file; the default is standard input.")
        var file: String?
        @Flag(help: "Print the result as a JSON object.")
        var json: Bool = false
        @OptionGroup var node: AdminOptions

        func cells(in group: LocalGroup) throws -> [GroupCell] {
            [try group.cell(ofArchive: archive)]
        }

        func run() async throws {
            let client = try node.client()
            let input = try open(file ?? InputFile.standardInput)
            var text: DecodedStream = DecodedStream()
            var sequence: JSONSequence = JSONSequence()
            var count = 0
            var isOver = false
            while !isOver {
                let data = try input.read(upToCount: Self.pieceBytes) ?? Data()
                isOver = data.isEmpty
                var values: [JSONSequence.Value] = []
                do {
                    values = try sequence.add(decode(data, with: &text, atLine: sequence.line))
                    if isOver { values += try sequence.finish() }
                    if !values.isEmpty { count += try send(values, client) }
                } catch {
                    if let first = values.first, !first.sharesLine {
                        StandardStreams.say("The archive has the events before line \(first.line): \(count).")
                    } else if count > 0 {
                        StandardStreams.say("The archive has the first events of the input: \(count).")
                    }
                    throw error
                }
            }
            // An empty input sends no batch, and would hide a wrong archive or address.
            if count == 0 { _ = try send([], client) }
            let line: String = "\(count) \(count == 1 ? "event was" : "events were") added."
            CommandOutput.show(["events": .integer(count)], as: [line], isJSON: json)
        }

        private func open(_ path: String) throws -> FileHandle {
            do throws(InputFailure) {
                return FileHandle(fileDescriptor: try InputFile.descriptor(of: path), closeOnDealloc: true)
            } catch {
                throw AdminClient.Failure(description: "\(path) cannot be read: \(error)")
            }
        }

        private func decode(_ data: Data, with text: inout DecodedStream, atLine line: Int) throws -> [UInt8] {
            do throws(InputFailure) { return try text.decode(data) } catch {
                throw AdminClient.Failure(description: "The input cannot be read from line \(line) on: \(error).")
            }
        }

        private func send(_ values: [JSONSequence.Value], _ client: AdminClient) throws -> Int {
            let head = try ImportHead.with { ($0.archive, $0.firstLine) = (archive, values.first?.line ?? 1) }
            let lines: [UInt8] = JSONLines.joined(values.map(\.bytes))
            do {
                return try client.call(\.importEvents, EventLines(head: head, events: lines[...])).events
            } catch {
                // The node counts the lines of the request, which are not those of the input.
                for value: JSONSequence.Value in values {
                    guard let fault: String = ArchiveCatalog.fault(inEvent: value.bytes) else { continue }
                    let place: String =
                        value.sharesLine ? "Value \(value.number), in line \(value.line), is" : "Line \(value.line) has"
                    throw AdminClient.Failure(description: "\(place) no event: \(fault).")
                }
                throw error
            }
        }
    }
}
