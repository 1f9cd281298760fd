import ArgumentParser
import EventModel
import RetainedModel
import RuleCatalog
import SansIO
import StackCalls
import StackResources
import TypedInput

/// The commands of the owner of a bus.
extension SubscriptionCommand {
    struct Grantee: ParsableArguments {
        @Argument(help: "The name or the ARN of your bus.")
        var bus: String
        @Option(help: ArgumentHelp("The account of a subscriber. Can be repeated.", valueName: "id"))
        var account: [String] = []
        @Option(
            help: ArgumentHelp("All accounts of an organization, such as o-a1b2c3. Can be repeated.", valueName: "id")
        )
        var organization: [String] = []

        func validate() throws {
            guard account.isEmpty != organization.isEmpty else {
                throw ValidationError("Give either --account or --organization.")
            }
            for text in account { try AccountID.argument(text) }
            let isID: (String) -> Bool = { text in TypedOrganization(text).map { $0.isPlain && $0.id == text } ?? false
            }
            if !organization.allSatisfy(isID) {
                throw ValidationError("--organization takes the ID of an organization, such as o-a1b2c3.")
            }
            try NamedBus.validate(bus)
        }

        func grant(_ options: SubscriptionChangeOptions) throws -> SubscriberGrant {
            let calls: SubscriptionCalls = try options.calls(in: ARN(bus)?.region)
            let address: NamedBus = try NamedBus(bus, calls)
            guard address.account == calls.account else {
                throw AdvisedFailure(
                    "Only account \(address.account) can change the policy of this bus, and you are \(calls.account). Check --profile."
                )
            }
            guard !account.contains(calls.account.description) else {
                throw AdvisedFailure(
                    "\(calls.account) is your own account. Give that of the subscriber, or check --profile."
                )
            }
            let kind: GrantHolder.Kind = account.isEmpty ? .organization : .account
            let holders: [GrantHolder] = (account + organization).withoutRepeats.map { GrantHolder(kind: kind, id: $0) }
            return SubscriberGrant(holders: holders, bus: address.granting, calls: calls)
        }
    }

