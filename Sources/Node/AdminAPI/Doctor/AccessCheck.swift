import AccessPolicy
import Authorization
import EventModel
import Router
import SansIO
import ServiceKit
import StorePorts

/// Finds what is stored although it would now be refused, and the targets that an earlier release would have delivered to.
package final class AccessCheck {
    private static let check: String = "access"
    private static let maximumFindings: Int = 100

    private let router: EventRouter
    private let cell: String
    private var found: Set<Finding> = []
    private var state: CatalogState { router.catalog.state }

    package init(_ router: EventRouter, cell: String) {
        self.router = router
        self.cell = cell
    }

    package func run(completion: @escaping ([Finding]) -> Void) {
        let clock: any ClockPort = router.context.clock
        clock.inPieces(router.decider.guardrails.guardrails[...], for: .node, of: 4, examine(_:)) { [self] in
            let rules: [(BusAddress, String)] = state.entries.keys.filter { state.accounts.contains($0.account) }
                .flatMap { bus in state.ruleNames(on: bus).map { (bus, $0) } }
            clock.inPieces(rules[...], for: .node) { [self] bus, name in
                guard let rule = state.rule(name, on: bus), rule.state != .disabled else { return }
                for target in rule.targets {
                    examineAuthor(of: target, rule: name, on: bus)
                    examineGrants(for: target, rule: name, on: bus)
                }
            } then: { [self] in
                examinePlaceholders(completion: completion)
            }
        }
    }

    private func warn(_ subject: String, _ problem: String, remedy: String) {
        found.insert(Finding(.warning, Self.check, subject, problem, remedy: remedy))
    }

    private func examine(_ guardrail: Guardrail) {
        guard let fault = guardrail.deadDeny(in: router) else { return }
        warn(
            "guardrail \(guardrail.name)",
            "it is in force, but \(fault)",
            remedy: "Correct or remove that part, and put the guardrail again."
        )
    }

    private func examineAuthor(of target: Target, rule name: String, on bus: BusAddress) {
        guard let author = state.author(of: target, rule: name, on: bus) else {
            guard target.isSubscribed, target.author == nil, target.subscription == nil else { return }
            return warn(
                bus.ruleARN(name),
                "an unknown account has put its target \(target.id), which delivers as the owner of the bus",
                remedy: "The owner removes the target, or its author puts it again."
            )
        }
        // A withdrawal that names its author is no surprise.
        guard author.isPresumed, let destination = BusAddress(arn: target.arn) else { return }
        let context: RouterContext = router.context
        let work: WorkBudget = context.work(of: bus.account)
        let rule: String = bus.ruleARN(name)
        guard
            let text = context.subscriptions.denial(of: author, rule: rule, target: destination.arn, work: work)
                ?? context.subscriptions.denial(
                    ofRule: rule,
                    of: bus.account,
                    to: destination,
                    asAuthor: author,
                    work: work
                )
        else { return }
        warn(
            rule,
            "its target \(target.id) has no role, counts as that of account \(author.account), and is refused: \(text)",
            remedy: "Allow that account, or remove the target. If it is the owner's, the owner puts it again."
        )
    }

    /// The cell of a resource decides, so a rule that is refused by another cell shows only in its health.
    private func examineGrants(for target: Target, rule name: String, on bus: BusAddress) {
        let queue: String? = target.definition["DeadLetterConfig"]?.object?["Arn"]?.string
        let rule: String = bus.ruleARN(name)
        for case let arn? in [target.definition["RoleArn"] == nil ? target.arn : nil, queue] {
            guard let owner = RuleTarget.owner(ofQueueOrFunction: arn), owner != bus.account,
                state.accounts.contains(owner),
                let action = router.targets.kinds.deliveryAction(to: arn)
            else { continue }
            let request: AccessRequest = AccessRequest(
                subject: .service(name: ServicePrincipal.events, sourceARN: rule, sourceAccount: bus.account),
                action: action,
                resource: router.resources.resource(named: arn, caller: bus.account, region: bus.region),
                origin: .service(sourceARN: rule, account: bus.account)
            )
            guard router.decider.lacksSourceCondition(request, work: router.context.work(of: bus.account)) else {
                continue
            }
            warn(
                arn,
                "it refuses the rule \(rule), because its statement for \(ServicePrincipal.events) names no other account",
                remedy: "Add a statement with that rule as aws:SourceArn, and redrive the rule's letters."
            )
        }
    }

    /// Nothing records who has passed a placeholder, so it is listed wherever a user of the configuration could not do so now.
    private func examinePlaceholders(completion: @escaping ([Finding]) -> Void) {
        let accounts: [AccountID] = state.accounts.filter(router.decider.hasLimitedUserWhoMayPassRoles(in:)).sorted()
        accounts[...].forEachInTurn { [self] (account: AccountID, next: @escaping StoreCompletion<Void>) in
            router.visitRoles(of: account) { [self] role in
                guard router.decider.isPlaceholder(role, in: account) else { return }
                warn(
                    role,
                    "this placeholder role has all rights of its account, and a user without full rights may have passed it",
                    remedy: "Check what uses it. Then create the role, and give it a policy."
                )
            } completion: {
                next($0)
            }
        } completion: { [self] (result: Result<Void, StoreError>) in
            if case .failure(let error) = result {
                warn(cell, "the roles of schedules cannot be read: \(error.message)", remedy: "Check the disk.")
            }
            completion(findings)
        }
    }

    private var findings: [Finding] {
        let sorted: [Finding] = found.sorted { ($0.subject, $0.problem) < ($1.subject, $1.problem) }
        guard sorted.count > Self.maximumFindings else { return sorted }
        let problem: String = "further such resources: \(sorted.count - Self.maximumFindings)"
        let rest: Finding = Finding(
            .warning,
            Self.check,
            cell,
            problem,
            remedy: "Correct those above, and check again."
        )
        return sorted.prefix(Self.maximumFindings) + [rest]
    }
}
