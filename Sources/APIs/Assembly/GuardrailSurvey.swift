import AccessPolicy
import Archiving
import Authorization
import EventModel
import Functions
import Mappings
import Partners
import Pipes
import RetainedBuses
import Router
import SansIO
import Scheduler
import ServiceKit
import StorePorts
import Subscribers

/// Finds the stored routes of this cell that a guardrail would stop. It asks the policy engine as their deliveries do, in
/// short turns, and changes nothing.
package final class GuardrailSurvey {
    package enum Effect: String, Decodable, CaseIterable, Sendable {
        case denied
        /// An organization is unknown.
        case waits
        /// The action and its resource follow from the input of each run.
        case unknown
    }

    package struct Finding: Equatable {
        package let account: AccountID
        package let route: String
        package let target: String
        package let action: String
        package let effect: Effect
        package let reason: String
    }

    package struct Report {
        /// Sorted by account, route and target.
        package var findings: [Finding] = []
        /// How many were found beyond the limit.
        package var others: Int = 0
        /// The routes that the stored guardrail stops as it ``Guardrail/bindsOwnWorkAsRoot``, and the candidate would not.
        package var opened: [Finding] = []
        package var otherOpened: Int = 0
    }

    package static let maximumFindings: Int = 5_000
    private static let maximumOpened: Int = 200

    private let node: AssembledNode
    private let guardrail: Guardrail
    /// Only the candidate, so that no other guardrail hides its refusals.
    private let supposed: GuardrailSet
    /// The stored guardrail of the same name, if it takes Busbar's own work for the root's.
    private let replaced: GuardrailSet?
    /// The routes that these stop in the same way are left out.
    private let baseline: GuardrailSet?
    private var report: Report = Report()
    private var router: EventRouter { node.router }

    package init(of guardrail: Guardrail, beyond baseline: GuardrailSet? = nil, in node: AssembledNode) {
        self.baseline = baseline
        self.node = node
        self.guardrail = guardrail
        supposed = GuardrailSet([guardrail])
        replaced = Self.replaced(by: guardrail, in: node).map { GuardrailSet([$0]) }
    }

    /// The stored guardrail whose meaning changes when it is put again; nil if there is none.
    package static func replaced(by guardrail: Guardrail, in node: AssembledNode) -> Guardrail? {
        guard !guardrail.bindsOwnWorkAsRoot else { return nil }
        return node.router.decider.guardrails[guardrail.name].flatMap { $0.bindsOwnWorkAsRoot ? $0 : nil }
    }

    package func run(completion: @escaping StoreCompletion<Report>) {
        let state: CatalogState = router.catalog.state
        let functions: [AccountID: [FunctionAddress]] = Dictionary(grouping: state.functions.keys, by: \.account)
        state.accounts.sorted()[...].forEachInTurn {
            [self] (account: AccountID, next: @escaping StoreCompletion<Void>) in
            router.clock.yield(for: .account(account), as: "dry run") { [self] in
                survey(account, functions: (functions[account] ?? []).sorted(), completion: next)
            }
        } completion: { [self] (result: Result<Void, StoreError>) in
            report.findings.sort { ($0.account, $0.route, $0.target) < ($1.account, $1.route, $1.target) }
            completion(result.map { report })
        }
    }

    private func survey(_ account: AccountID, functions: [FunctionAddress], completion: @escaping StoreCompletion<Void>)
    {
        let state: CatalogState = router.catalog.state
        var resources: [() -> [StoredRoute]] = []
        for bus in state.storedBuses(of: account) {
            for name in state.ruleNames(on: bus) { resources.append { [node] in node.routes(ofRule: name, on: bus) } }
        }
        for key in node.pipes.table.keys(of: account) { resources.append { [node] in node.routes(ofPipe: key) } }
        for key in node.mappings.table.keys(of: account) { resources.append { [node] in node.routes(ofMapping: key) } }
        for key in node.subscribers.table.keys(of: account) {
            resources.append { [node] in node.routes(ofSubscriber: key) }
        }
        resources += node.busReaders.routes(of: account)
        for binding in router.context.roleBindings.all(of: account) {
            resources.append { [router] in router.targets.routes(of: binding, in: account) }
        }
        for archive in state.archives.keys.filter({ $0.account == account }).sorted(by: { $0.arn < $1.arn }) {
            resources.append { [node] in node.replays.routes(ofArchive: archive) }
        }
        resources.append { [node] in node.replays.routes(ofReplaysOf: account) }
        resources.append { [node] in node.partners.routes(of: account) }
        for function in functions { resources.append { [node] in node.functions.routes(of: function) } }
        router.clock.inPieces(resources[...], for: .account(account)) { [self] routes in
            check(routes())
        } then: { [self] in
            if baseline == nil { checkSources(of: account) }
            guard router.schedules.count(of: account) > 0 else { return completion(.success(())) }
            let visit: (ScheduleAddress, Schedule) -> Void = { [self] in check(router.targets.routes(of: $1, at: $0)) }
            router.schedules.visit(account, visit, completion: completion)
        }
    }

    /// Lists each target of a resource once, with the first action that is refused.
    private func check(_ all: [StoredRoute]) {
        let routes: [StoredRoute] = withoutBaseline(all)
        guard !routes.isEmpty else { return }
        var stopped: Set<TextKey> = []
        router.decider.supposing(supposed) {
            for route in routes where !stopped.contains(TextKey(route.arn + " " + route.target)) {
                guard let ask = route.refusal else {
                    let text: String = "The input of the schedule names what it acts on."
                    if router.decider.isGuarded(route.account) { add(route, .unknown, text) }
                    continue
                }
                guard let text = ask(), let effect = effect(of: text) else { continue }
                stopped.insert(TextKey(route.arn + " " + route.target))
                add(route, effect, text)
            }
        }
        guard let replaced else { return }
        router.decider.supposing(replaced) {
            for route in routes where !stopped.contains(TextKey(route.arn + " " + route.target)) {
                guard let text = route.refusal?(), effect(of: text) == .denied else { continue }
                stopped.insert(TextKey(route.arn + " " + route.target))
                if report.opened.count < Self.maximumOpened {
                    report.opened.append(Finding(route, .denied, text))
                } else {
                    report.otherOpened += 1
                }
            }
        }
    }

    /// Without the routes that the baseline denies, and those that cannot be asked.
    private func withoutBaseline(_ routes: [StoredRoute]) -> [StoredRoute] {
        guard let baseline else { return routes }
        return router.decider.supposing(baseline) {
            routes.filter { route in route.refusal.map { $0().flatMap(GuardrailRefusal.init) == nil } ?? false }
        }
    }

    /// Webhook and MQTT sources report their own refusals.
    private func checkSources(of account: AccountID) {
        let providers: [any OutsideSourceProvider] = [node.webhookSources, node.brokerSources]
        let denial: String = "Guardrail \(guardrail.name) denies "
        router.decider.supposing(supposed) {
            for source in providers.flatMap({ $0.outsideSources(of: account) }) {
                guard let text = source.details.first(where: { $0.utf8.starts(with: denial.utf8) }) else { continue }
                add(
                    StoredRoute(source.arn, of: account, Initiator.action, on: source.bus.arn, refusal: nil),
                    .denied,
                    text
                )
            }
        }
    }

    private func effect(of refusal: String) -> Effect? {
        switch GuardrailRefusal(message: refusal) {
        case .denied(let name)?: name == guardrail.name ? .denied : nil
        case .undecided?: .waits
        case nil: nil
        }
    }

    private func add(_ route: StoredRoute, _ effect: Effect, _ reason: String) {
        guard report.findings.count < Self.maximumFindings else {
            report.others += 1
            return
        }
        report.findings.append(Finding(route, effect, reason))
    }
}

extension GuardrailSurvey.Finding {
    fileprivate init(_ route: StoredRoute, _ effect: GuardrailSurvey.Effect, _ reason: String) {
        self.init(
            account: route.account,
            route: route.arn,
            target: route.target,
            action: route.action,
            effect: effect,
            reason: reason
        )
    }
}

extension GuardrailSurvey.Report {
    /// One line for each route that would open.
    package var openings: [String] {
        let lines: [String] = opened.map {
            "the route from \($0.route) to \($0.target) opens: the guardrail of version 0.4.0 has stopped it"
        }
        return lines.sorted() + (otherOpened > 0 ? ["\(otherOpened) more routes open"] : [])
    }
}
