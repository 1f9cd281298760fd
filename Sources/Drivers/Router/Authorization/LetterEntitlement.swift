import AccessPolicy
import Accounting
import Arrivals
import Authorization
import Delivery
import EventModel
import RuleCatalog

/// Decides which events of a subscription its dead-letter queue may get: those that only a missing Allow could stop.
///
/// It asks what a delivery would be asked in this cell, so the cells of the owner and of the subscriber each check their part.
/// An instance lives for one turn.
struct LetterEntitlement {
    static let opening: String = "the subscriber was not entitled to the event"

    private let path: IntakePath
    private let context: RouterContext

    init(of sender: EventSender, from origin: BusAddress, to destination: BusAddress, in context: RouterContext) {
        assert(sender.role?.boundUse != nil, "a subscription delivers with a bound role")
        self.context = context
        path = IntakePath(from: origin, to: destination, by: sender)
        path.needsAllow = false
        path.senderMeter = context.ledger[context.hosts(origin.account) ? origin.account : destination.account].work
    }

    /// Nil if the queue may get the event.
    func refusal(of envelope: [UInt8]) -> DeliveryFailure? {
        defer { _ = path.endStep() }
        let event: ArrivingEvent = ArrivingEvent(bytes: envelope, start: 0)
        let policy: String? = context.catalog.state.bus(path.destination)?.policy
        guard var failure = IntakeRules(context: context).denial(event, by: path, policy: policy) else { return nil }
        if !failure.isUndecided { failure.message = failure.message.prefixed(by: "\(Self.opening): ") }
        return failure
    }
}

extension DeliveryFailure {
    /// Whether somebody has stopped the event on purpose. A key that cannot be used may be denied too.
    package var isDenial: Bool {
        let text: String = message.withoutQuotes
        if isKeyPause || code.utf8.starts(with: "KMS".utf8) || isUndecided { return true }
        return code == "NO_PERMISSIONS"
            && (SubscriptionFault(message: text) != nil || GuardrailRefusal(message: text) != nil
                || text.contains(" with an explicit deny in "))
    }
}

extension EventSender {
    /// A rule of another account that delivers with a role of `subscriber`, as the subscriber's cell sees it.
    init(rule: String, role arn: String, of subscriber: AccountID, _ use: BoundUse) {
        var role: AssumedRole = AssumedRole(arn: arn, rule: rule, account: subscriber)
        role.boundUse = use
        // The history names what is proven: the account of the rule.
        self.init(
            subject: .role(arn: arn, session: BusAddress.rule(arn: rule)?.rule ?? "", account: subscriber),
            name: "arn:\(ARN.partition(of: ARN(rule)?.region ?? "")):iam::\(use.ruleAccount):root",
            role: role,
            isRule: true,
            isRoot: false,
            origin: .service(sourceARN: rule, account: use.ruleAccount)
        )
    }
}
