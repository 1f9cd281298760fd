import AccessPolicy
import Authorization
import EventModel
import MQTT
import Router
import SansIO
import ServiceKit

/// What `busbar source show`, the map, the doctor and the metrics tell about MQTT sources.
extension BrokerSourceCatalog: OutsideSourceProvider {
    package func state(of key: ResourceKey) -> BrokerSourceState { runners[key]?.state ?? .stopped }

    package func activity(of key: ResourceKey) -> BrokerSourceActivity? { runners[key]?.intake.activity }

    /// How long the broker keeps the session without a connection; nil if it has named no limit.
    package func sessionExpirySeconds(of key: ResourceKey) -> UInt32? { runners[key]?.sessionExpirySeconds }

    /// How many sources are in each state, and how many have met a problem.
    package var counts: (states: [BrokerSourceState: Int], troubled: Int) {
        (
            runners.values.reduce(into: [:]) { $0[$1.state, default: 0] += 1 },
            runners.values.count { !$0.problems.isEmpty }
        )
    }

    /// What the source has met, and what its next message would meet. Policies are asked only while the budget lasts.
    package func problems(of key: ResourceKey, work: WorkBudget) -> [String] {
        guard let runner = runners[key] else { return [] }
        let met = runner.problems
        return met + foreseenProblems(of: runner.route, work: work).filter { !met.contains($0) }
    }

    /// The first sources with problems, by ARN.
    package func troubledSources(limit: Int) -> [(arn: String, problems: [String])] {
        let work: WorkBudget = WorkBudget.ownerless
        var found: [(arn: String, problems: [String])] = []
        for key in keys where found.count < limit && state(of: key) != .stopped {
            let problems: [String] =
                state(of: key) == .paused ? runners[key]?.problems ?? [] : self.problems(of: key, work: work)
            if let arn = runners[key]?.route.arn, !problems.isEmpty { found.append((arn, problems)) }
        }
        return found
    }

    package func outsideSources(of account: AccountID) -> [OutsideSource] {
        let work = ports.context.work(of: account)
        return table.keys(of: account).compactMap { key in
            guard let runner = runners[key] else { return nil }
            let (route, settings) = (runner.route, runner.route.record.settings)
            let summary =
                "\(settings.topics.joined(separator: ", ")) at \(route.record.access.url), events of \(settings.source)"
            return OutsideSource(
                arn: route.arn,
                kind: BrokerSource.kindName,
                bus: route.bus,
                isOpen: [.subscribed, .connected].contains(runner.state) && closure(of: route, work: work) == nil,
                details: [summary] + (route.record.isPaused ? ["The source is paused"] : [])
                    + problems(of: key, work: work)
            )
        }
    }

    private func foreseenProblems(of route: SourceRoute, work: WorkBudget) -> [String] {
        var problems = closure(of: route, work: work).map { [$0] } ?? []
        guard work.total <= WorkBudget.lowMark else { return problems }
        switch SourceLetters(route: route, ports: ports).obstacle(work: work) {
        case .refused(let reason)?, .delayed(let reason)?: if !work.isExhausted { problems.append(reason) }
        case .written?, .kept?, nil: break
        }
        return problems
    }

    /// Why the bus takes no event of the source.
    private func closure(of route: SourceRoute, work: WorkBudget) -> String? {
        guard ports.context.catalog.state.bus(route.bus) != nil else { return route.missingBus }
        let settings = route.record.settings
        var request = IntakePath(to: route.bus, by: route.sender)
            .request(sources: [settings.source], detailTypes: [settings.detailType], ports.context.resources)
        request.needsAllow = false
        guard request.policy != nil || ports.context.isGuarded(route.bus.account), work.total <= WorkBudget.lowMark,
            case .denied(let text) = ports.decider.decide(request, work: work),
            !work.isExhausted
        else { return nil }
        return "\(GuardrailRefusal.denier(in: text) ?? "The policy of the bus") denies its events"
    }
}
