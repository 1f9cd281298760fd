import AccessPolicy
import AdminAPI
import Advice
import ArgumentParser
import EventModel
import Foundation
import NodeSettings
import NodeSupport

extension PolicyPurpose: ExpressibleByArgument {}

struct PolicyCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "policy",
        abstract: "Check policies, explain decisions, and walk a hypothetical event through them.",
        subcommands: [Check.self, Explain.self, Simulate.self]
    )

    static func read(_ file: String) throws -> String {
        do {
            return try TextFile.read(file, limit: .document)
        } catch {
            throw ValidationError("\(file) cannot be read: \(error).")
        }
    }

    static func parse(_ file: String, _ kind: PolicyPurpose, mode: PolicyDocument.Mode = .stored) throws
        -> PolicyDocument
    {
        let text = try read(file)
        do throws(PolicyError) {
            return try kind.parse(text, mode: mode)
        } catch {
            throw ValidationError("\(file): \(error)")
        }
    }

    struct Check: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "check",
            abstract: "Check a policy; exits with 1 for warnings, and 64 if it is invalid."
        )

        @Argument(help: "The file that holds the policy.")
        var file: String

        @Option(
            help:
                "What the policy is for: resource, queue (whose resources need not be ARNs), identity, trust or guardrail."
        )
        var kind = PolicyPurpose.resource

        @Flag(help: "Print the result as a JSON object.")
        var json: Bool = false

        func run() async throws {
            let document = try PolicyCommand.parse(file, kind, mode: .new)
            if kind.attachment == .guardrail,
                let fault = document.deadDeny(with: PolicyCommand.vocabulary(), regions: nil)
            {
                throw ValidationError("\(file): \(fault).")
            }
            let count = document.statements.count
            let verdict: String = "\(file) is valid: \(ShortText.count(count, "statement"))."
            let advisor: PolicyTreeAdvice = PolicyTreeAdvice(
                attachment: kind.attachment,
                vocabulary: PolicyCommand.vocabulary()
            )
            var advice: [String] = advisor.all(on: document.text).map(\.description)
            let most = Quotas().busPolicyCharacters
            if kind == .resource, document.text.utf16.count > most {
                advice.append(
                    "it has more than \(most) characters, and a bus takes no more unless the node is configured so"
                )
            }
            let result: JSONObject = ["statements": .integer(count), "warnings": .array(advice.map(JSONValue.string))]
            CommandOutput.show(result, as: [verdict] + advice.map { "warning: \($0)" }, isJSON: json)
            if !advice.isEmpty { throw ExitCode(1) }
        }
    }

    struct Simulate: ScopedCommand {
        static let scope: CommandScope = .account
        static let configuration = CommandConfiguration(
            commandName: "simulate",
            abstract: "Walk a hypothetical event through policies, rules and targets of a running node.",
            discussion: scope.help(
                "Prints the tree of what would happen, across accounts; nothing is delivered."
            )
        )

        @Option(help: "The file that holds the event: a JSON object with source, detail-type and detail.")
        var event: String

        @Option(help: "Who puts the event: an account's twelve digits, or the ARN of a user.")
        var from: String

        @Option(help: "The ARN of the bus.")
        var bus: String

        @OptionGroup var node: AdminOptions

        @Flag(help: "Print the tree as JSON.")
        var json = false

        func cells(in group: LocalGroup) throws -> [GroupCell] {
            [try group.host(ofFirst: [from, bus])]
        }

        func run() async throws {
            let bytes = Array(try PolicyCommand.read(event).utf8)
            let parsed: JSONValue
            do throws(JSONError) {
                parsed = try JSONValue(parsing: bytes)
            } catch {
                throw ValidationError("\(event) is not JSON: \(error.words(in: bytes)).")
            }
            let answer = try node.client().call(\.simulate, .with { ($0.event, $0.from, $0.bus) = (parsed, from, bus) })
            for line in json ? [answer.walk.text] : answer.lines { print(line) }
        }
    }
}
