import ArgumentParser
import EventModel
import EventTransform
import Expressions
import NodeSettings
import NodeSupport
import SansIO

struct ExpressionCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "expression",
        abstract: "Work with JSONata expressions.",
        subcommands: [Test.self]
    )

    struct Test: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "test",
            abstract: "Print what an expression makes of an event; exits with 1 when it fails.",
            discussion: """
                Needs no node. An event with the member Data is one of a retained bus, with Data, Metadata and SystemMetadata, and \
                an array is a batch of such events. Any other is an event of a classic bus, and becomes $events.Data.
                """
        )

        @Option(help: "The file that holds the expression, with or without {% and %}.")
        var expression: String

        @Option(help: "The file that holds the event as JSON. A part of an event is enough.")
        var event: String

        @Flag(help: "Also tell how many steps the evaluation took.")
        var steps: Bool = false

        @Flag(help: "Print a JSON object with the result as text, and the steps.")
        var json: Bool = false

        func run() async throws {
            let form: EventExpression = try compile(try PolicyCommand.read(expression))
            let now: Timestamp = .system
            let events: ExpressionInput.Events = try events(
                in: Array(try PolicyCommand.read(event).utf8),
                for: form,
                at: now
            )
            let input: ExpressionInput = ExpressionInput(events, now: now, seed: .random(in: .min ... .max))
            switch form.expression.evaluate(input, limits: .maximum) {
            case .failure(let error): throw report(error, in: form.expression.template)
            case .success(let result) where json:
                let text: JSONValue = .string(String(decoding: result.bytes, as: UTF8.self))
                CommandOutput.show(["result": text, "steps": .integer(result.steps)], as: [], isJSON: true)
            case .success(let result):
                try StandardStreams.export(result.bytes[...] + [0x0A])
                if steps { print("\(result.steps) steps of \(ExpressionLimits.maximum.steps)") }
            }
        }

        private func compile(_ file: String) throws -> EventExpression {
            var text: Substring = file.drop(while: \.isWhitespace)
            while text.last?.isWhitespace == true { text.removeLast() }
            let template: String = Expression.isExpression(String(text)) ? String(text) : "{% \(text) %}"
            do throws(ExpressionError) {
                return EventExpression(try Expression(template: template))
            } catch {
                throw report(error, in: template)
            }
        }

        /// Prints the error with the line of the template in which it is, and returns the command's status.
        private func report(_ error: ExpressionError, in template: String) -> ExitCode {
            StandardStreams.say("Error: \(error).")
            guard let position = error.position else { return .failure }
            let scalars: [Unicode.Scalar] = Array(template.unicodeScalars)
            let start: Int = scalars.prefix(position - 1).lastIndex(of: "\n").map { $0 + 1 } ?? 0
            let line: [Unicode.Scalar] = scalars[start...].prefix { $0 != "\n" }.map { $0.value < 0x20 ? " " : $0 }
            StandardStreams.say(String(String.UnicodeScalarView(line)))
            StandardStreams.say(String(repeating: " ", count: position - 1 - start) + "^")
            return .failure
        }

        private func events(in bytes: [UInt8], for form: EventExpression, at now: Timestamp) throws
            -> ExpressionInput.Events
        {
            let value: JSONValue
            do {
                value = try JSONValue(parsing: bytes)
            } catch {
                throw ValidationError("The event is not JSON: \(error.words(in: bytes)).")
            }
            func parts(of value: JSONValue) throws -> ExpressionInput.Event {
                guard let object = value.object, let data = object["Data"] else {
                    throw ValidationError(
                        "The event must be a JSON object, or an array of objects with the member Data."
                    )
                }
                let none: JSONValue = .object([:])
                return ExpressionInput.Event(
                    data: data.bytes,
                    metadata: (object["Metadata"] ?? none).bytes,
                    systemMetadata: (object["SystemMetadata"] ?? none).bytes
                )
            }
            if let batch = value.array { return .batch(try batch.map(parts)) }
            if let object = value.object, object["Data"] == nil { return form.events(of: value.bytes, acceptedAt: now) }
            return .one(try parts(of: value))
        }
    }
}
