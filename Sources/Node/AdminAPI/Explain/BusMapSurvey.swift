import AccessPolicy
import Authorization
import EventModel
import Explain
import NodeCluster
import Router
import SansIO

/// Makes a ``BusMap`` in short turns, because one bus can take thousands of decisions, each with a policy to compile.
///
/// It passes each bus twice: to learn the questions, and with their answers.
final class BusMapSurvey {
    private let router: EventRouter
    private let explainer: Explainer
    private let links: any AccountLinks
    private let providers: [any OutsideSourceProvider]
    private let state: CatalogState
    private let blank: BusMap
    private var map: BusMap
    private var pending: ArraySlice<(BusAddress, Bus)>

    init(
        _ router: EventRouter,
        _ explainer: Explainer,
        links: any AccountLinks,
        providers: [any OutsideSourceProvider],
        filter: BusMapFilter
    ) {
        self.router = router
        self.explainer = explainer
        self.links = links
        self.providers = providers
        state = router.catalog.state
        blank = BusMap(links: links, filter: filter)
        map = blank
        pending = ArraySlice(state.storedBuses.map { ($0, $1) })
    }

    func run(completion: @escaping (BusMap) -> Void) {
        guard !map.isCutOff, let (address, bus) = pending.popFirst() else { return addSources(completion: completion) }
        let owner: WorkOwner = .account(address.account)
        var questions: [AccessQuestion] = []
        var answers: [AccessExplanation?] = []
        var draft: BusMap = blank
        draft.add(bus, at: address, state, links, isStopped: { _, _ in false }) { question in
            questions.append(question)
            return nil
        }
        router.clock.inPieces(questions[...], for: owner) { [self] question in
            answers.append(answer(question))
        } then: { [self] in
            var next: Int = 0
            let isStopped: (Target, String) -> Bool = { [context = router.context] target, rule in
                context.subscriptions.refusal(
                    of: target,
                    rule: rule,
                    on: address,
                    work: context.work(of: address.account)
                )
                .map { !GuardrailRefusal.isUndecided($0.text) } ?? false
            }
            map.add(bus, at: address, state, links, isStopped: isStopped) { question in
                // The questions differ only if an account has moved meanwhile.
                guard let index = questions[next...].firstIndex(of: question) else { return answer(question) }
                next = index + 1
                return answers[index]
            }
            router.clock.yield(for: owner) { [self] in run(completion: completion) }
        }
    }

    /// Nil for a malformed principal or resource, which has no route.
    private func answer(_ question: AccessQuestion) -> AccessExplanation? {
        if let text = denialInSendingCell(of: question) { return AccessExplanation(verdict: .denied(text), lines: []) }
        var explanation: AccessExplanation? = try? explainer.explain(question)
        // The map quotes conditions only for buses.
        if BusAddress(arn: question.resource) == nil { explanation?.lines = [] }
        return explanation
    }

    /// The guardrails of an account bind it in its own cell, so a decision of this cell leaves them out.
    private func denialInSendingCell(of question: AccessQuestion) -> String? {
        guard let bus = BusAddress(arn: question.resource), let account = AccountID(owning: question.principal),
            !state.accounts.contains(account), router.decider.isGuarded(account)
        else { return nil }
        let request: AccessRequest = AccessRequest(
            subject: .root(of: account),
            action: question.action,
            resource: router.resources.bus(bus).resource,
            origin: .ownWork(in: bus.region)
        )
        let work: WorkBudget = router.context.work(of: bus.account)
        let text: String? = router.decider.guardrailRefusal(of: request, only: .serviceControl, work: work)
        return text.flatMap { GuardrailRefusal.isUndecided($0) ? nil : $0 }
    }

    private func addSources(completion: @escaping (BusMap) -> Void) {
        let filter: BusMapFilter = map.filter
        let accounts: [AccountID] = state.accounts.filter { (filter.account ?? $0) == $0 }.sorted()
        var sources: [OutsideSource] = []
        router.clock.inPieces(accounts[...], for: .node) { [self] account in
            guard !map.isCutOff, sources.count <= BusMap.maximumRoutes else { return }
            sources += providers.flatMap { $0.outsideSources(of: account) }.filter { filter.matches($0.bus) }
        } then: { [self] in
            map.add(sources)
            completion(map)
        }
    }
}
