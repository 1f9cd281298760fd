import ArgumentParser
import EventModel
import RetainedModel
import RuleCatalog
import SansIO
import StackCalls
import StackResources

/// The bus that a command names: by its ARN, or by its name if the caller owns it or subscribes to it. Its own go first.
enum NamedBus {
    case classic(BusAddress)
    case retained(RetainedBusARN)

    static func validate(_ text: String) throws {
        guard BusAddress(arn: text) == nil, RetainedBusARN(text) == nil,
            text.wholeMatch(of: /[A-Za-z0-9._\-\/]+/) == nil
        else { return }
        throw ValidationError(
            "'\(text)' is neither the name nor the ARN of a bus. An ARN ends with event-bus/NAME or event-busv2/NAME/ID."
        )
    }

    /// A name that no bus has stands for a classic one. With `prefersRetained`, a name that both kinds have is no error.
    init(_ text: String, _ calls: SubscriptionCalls, prefersRetained: Bool = false) throws {
        try Self.validate(text)
        if let given = RetainedBusARN(text).map(Self.retained) ?? BusAddress(arn: text).map(Self.classic) {
            self = given
            return
        }
        let classic: BusAddress = BusAddress(region: calls.region, account: calls.account, name: text)
        let found: RetainedBusARN?
        do throws(CallFailure) { found = try Self.retainedBus(named: text, calls) } catch {
            guard error.isUnavailable else { throw error }
            guard !prefersRetained, try Self.exists(classic, calls) != false || error.kind != .denied else {
                throw AdvisedFailure(error.message, "So a retained bus cannot be found by its name. Give its ARN.")
            }
            found = nil
        }
        if let found, !prefersRetained, try Self.exists(classic, calls) == true {
            throw AdvisedFailure(
                "You have a classic and a retained bus \(text). Give the ARN of one:",
                "  \(classic.arn)",
                "  \(found)"
            )
        }
        self = try found.map(Self.retained) ?? Self.subscribed(insteadOf: classic, calls) ?? .classic(classic)
    }

    /// The bus of another account that has the name of a missing own one, and to which the caller subscribes.
    private static func subscribed(insteadOf own: BusAddress, _ calls: SubscriptionCalls) throws -> NamedBus? {
        guard try exists(own, calls) == false else { return nil }
        var arns: [String] = []
        do throws(CallFailure) { arns += try calls.ownSubscribers().map(\.bus) } catch {
            guard error.isUnavailable else { throw error }
        }
        do throws(CallFailure) {
            arns += try calls.inspect("ListRoleBindings", [:], "bindings").compactMap {
                BusAddress.rule(arn: $0["rule"]?.string ?? "")?.bus.arn
            }
        } catch {
            guard error.isUnavailable else { throw error }
        }
        let named: [String] = arns.filter {
            (RetainedBusARN($0)?.name ?? BusAddress(arn: $0)?.name) == own.name
                && ARN($0)?.account != own.account.description
        }
        guard !named.isEmpty else { return nil }
        return try NamedBus(NameChoice.one("bus", named: own.name, among: named) { _ in own.name }, calls)
    }

    var account: AccountID {
        switch self {
        case .classic(let bus): bus.account
        case .retained(let bus): bus.account
        }
    }

    var granting: any GrantingBus {
        switch self {
        case .classic(let bus): bus
        case .retained(let bus): bus
        }
    }

    /// Throws unless it is a retained bus. `use` is the command or option that needs one.
    func retained(for use: String, _ calls: SubscriptionCalls) throws -> RetainedBusARN {
        switch self {
        case .retained(let bus): return bus
        case .classic(let bus):
            let isHere: Bool = bus.account == calls.account && bus.region == calls.region
            guard isHere, try Self.exists(bus, calls) != true else { throw Self.needsRetained(use, bus) }
            let lines: [String] = [
                "Account \(bus.account) has no retained bus \(bus.name) in \(bus.region).",
                "See `busbar bus list`. The bus of another account needs its ARN until you subscribe to it.",
            ]
            let advice: [String] = ResourceSearch(calls.caller).advice(on: bus.name, expecting: [.retainedBus])
            throw AdvisedFailure(lines: lines + advice)
        }
    }

    static func needsRetained(_ use: String, _ bus: BusAddress) -> AdvisedFailure {
        AdvisedFailure(
            "\(use) needs a retained bus, and \(bus.name) is a classic bus, which keeps no events.",
            "Its owner can create a retained one with `busbar bus create`."
        )
    }

    private static func retainedBus(named name: String, _ calls: SubscriptionCalls) throws(CallFailure)
        -> RetainedBusARN?
    {
        guard name.isRetainedName else { return nil }
        return try calls.caller.list(.eventsV2, "ListEventBuses", ["NamePrefix": .string(name)], items: "EventBuses")
            .compactMap { $0.object?["EventBusArn"]?.string.flatMap { RetainedBusARN($0) } }.first { $0.name == name }
    }

    /// Nil if the caller may not know.
    static func exists(_ bus: BusAddress, _ calls: SubscriptionCalls) throws(CallFailure) -> Bool? {
        do { return try calls.read(.events, "DescribeEventBus", ["Name": .string(bus.name)]) != nil } catch {
            guard error.isUnavailable else { throw error }
            return nil
        }
    }
}

extension String {
    /// Whether a retained bus or a subscriber can have this name.
    var isRetainedName: Bool { wholeMatch(of: /[A-Za-z0-9][A-Za-z0-9._\-]{0,255}/) != nil }
}
