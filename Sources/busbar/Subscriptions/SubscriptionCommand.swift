import ArgumentParser
import EventModel
import NodeSettings
import RetainedModel
import RuleCatalog
import SansIO
import StackCalls
import StackResources

struct SubscriptionCommand: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "subscription",
        abstract: "Subscribe to the bus of another account, or let others subscribe to yours.",
        discussion: """
            These commands work on retained and on classic buses. They use a tenant's access key, found as the aws command \
            finds it. For a classic bus, `busbar dlq peek`, `export` and `redrive` take the ARN of your rule instead of a queue.
            """,
        subcommands: [
            Allow.self, Disallow.self, Subscribers.self, Revoke.self, WhenFull.self, Create.self, Pause.self,
            Resume.self,
            Rewind.self, Delete.self, List.self, Show.self, Cancel.self,
        ]
    )

    typealias Options = ClientOptions

    struct Subscribers: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "List who subscribes to one of your buses, and how far behind each is."
        )

        @Argument(help: "The name or the ARN of your bus.")
        var bus: String
        @OptionGroup var options: ClientOptions

        func validate() throws { try NamedBus.validate(bus) }

        func run() throws {
            let calls: SubscriptionCalls = try options.account(in: ARN(bus)?.region)
            let address: NamedBus = try NamedBus(bus, calls)
            guard address.account == calls.account else {
                throw SubscriptionFailure(
                    "Only account \(address.account) sees the subscribers of this bus, and you are \(calls.account). Check --profile."
                )
            }
            switch address {
            case .classic(let classic):
                let rules: [JSONObject] = try calls.inspect("ListSubscribers", ["bus": .string(classic.name)], "rules")
                options.show(["rules": .array(rules.map(JSONValue.object))], as: SubscriptionText.subscribers(rules))
            case .retained(let retained):
                let all: [JSONObject] = try calls.subscribers(of: retained)
                options.show(["subscribers": .array(all.map(JSONValue.object))], as: SubscriberText.ofOwner(all))
            }
        }
    }

    struct List: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "List your subscribers of retained buses, and the rules of classic buses that may use your roles."
        )

        @OptionGroup var options: ClientOptions

        func run() throws {
            let calls: SubscriptionCalls = try options.account()
            var subscribers: [JSONObject] = []
            var bindings: [JSONObject] = []
            do throws(CallFailure) { subscribers = try calls.statuses() } catch {
                guard error.isUnavailable else { throw error }
                calls.warn("Subscribers of retained buses are left out: \(error.message)")
            }
            do throws(CallFailure) { bindings = try calls.inspect("ListRoleBindings", [:], "bindings") } catch {
                guard error.isUnavailable, !subscribers.isEmpty else { throw error }
                calls.warn("Subscriptions to classic buses are left out: \(error.message)")
            }
            var lines: [String] = SubscriberText.ofAccount(subscribers)
            if lines.isEmpty || !bindings.isEmpty {
                lines += (lines.isEmpty ? [] : [""]) + SubscriptionText.bindings(bindings)
            }
            let output: JSONObject = [
                "subscribers": .array(subscribers.map(JSONValue.object)),
                "bindings": .array(bindings.map(JSONValue.object)),
            ]
            options.show(output, as: lines)
        }
    }

    struct Show: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Show the state, the lag, the last failure and the dead letters of one of your subscriptions."
        )

        @Argument(help: "The name of the subscription, or the ARN of its subscriber or rule.")
        var name: String
        @Option(help: "The ARN of its bus, if the name alone is not enough.")
        var bus: String?
        @OptionGroup var options: ClientOptions

        /// More letters take too long to count.
        private static let mostLetters: Int = 100_000

        func run() throws {
            guard ARN(name)?.resource.hasBytePrefix("rule/") != true else { return try show(rule: name) }
            switch try NamedSubscription(name, bus: bus, calls: { try options.account(in: $0) }) {
            case .classic(let parts): try show(rule: parts.outerRule.arn)
            case .retained(let subscriber):
                let status: JSONObject = try subscriber.status()
                options.show(status, as: SubscriberText.lines(of: status, now: .system))
            }
        }

        private func show(rule: String) throws {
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
            abstract:
                "Stop a rule of another account's classic bus from using your roles, without asking that account.",
            discussion:
                "The rule stays, and its events become dead letters there. `aws events put-targets` undoes this."
        )

        @Argument(help: "The ARN of the rule.")
        var rule: String
        @OptionGroup var options: ClientOptions

        func run() throws {
            guard SubscriberARN(rule) == nil else {
                throw ValidationError("A subscriber of a retained bus has no role binding. Use `pause` or `delete`.")
            }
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
