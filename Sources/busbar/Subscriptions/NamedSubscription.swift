import ArgumentParser
import EventModel
import RetainedModel
import RuleCatalog
import SansIO
import StackCalls

/// The subscription that a command names.
enum NamedSubscription {
    /// Makes the calls of the caller's account in a region, or in its own.
    typealias Calls = (String?) throws -> SubscriptionCalls

    case classic(SubscriptionParts)
    case retained(SubscriberControl)

    /// Checks the name of a subscription that `create` makes.
    static func validate(_ name: String) throws {
        let longest: Int = 64 - SubscriptionParts.prefix.utf8.count
        guard name.utf8.count <= longest, name.wholeMatch(of: /[A-Za-z0-9._\-]+/) != nil else {
            throw ValidationError("The name must have 1 to \(longest) letters, digits, '.', '-' and '_'.")
        }
    }

    /// A name that no subscription has stands for a missing subscriber, unless `bus` is a classic one.
    init(_ text: String, bus: String?, calls: Calls) throws {
        let given: SubscriberARN? = SubscriberARN(text)
        if given == nil, !text.isRetainedName { try Self.validate(text) }
        let home: SubscriptionCalls = try calls(given?.region)
        let parts: SubscriberParts = SubscriberParts(name: given?.name ?? text, home: home)
        if given == nil, let bus, ARN(bus) == nil, let found = try Self.search(parts, onBusNamed: bus, calls: calls) {
            self = found
            return
        }
        switch try bus.map({ try NamedBus($0, home) }) {
        case .classic(let classic):
            try Self.validate(text)
            self = .classic(try SubscriptionParts(text, on: classic, home: home, calls: calls))
        case .retained(let retained):
            let found: FoundSubscriber? = try parts.find()
            if let found, found.bus != retained.description {
                throw AdvisedFailure(
                    "The subscriber \(parts.name) reads another bus, \(found.bus). Nothing was changed."
                )
            }
            self = .retained(SubscriberControl(parts: parts, arn: given ?? found?.arn))
        case nil where given != nil: self = .retained(SubscriberControl(parts: parts, arn: given))
        case nil:
            let found: NamedSubscription? = try Self.search(parts, onBusNamed: nil, calls: calls)
            self = found ?? .retained(SubscriberControl(parts: parts, arn: nil))
        }
    }

    /// The bus may be that of any account.
    private static func search(_ parts: SubscriberParts, onBusNamed bus: String?, calls: Calls) throws
        -> NamedSubscription?
    {
        var classic: BusAddress? = try classicBus(of: parts.name, parts.home)
        var found: FoundSubscriber?
        do throws(CallFailure) { found = try parts.find() } catch {
            guard error.isUnavailable, classic != nil || bus != nil else { throw error }
        }
        if let bus, classic?.name != bus { classic = nil }
        if let bus, found.flatMap({ RetainedBusARN($0.bus) })?.name != bus { found = nil }
        guard let classic else { return found.map { .retained(SubscriberControl(parts: parts, arn: $0.arn)) } }
        guard let found else {
            return .classic(try SubscriptionParts(parts.name, on: classic, home: parts.home, calls: calls))
        }
        throw AdvisedFailure(
            "You have two subscriptions \(parts.name). Choose one with:",
            "  --bus \(classic.arn)",
            "  --bus \(found.bus)"
        )
    }

    /// The description of an inbox names the rule on the owner's bus. Nil also if the caller may not read it.
    private static func classicBus(of name: String, _ home: SubscriptionCalls) throws(CallFailure) -> BusAddress? {
        guard name.utf8.count + SubscriptionParts.prefix.utf8.count <= 64 else { return nil }
        let inbox: JSONObject?
        do {
            inbox = try home.read(.events, "DescribeEventBus", ["Name": .string(SubscriptionParts.prefix + name)])
        } catch {
            guard error.isUnavailable else { throw error }
            return nil
        }
        let words: [Substring] = inbox?["Description"]?.string?.split(separator: " ") ?? []
        return words.compactMap { BusAddress.rule(arn: String($0))?.bus }.first
    }
}

extension SubscriptionParts {
    init(_ name: String, on bus: BusAddress, home: SubscriptionCalls, calls: NamedSubscription.Calls) throws {
        guard bus.account != home.account else {
            throw AdvisedFailure(
                "\(bus.name) is no retained bus, and stands for a classic bus in your own account, \(home.account).",
                "Give the ARN of the owner's bus, check --profile, or add a rule with `aws events put-rule`."
            )
        }
        self.init(name: name, bus: bus, home: home, away: bus.region == home.region ? home : try calls(bus.region))
    }
}