    struct Allow: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Let an account or an organization subscribe to one of your buses.",
            discussion: """
                A subscriber can then receive every event of the bus. On a retained bus, that includes the past. It can \
                manage only its own subscriptions, and cannot put events. The other statements of the bus's policy stay as they are.

                On a retained bus, --pattern limits the events, and --hide or --show their fields, also for the subscribers that \
                exist and for the past. When you repeat the command, what it does not name stays. It asks before a new pattern or \
                list shares more than the former one, and before it hides a field that no sampled event has.
                """
        )

        @OptionGroup var grantee: Grantee
        @OptionGroup var limits: GrantLimitOptions
        @Flag(help: "Do not ask.")
        var yes: Bool = false
        @OptionGroup var options: SubscriptionChangeOptions

        func run() throws {
            let request: LimitRequest = try limits.request()
            let grant: SubscriberGrant = try grantee.grant(options)
            guard !limits.isGiven || grant.bus is RetainedBusARN else {
                throw AdvisedFailure(
                    "--pattern, --hide, --unhide and --show need a retained bus. A subscriber of a classic bus can get every event whole.",
                    "Nothing was changed. To share a part, send the events to a retained bus with a rule, and allow that bus."
                )
            }
            try grant.allow(with: request, yes: yes)
        }
    }

    struct Disallow: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Stop the subscriptions of an account or an organization.",
            discussion: """
                On a retained bus, they wait at their positions. On a classic bus, their rules stay, and matching events \
                become your dead letters until you delete these rules.

                An account that an organization or another statement may admit is excluded, until you allow it again. For an \
                organization, the command fails if a statement that you have written may still admit it.
                """
        )

        @OptionGroup var grantee: Grantee
        @Flag(help: "Do not fail if the policy does not know the account or the organization, as after an earlier run.")
        var ifAllowed: Bool = false
        @OptionGroup var options: SubscriptionChangeOptions

        func run() throws { try grantee.grant(options).disallow(ifAllowed: ifAllowed) }
    }

    struct Revoke: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "End one subscriber of your retained bus for ever.",
            discussion: "Its account can create another one until you `disallow` it."
        )

        @Argument(help: "The name or the ARN of the subscriber.")
        var subscriber: String
        @Option(help: "The name or the ARN of your bus, if the subscriber's name is not enough.")
        var bus: String?
        @Flag(help: "Do not ask.")
        var yes: Bool = false
        @OptionGroup var options: SubscriptionChangeOptions

        func run() throws {
            guard ARN(subscriber)?.resource.hasBytePrefix("rule/") != true else {
                throw ValidationError(
                    "revoke needs a retained bus. On a classic bus, use `disallow`, or delete the rule."
                )
            }
            let calls: SubscriptionCalls = try options.calls(in: bus.flatMap { ARN($0)?.region })
            let arn: SubscriberARN = try find(calls)
            try Confirmation.ask(
                consequences: [],
                question: "Revoke \(arn.name) of account \(arn.account)? This cannot be undone.",
                yes: yes || calls.isDryRun
            )
            try calls.change(.eventsV2, "RevokeResource", ["Arn": .string(arn.description)])
            calls.conclude(
                "The subscriber \(arn.name) of account \(arn.account) is revoked.",
                result: ["subscriber": .string(arn.description)]
            )
        }

        private func find(_ calls: SubscriptionCalls) throws -> SubscriberARN {
            guard let bus else {
                if let arn = SubscriberARN(subscriber) { return arn }
                let all: [String] = try calls.caller.list(.eventsV2, "ListEventBuses", items: "EventBuses")
                    .compactMap { $0.object?["EventBusArn"]?.string.flatMap { RetainedBusARN($0) } }
                    .filter { $0.account == calls.account }.flatMap { try calls.subscribers(of: $0) }
                    .filter { $0["state"] != "revoked" }.compactMap { $0["subscriber"]?.string }
                let chosen: String = try NameChoice.one("subscriber", named: subscriber, among: all) {
                    SubscriberARN($0)?.name ?? ""
                }
                guard let arn = SubscriberARN(chosen) else { throw ValidationError("Name a subscriber.") }
                return arn
            }
            let address: RetainedBusARN = try NamedBus(bus, calls).retained(for: "revoke", calls)
            let found: [SubscriberARN] = try calls.subscribers(of: address)
                .filter { $0["state"] != "revoked" }.compactMap {
                    $0["subscriber"]?.string.flatMap { SubscriberARN($0) }
                }
                .filter { $0.name == subscriber || $0.description == subscriber }
            guard let first = found.first else {
                throw AdvisedFailure(
                    "The bus \(address.name) has no subscriber \(subscriber) that is not revoked."
                )
            }
            guard found.count == 1 else {
                let choice: String = found.map(\.description).joined(separator: ", ")
                throw AdvisedFailure("Several subscribers have this name. Give one of these ARNs: \(choice)")
            }
            return first
        }
    }

    struct WhenFull: ParsableCommand {
        enum Behavior: String, CaseIterable, ExpressibleByArgument {
            case dropOldest, refuseNew
        }

        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Choose what happens when a subscriber of a classic bus has filled its share of the disk.",
            discussion: "This sets the tag busbar:when-full of the rule, which only the owner of the bus may do."
        )

        @Argument(help: "The name or the ARN of the subscriber's rule on your bus.")
        var rule: String
        @Argument(
            help: "With dropOldest, its oldest events are deleted. With refuseNew, your publishers are refused."
        )
        var behavior: Behavior
        @OptionGroup var options: SubscriptionChangeOptions

        func run() throws {
            guard SubscriberARN(rule) == nil else {
                throw ValidationError("A subscriber of a retained bus has no share. The retention of the bus decides.")
            }
            let given: ARN? = ARN(rule)
            guard given.map({ $0.service == "events" && $0.resource.hasBytePrefix("rule/") }) ?? true else {
                throw ValidationError(
                    "Give the name or the ARN of a rule, such as arn:aws:events:us-east-1:111122223333:rule/BUS/NAME."
                )
            }
            let calls: SubscriptionCalls = try options.calls(in: given?.region)
            let rule: String = given == nil ? try find(calls) : rule
            let tag: JSONValue = .object(["Key": "busbar:when-full", "Value": .string(behavior.rawValue)])
            try calls.change(.events, "TagResource", ["ResourceARN": .string(rule), "Tags": .array([tag])])
            calls.conclude("The rule now has \(behavior.rawValue).")
        }

        private func find(_ calls: SubscriptionCalls) throws -> String {
            let rules: [String] = try calls.caller.list(.events, "ListEventBuses", items: "EventBuses")
                .compactMap { $0.object?["Name"] }.flatMap {
                    try calls.inspect("ListSubscribers", ["bus": $0], "rules")
                }
                .compactMap { $0["rule"]?.string }
            return try NameChoice.one("subscriber's rule", named: rule, among: rules)
        }
    }
}
