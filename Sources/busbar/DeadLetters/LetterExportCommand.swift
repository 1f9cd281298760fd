import ArgumentParser
import EventModel
import Foundation
import NodeSettings

extension DeadLetterCommand {
    struct Export: LetterCommand {
        static let scope: CommandScope = .account
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Write letters to a file as JSON Lines. They stay in the queue.",
            discussion: scope.help(
                "The file gets its name only when it has all selected letters. It is not encrypted, and only its owner can read it."
            )
        )

        @Argument(
            help: "The dead-letter queue's name, ARN or URL, or the name of your subscription."
        )
        var queue: String
        @Argument(help: "The new file.")
        var file: String
        @OptionGroup var choice: LetterOptions
        @Flag(help: "Print the result as a JSON object.")
        var json: Bool = false
        @OptionGroup var node: AdminOptions
        @OptionGroup var tenant: TenantOptions

        func validate() throws {
            if file.isEmpty || file == "-" {
                throw ValidationError("Name a file. `busbar dlq peek --json` prints letters.")
            }
        }

        func cells(in group: LocalGroup) throws -> [GroupCell] {
            [try group.cell(readingLettersIn: queue)]
        }

        func run() async throws {
            try requireNewFile()
            let places: LetterPlaces = try places()
            let partial: String = "\(file).\(getpid()).partial"
            let descriptor: Int32 = open(partial, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
            guard descriptor >= 0 else { throw systemFailure }
            defer { unlink(partial) }
            let output: FileHandle = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
            let count: Int = try write(places, to: output)
            if count == 0 { try places.warnOfAbsentReason() }
            try output.synchronize()
            try requireNewFile()
            guard rename(partial, file) == 0 else { throw systemFailure }
            try DurableFile.syncDirectory(of: file)
            tell(["\(ShortText.count(count, "letter")) written to \(file). Nothing was removed."])
            report(["file": .string(file), "written": .integer(count)], of: places)
        }

        /// An earlier export may be the only copy of purged letters.
        private func requireNewFile() throws {
            if access(file, F_OK) == 0 { throw failure("it exists already") }
        }

        private func write(_ places: LetterPlaces, to output: FileHandle) throws -> Int {
            var count: Int = 0
            var sum: LetterSum = LetterSum()
            for walk in places.walks {
                var page: JSONObject = [:]
                repeat {
                    page = try walk.page("export", after: page["cursor"])
                    sum.add(page)
                    if let line = sum.withheldLines.first { throw failure("\(line). Select the others with --rule") }
                    let letters: [JSONValue] = page["letters"]?.array ?? []
                    try output.write(contentsOf: Data(letters.flatMap { $0.bytes + [0x0A] }))
                    count += letters.count
                } while page["isLast"]?.bool == false
            }
            try choice.requireIDs(in: sum)
            if sum.others > 0 {
                StandardStreams.say("not exported: \(ShortText.count(sum.others, "message")) from elsewhere")
            }
            return count
        }

        private var systemFailure: AdminClient.Failure { failure(String(cString: strerror(errno))) }

        private func failure(_ reason: String) -> AdminClient.Failure {
            AdminClient.Failure(description: "\(file) was not written: \(reason)")
        }
    }
}
