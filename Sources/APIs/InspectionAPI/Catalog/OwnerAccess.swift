import AWSWire
import Authorization
import BusFeeds
import EventModel
import EventsV2API
import KeyManagement
import RetainedBuses
import Router
import SansIO
import StorePorts

/// What the policy of a bus and the guardrails of its owner say about an asker. It keeps no answer.
struct OwnerAccess {
    let router: EventRouter
    let scope: RetainedScope
    let asker: Asker

    var context: RouterContext { router.context }
    /// The shard remembers each owner of turns, so accounts of other cells share theirs.
    var payer: WorkOwner { .account(context.hosts(asker.account) ? asker.account : nil) }
    var work: WorkBudget { context.work(about: asker.account) }

    /// Stands for the rule that an account would subscribe with.
    static func ruleName(of account: AccountID) -> String { account.description }

    /// Stands for the bus to which that rule would deliver.
    static func destination(of account: AccountID, from bus: BusAddress) -> BusAddress {
        BusAddress(region: bus.region, account: account, name: BusAddress.defaultName)
    }

    func requireActive(_ bus: CatalogBus) throws(AWSError) {
        guard context.hosts(bus.account), context.isPaused(bus.account) else { return }
        let text: String = context.suspensionNotice(of: bus.account) ?? CallHandlers.pausedText(bus.account)
        throw AWSError(.serviceUnavailable, text)
    }

    func requireExisting(_ bus: BusAddress) throws(AWSError) {
        guard router.catalog.state.bus(bus) == nil else { return }
        throw AWSError(.resourceNotFound, "Event bus \(bus.name) does not exist.")
    }

    /// What the asker would get with a subscriber. It holds during this turn.
    func entitlement(on bus: RetainedBusARN) throws(AWSError) -> Entitlement {
        do throws(FeedRefusal) { return try scope.readers.entitlement(of: asker.author, on: bus) } catch {
            throw Self.error(error)
        }
    }

    static func error(_ refusal: FeedRefusal) -> AWSError {
        AWSError(refusal.code == .denied ? .accessDenied : .serviceUnavailable, refusal.message)
    }

    /// Why the asker may not subscribe to some events of a classic bus, or to all; nil if it may.
    func refusal(toSubscribeTo bus: BusAddress, _ events: EventChoice) -> String? {
        guard bus.account != asker.account else { return nil }
        let name: String = Self.ruleName(of: asker.account)
        let rule: PolicyResource = router.resources.rule(name, on: bus, caller: asker.account).resource
        let destination: BusAddress = Self.destination(of: asker.account, from: bus)
        let questions: [(action: String, keys: ConditionValues)] = [
            ("events:PutRule", []), ("events:PutTargets", [("events:TargetArn", [destination.arn])]),
        ]
        for (action, keys) in questions {
            let request: AccessRequest = events.request(
                by: asker.subject,
                action: action,
                on: rule,
                from: .node(in: bus.region),
                keys: keys
            )
            if case .denied(let text) = context.decider.decide(request, work: work) { return text }
        }
        guard events == .any else {
            return context.subscriptions.guardrailRefusal(ofRule: name, on: bus, to: destination, work: work)?.text
        }
        return BusHop(rule: rule.arn, of: bus.account, to: destination).refusalToLeave(in: context, work: work)
    }

    func maySubscribe(to bus: CatalogBus) -> Bool {
        switch bus {
        case .classic(let address): return refusal(toSubscribeTo: address, .some) == nil
        case .retained(let arn):
            if case .success = Result(catching: { try entitlement(on: arn) }) { return true }
            return false
        }
    }

    /// Without `needsAllow`, only a Deny refuses the action. The asker's cell has decided about its own buses.
    func require(_ action: String, on bus: CatalogBus, keys: ConditionValues = [], needsAllow: Bool) throws(AWSError) {
        guard bus.account != asker.account else { return }
        var request: AccessRequest = AccessRequest(
            subject: asker.subject,
            action: action,
            resource: bus.resource(router, scope),
            origin: .node(in: bus.region),
            keys: keys
        )
        request.needsAllow = needsAllow
        if case .denied(let text) = context.decider.decide(request, work: work) { throw AWSError(.accessDenied, text) }
    }

    /// Throws if the bus has a key that is disabled, or that the asker is denied.
    func requireKey(of bus: CatalogBus) throws(AWSError) {
        guard let key = context.keys.key(of: bus.keyed) else { return }
        if let fault = context.keys.fault(of: key) { throw AWSError(.illegalStatus, fault.message) }
        guard bus.account != asker.account else { return }
        let user: KeyUser = KeyUser(asker.subject, from: .node(in: bus.region), work: work)
        if let text = context.keys.denial(of: .receive, to: key, for: .bus(bus.arn), by: user) {
            throw AWSError(.accessDenied, text)
        }
    }
}
