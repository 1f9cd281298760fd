import Authorization
import Delivery
import Encryption
import EventModel
import KeyManagement
import SansIO
import StorePorts

/// Decides for one response whether its reader may see events, and text that can quote them (decision 70).
package final class PayloadViewer {
    /// Where the payload comes from that a text may quote.
    package enum Origin {
        /// An event for a bus. The key of the bus decides too.
        case intake(BusAddress)
        /// A delivery of a rule on a bus. Here and below, text about data under a key was sealed when it was recorded.
        case delivery(BusAddress)
        /// Any bus of the reader's account and region, as for the messages of a queue.
        case anyBus
        /// The input of a schedule, which has no hidden fields.
        case schedule

        /// The origin of deliveries, by the ARN of their rule or schedule group.
        package init(rule arn: String) {
            if let place = BusAddress.rule(arn: arn), place.rule != TargetRevision.invocationRule {
                self = .delivery(place.bus)
            } else {
                self = ARN(arn)?.service == "scheduler" ? .schedule : .anyBus
            }
        }
    }

    private let context: RouterContext
    /// Nil for the operator, from whom no policy hides anything.
    private let reader: PayloadReader?
    private var verdicts: [BusAddress?: Bool] = [:]
    /// While ``render(_:then:)`` tries its closure: the verdicts that it has lacked.
    private var missing: [BusAddress?]?

    init(_ context: RouterContext, reader: PayloadReader?) {
        self.context = context
        self.reader = reader
    }

    /// Runs `make`, which must change nothing, once the policies that it needs are decided. That may take several turns.
    package func render<Value>(_ make: @escaping () -> Value, then: @escaping (Value) -> Void) {
        missing = []
        let value: Value = make()
        let buses: [BusAddress?] = missing ?? []
        missing = nil
        guard let reader, !buses.isEmpty else { return then(value) }
        guard buses.contains(nil) else { return decide(buses, for: reader) { then(make()) } }
        if reader.hidesFields(.all(of: reader.account, in: reader.region)) { verdicts[nil] = false }
        context.clock.inPieces(busesWithPolicies(of: reader)[...], for: .account(reader.account)) { [self] bus in
            if verdicts[nil] == nil, !seesEvents(of: bus) { verdicts[nil] = false }
        } then: { [self] in
            decide(buses, for: reader) { then(make()) }
        }
    }

    private func decide(_ buses: [BusAddress?], for reader: PayloadReader, then: @escaping () -> Void) {
        context.clock.inPieces(
            buses[...],
            for: .account(reader.account),
            { [self] in _ = seesEvents(of: $0) },
            then: then
        )
    }

    /// A text as the reader may see it.
    package func show(_ text: QuotingText, from origin: Origin) -> String {
        guard text.mayQuote, let protection = protection(of: origin) else { return text.exposed(for: .viewer) }
        return text.hidden(by: protection)
    }

    /// The code of a failure, and its message as the reader may see it.
    package func show(_ failure: DeliveryFailure, from origin: Origin) -> String {
        "\(failure.code): \(show(failure.message, from: origin))"
    }

    /// Whether the reader is the operator, or belongs to an account.
    package func speaks(for account: AccountID?) -> Bool { reader == nil || reader?.account == account }

    /// Whether no policy hides fields of the events of a bus. Nil stands for any bus of the reader's account and region.
    package func seesEvents(of bus: BusAddress?) -> Bool {
        guard let reader else { return true }
        if let known = verdicts[bus] { return known }
        guard missing == nil else {
            missing?.append(bus)
            return false
        }
        let seesPresent: Bool =
            bus.map { !reader.hidesFields(context.resources.bus($0).resource) } ?? seesEveryBus(reader)
        let verdict: Bool = seesPresent && !isHiddenByDeleted(bus, from: reader)
        verdicts[bus] = verdict
        return verdict
    }

    private func protection(of origin: Origin) -> QuotingText.Protection? {
        switch origin {
        case .intake(let bus):
            // The key of a deleted bus is not known any more.
            guard context.catalog.state.bus(bus) != nil else { return .unknown }
            guard canDecrypt(bus) else { return .key }
            return seesEvents(of: bus) ? nil : .policy
        case .delivery(let bus): return seesEvents(of: bus) ? nil : .policy
        case .anyBus: return seesEvents(of: nil) ? nil : .policy
        case .schedule: return nil
        }
    }

    private func canDecrypt(_ bus: BusAddress) -> Bool {
        guard let key = context.keys.key(of: bus.keyed) else { return true }
        guard let reader else { return context.keys.fault(of: key) == nil }
        guard let user = reader.keyUser else { return false }
        return context.keys.fault(of: key, .receive, for: .bus(bus.arn), by: user) == nil
    }

    /// Nobody can change the policy of a deleted bus, so it does not hold for the owner's root.
    private func isHiddenByDeleted(_ bus: BusAddress?, from reader: PayloadReader) -> Bool {
        let owner: AccountID = bus?.account ?? reader.account
        guard !reader.isRoot || reader.account != owner else { return false }
        return context.deletedBuses.contains(
            named: bus?.name,
            of: owner,
            in: bus?.region ?? reader.region,
            where: reader.hidesFields
        )
    }

    private func seesEveryBus(_ reader: PayloadReader) -> Bool {
        guard !reader.hidesFields(.all(of: reader.account, in: reader.region)) else { return false }
        return busesWithPolicies(of: reader).allSatisfy { seesEvents(of: $0) }
    }

    private func busesWithPolicies(of reader: PayloadReader) -> [BusAddress] {
        let isGuarded: Bool = context.decider.isGuarded(reader.account)
        return context.catalog.state.busNames(of: reader.account, region: reader.region)
            .map { BusAddress(region: reader.region, account: reader.account, name: $0) }
            .filter { isGuarded || context.catalog.state.bus($0)?.policy != nil }
    }
}
