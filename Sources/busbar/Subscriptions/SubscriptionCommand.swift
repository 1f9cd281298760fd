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
            finds it. `busbar dlq peek`, `export`, `redrive` and `purge` take the name of the subscription instead of a queue.
            """,
        subcommands: [
            Allow.self, Disallow.self, Subscribers.self, Revoke.self, WhenFull.self, Create.self,
            SubscriptionReadCommand.self, Pause.self, Resume.self, Rewind.self, Delete.self, List.self, Show.self,
            Cancel.self,
        ]
    )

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
                throw AdvisedFailure(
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
            abstract: "List your subscriptions, each with its state, receiver, lag and dead letters."
        )

        @OptionGroup var options: ClientOptions

        func run() throws {
            let calls: SubscriptionCalls = try options.account()
            var reports: [SubscriptionReport]?
            var bindings: [JSONObject]?
            do throws(CallFailure) { reports = try calls.subscriptions() } catch {
                guard error.isUnavailable else { throw error }
                calls.warn("Only the role bindings of classic subscriptions are listed: \(error.message)")
            }
            if reports == nil || options.json {
                do throws(CallFailure) { bindings = try calls.inspect("ListRoleBindings", [:], "bindings") } catch {
                    guard error.isUnavailable, reports != nil else { throw error }
                }
            }
            var output: JSONObject = [:]
            output["subscriptions"] = reports.map { .array($0.map { .object($0.fields) }) }
            output["bindings"] = bindings.map { .array($0.map(JSONValue.object)) }
            let table: [String]? = reports.map { SubscriptionReport.table($0, account: calls.account) }
            options.show(output, as: table ?? SubscriptionText.bindings(bindings ?? []))
        }
    }

    struct Show: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Show a subscription over its whole way: its pattern, receiver, lag, failures and dead letters."
        )

        @Argument(help: "The name of the subscription, or the ARN of its subscriber or rule.")
        var name: String
        @Option(help: "The name or the ARN of its bus, if its own name is not enough.")
        var bus: String?
        @OptionGroup var options: ClientOptions

        /// More letters take too long to count.
        private static let mostLetters: Int = 100_000

        func run() throws {
            let calls: SubscriptionCalls = try options.account(in: SubscriberARN(name)?.region)
            var report: SubscriptionReport
            do { report = try calls.subscription(named: name, bus: bus) } catch let failure as CallFailure
                where failure.isUnavailable && !failure.isDeniedByResource && BusAddress.rule(arn: name) != nil
            {
                let described: JSONObject = try calls.caller.call(
                    .inspect,
                    "DescribeSubscription",
                    ["rule": .string(name)]
                )
                calls.warn("Only the way to your account is shown: \(failure.message)")
                let part: SubscriptionReport = SubscriptionReport(fields: described, now: .system)
                return try show(part, part.ownersLines, rule: name)
            }
            report.pauses = try calls.pauses(of: report.receivers)
            try show(report, report.lines, rule: report.arn)
        }

        /// Adds the causes of the letters that the owner of a classic bus keeps.
        private func show(_ report: SubscriptionReport, _ facts: [String], rule: String) throws {
            var (output, lines): (JSONObject, [String]) = (report.fields, facts)
            if !report.pauses.isEmpty { output["pausedReceivers"] = .array(report.pauses.map(\.json)) }
            // A withdrawn permission or a guardrail ends the access to the letters.
            if report.targets.contains(where: { $0["state"] != "withdrawn" && $0["state"] != "guardrail" }) {
                let sum: LetterSum = try LetterWalk(.tenant(options.calls()), queue: rule, end: nil)
                    .sum("count", most: Self.mostLetters)
                output["letters"] = .array(sum.groups.map(JSONValue.object))
                output["isCut"] = .bool(sum.isCut)
                if !sum.groups.isEmpty {
                    lines += ["", sum.isCut ? "The first \(sum.seen) letters at the owner:" : "Letters at the owner:"]
                    lines += sum.lines(account: nil, now: .system)
                }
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

        @Argument(help: "The name of the subscription, or the ARN of its rule.")
        var name: String
        @OptionGroup var options: ClientOptions

        func run() throws {
            let rule: String = try ARN(name) == nil ? options.account().subscription(named: name).arn : name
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
