import ArgumentParser
import EventModel
import RuleCatalog
import SansIO
import StackCalls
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
            guard BusAddress(arn: bus) != nil || bus.wholeMatch(of: /[A-Za-z0-9._\-]+/) != nil else {
                throw ValidationError("'\(bus)' is neither the name nor the ARN of a bus.")
            }
        }

        func grants(_ options: SubscriptionChangeOptions) throws -> [SubscriberGrant] {
            let given: BusAddress? = BusAddress(arn: bus)
            let calls: SubscriptionCalls = try options.calls(in: given?.region)
            let address: BusAddress = given ?? BusAddress(region: calls.region, account: calls.account, name: bus)
            guard address.account == calls.account else {
                throw SubscriptionFailure(
                    "Only account \(address.account) can change the policy of this bus, and you are \(calls.account). Check --profile."
                )
            }
            guard !account.contains(calls.account.description) else {
                throw SubscriptionFailure(
                    "\(calls.account) is your own account. Give that of the subscriber, or check --profile."
                )
            }
            let kind: SubscriberGrant.Kind = account.isEmpty ? .organization : .account
            return (account + organization).map { SubscriberGrant(kind: kind, id: $0, bus: address, calls: calls) }
        }
    }

    struct Allow: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Let an account or an organization subscribe to one of your buses.",
            discussion: """
                A subscriber can then receive every event of the bus. It can manage only the rules that it has created, and \
                cannot put events. The other statements of the bus's policy stay as they are.
                """
        )

        @OptionGroup var grantee: Grantee
        @OptionGroup var options: SubscriptionChangeOptions

        func run() throws { for grant in try grantee.grants(options) { try grant.allow() } }
    }

    struct Disallow: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Undo `allow`, which stops the subscriptions that depend on it.",
            discussion: "Their rules stay, and matching events become your dead letters until you delete these rules."
        )

        @OptionGroup var grantee: Grantee
        @OptionGroup var options: SubscriptionChangeOptions

        func run() throws { for grant in try grantee.grants(options) { try grant.disallow() } }
    }

    struct WhenFull: ParsableCommand {
        enum Behavior: String, CaseIterable, ExpressibleByArgument {
            case dropOldest, refuseNew
        }

        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Choose what happens when a subscriber has filled its share of the disk.",
            discussion: "This sets the tag busbar:when-full of the rule, which only the owner of the bus may do."
        )

        @Argument(help: "The ARN of the subscriber's rule on your bus.")
        var rule: String
        @Argument(
            help: "With dropOldest, its oldest events are deleted. With refuseNew, your publishers are refused."
        )
        var behavior: Behavior
        @OptionGroup var options: SubscriptionChangeOptions

        func run() throws {
            guard let arn = ARN(rule), arn.service == "events", arn.resource.hasBytePrefix("rule/") else {
                throw ValidationError(
                    "Give the ARN of a rule, such as arn:aws:events:us-east-1:111122223333:rule/BUS/NAME."
                )
            }
            let calls: SubscriptionCalls = try options.calls(in: arn.region)
            let tag: JSONValue = .object(["Key": "busbar:when-full", "Value": .string(behavior.rawValue)])
            try calls.change(.events, "TagResource", ["ResourceARN": .string(rule), "Tags": .array([tag])])
            calls.conclude("The rule now has \(behavior.rawValue).")
        }
    }
}
