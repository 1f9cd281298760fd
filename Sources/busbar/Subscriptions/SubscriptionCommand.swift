import ArgumentParser
import EventModel
import NodeSettings
import SansIO

struct SubscriptionCommand: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "subscription",
        abstract: "Subscribe to the bus of another account, or let others subscribe to yours.",
        discussion: """
            These commands use a tenant's access key, found as the aws command finds it. `busbar dlq peek`, `export` and \
            `redrive` take the ARN of your rule instead of a queue.
            """,
        subcommands: [
            Allow.self, Disallow.self, Subscribers.self, WhenFull.self, Create.self, Pause.self, Resume.self,
            Delete.self, List.self, Show.self,
            Cancel.self,
        ]
    )

    struct Options: ParsableArguments {
        @Flag(help: "Print a JSON object.")
        var json: Bool = false
        @Option(help: "The URL of a node's API listener.")
        var endpoint: String?
        @Option(help: "The profile with the access key.")
        var profile: String?
        @Option(help: "The region.")
        var region: String?
        @Option(help: "A PEM file with the CA of the API listener.")
        var ca: String?

        func calls() throws -> SignedCalls {
            try SignedCalls(inspecting: .init(profile: profile, region: region, endpoint: endpoint, authority: ca))
        }

        /// The items of all pages.
        func list(_ operation: String, _ field: String, _ first: JSONObject = [:]) throws -> [JSONObject] {
            var client: SignedCalls = try calls()
            var input: JSONObject = first
            var items: [JSONObject] = []
            repeat {
                let page: JSONObject = try client.call(operation, input)
                items += page[field]?.array?.compactMap(\.object) ?? []
                input["after"] = page["cursor"]
            } while input["after"] != nil
            return items
        }

        func show(_ object: JSONObject, as lines: [String]) {
            for line in json ? [TerminalText.json(JSONValue.object(object).text.utf8)] : lines { print(line) }
        }
    }

    struct Subscribers: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "List the rules and targets that other accounts have on one of your buses."
        )

        @Argument(help: "The name of the bus.")
        var bus: String
        @OptionGroup var options: Options

        func validate() throws {
            guard ARN(bus) == nil else { throw ValidationError("Give the name of your bus, and not its ARN.") }
        }

        func run() throws {
            let rules: [JSONObject] = try options.list("ListSubscribers", "rules", ["bus": .string(bus)])
            options.show(["rules": .array(rules.map(JSONValue.object))], as: SubscriptionText.subscribers(rules))
        }
    }

    struct List: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "List the rules of other accounts' buses that may use one of your roles."
        )

        @OptionGroup var options: Options

        func run() throws {
            let all: [JSONObject] = try options.list("ListRoleBindings", "bindings")
            options.show(["bindings": .array(all.map(JSONValue.object))], as: SubscriptionText.bindings(all))
        }
    }

    struct Show: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Show the state, the last failure and the dead letters of your rule on another account's bus."
        )

        @Argument(help: "The ARN of the rule.")
        var rule: String
        @OptionGroup var options: Options

        /// More letters take too long to count.
        private static let mostLetters: Int = 100_000

        func run() throws {
            var client: SignedCalls = try options.calls()
            var output: JSONObject = try client.call("DescribeSubscription", ["rule": .string(rule)])
            let targets: [JSONObject] = output["targets"]?.array?.compactMap(\.object) ?? []
            var lines: [String] = targets.isEmpty ? ["The rule has no target in your account."] : []
            lines += targets.flatMap { SubscriptionText.lines(ofTarget: $0, now: .system) }
            // A withdrawn permission or a guardrail ends the access to the letters.
            if targets.contains(where: { $0["state"] != "withdrawn" && $0["state"] != "guardrail" }) {
                let sum: LetterSum = try LetterWalk(.tenant(client), queue: rule, end: nil)
                    .sum("count", most: Self.mostLetters)
                output["letters"] = .array(sum.groups.map(JSONValue.object))
                output["isCut"] = .bool(sum.isCut)
                if sum.isCut { lines.append("The first \(sum.seen) dead letters:") }
                lines +=
                    sum.groups.isEmpty
                    ? ["The owner keeps no dead letters for you."] : sum.lines(account: nil, now: .system)
            }
            options.show(output, as: lines)
        }
    }

    struct Cancel: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Stop a rule of another account's bus from using your roles, without asking that account.",
            discussion:
                "The rule stays, and its events become dead letters there. `aws events put-targets` undoes this."
        )

        @Argument(help: "The ARN of the rule.")
        var rule: String
        @OptionGroup var options: Options

        func run() throws {
            var client: SignedCalls = try options.calls()
            let output: JSONObject = try client.call("DeleteRoleBindings", ["rule": .string(rule)])
            let count: Int = output["deleted"]?.integer ?? 0
            guard count > 0 else {
                throw SignedCalls.Failure(description: "\(rule) has no role binding: see `busbar subscription list`")
            }
            options.show(output, as: ["\(ShortText.count(count, "role binding")) deleted."])
        }
    }
}
