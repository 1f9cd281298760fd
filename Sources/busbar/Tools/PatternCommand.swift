import ArgumentParser
import EventModel
import EventPattern
import NodeSettings

struct PatternCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "pattern",
        abstract: "Work with event patterns.",
        subcommands: [Test.self]
    )

    struct Test: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "test",
            abstract: "Tell whether a pattern matches an event; exits with 1 when it does not."
        )

        @Option(help: "The file that holds the pattern.")
        var pattern: String

        @Option(help: "The file that holds the event as JSON. A part of an event is enough.")
        var event: String

        @Flag(help: "Tell for every field of the pattern whether the event satisfies it.")
        var explain = false

        @Flag(help: "Refuse an event that lacks a field that AWS requires, as `strictCompatibility` does.")
        var strict = false

        @Flag(help: "Print the result as a JSON object.")
        var json: Bool = false

        func run() async throws {
            let text = try PolicyCommand.read(pattern)
            let bytes = Array(try PolicyCommand.read(event).utf8)
            let parsed: Pattern
            do throws(PatternError) {
                parsed = try Pattern.parse(Array(text.utf8))
            } catch {
                throw ValidationError(error.message.replacing("\n at ", with: " at "))
            }
            StandardStreams.advise(onPattern: text, for: nil)
            if strict, let fault = EventValidation.check(bytes) { throw ValidationError(fault.message) }
            let matches: Bool
            do {
                matches = try parsed.matches(bytes)
            } catch {
                throw ValidationError("The event is not a JSON object: \(error.words(in: bytes)).")
            }
            var fields: [String] = []
            if explain, let verdicts = try? parsed.verdicts(bytes) { fields = verdicts.map { "\($0)" } }
            var result: JSONObject = ["matches": .bool(matches)]
            if explain { result["fields"] = .array(fields.map(JSONValue.string)) }
            CommandOutput.show(result, as: [matches ? "match" : "no match"] + fields, isJSON: json)
            if !matches { throw ExitCode(1) }
        }
    }
}
