import EventModel
import SansIO
import StackResources

/// What a plan does to the routes and the access that other stacks may share with it. Nothing orders the changes of two stacks
/// other than their sequence, and no route is followed from one to the other.
struct PlanEffects {
    var widensRoutes: Bool = false
    var narrowsRoutes: Bool = false
    var changesSenders: Bool = false
    var removesResources: Bool = false
    var createsResources: Bool = false
    /// The buses on which a rule or an archive loses events, and those on which one may take more. An unknown one is empty.
    var narrowedBuses: Set<TextKey> = []
    var widenedBuses: Set<TextKey> = []
    var access: AccessChange = AccessChange()

    fileprivate func mayLoseEvents(before later: PlanEffects) -> Bool {
        (narrowsRoutes && (later.widensRoutes || later.changesSenders))
            || (changesSenders && (later.widensRoutes || later.narrowsRoutes))
    }

    fileprivate func mayLiftDeny(before later: PlanEffects) -> Bool {
        if access.removesDeny, later.removesResources { return true }
        if removesResources || createsResources, later.access.addsDeny { return true }
        return access.mayGrantMore && later.access.mayGrantLess
            && AccessChange(uniting: [access, later.access]).mixesDirections
    }
}

extension Planner {
    func effects(deleting deleted: [Entry], writes: [AccessWrite], senders: [ChangedSender]) -> PlanEffects {
        let dropsReceiver: Bool = deleted.contains { $0.identity != nil && forwarding.route(of: $0).bus != nil }
        // What a reader deletes depends on its filters, and on what its function reports.
        let dropsReader: Bool = senders.contains {
            FilteredReader(of: $0.entry.type, $0.entry.earliest.properties) != nil
        }
        let changesReports: Bool = steps.contains { $0.changed.contains("FunctionResponseTypes") }
        let narrows: Bool = steps.contains { $0.narrowsRoute || $0.matching?.changesTargets == true }
        return PlanEffects(
            widensRoutes: changesReports || steps.contains(where: \.widensRoute),
            narrowsRoutes: dropsReceiver || dropsReader || changesReports || narrows,
            changesSenders: !senders.isEmpty,
            removesResources: !leavingSubjects.isEmpty,
            createsResources: steps.contains { $0.isNew && (Activity.holdsData($0.entry.type) || $0.isUsableAtOnce) },
            narrowedBuses: Set(
                steps.filter(\.narrowsRoute).compactMap(\.route.bus)
                    + deleted.compactMap { forwarding.route(of: $0).bus }
            ),
            widenedBuses: Set(steps.filter(\.widensRoute).compactMap(\.route.bus)),
            access: AccessChange(uniting: writes.map(\.access))
        )
    }
}

extension StackPlan {
    /// Whether another stack of its app may have to take something over first.
    package var mayHandOver: Bool { !effects.narrowedBuses.isEmpty || effects.access.removesDeny }

    /// For the plan of a stack of the same app that is not deployed with it.
    package func withRisks(leavingOut other: StackPlan) -> StackPlan {
        let taken: Set<TextKey> = other.effects.widenedBuses
        let losesEvents: Bool = effects.narrowedBuses.contains { taken.contains($0) || taken.contains(TextKey("")) }
        guard losesEvents || (effects.access.removesDeny && other.effects.access.addsDeny) else { return self }
        var result: StackPlan = self
        result.risks.append(
            "\(name) gives up \(losesEvents ? "events" : "a Deny") that \(other.name) may be about to take over. "
                + "To avoid that, deploy \(other.name) first."
        )
        return result
    }
}

extension [StackPlan] {
    /// For the plans of an app, in the order of their execution.
    package func withRisksOfSequence() -> [StackPlan] {
        enumerated().map { (index: Int, plan: StackPlan) -> StackPlan in
            var result: StackPlan = plan
            for later in self[(index + 1)...] {
                let advice: String = "To avoid that, deploy one stack at a time with --stack, and begin with"
                if plan.effects.mayLoseEvents(before: later.effects) {
                    result.risks.append(
                        "\(plan.name) changes senders or rules before \(later.name) does, so events may find no rule in between. "
                            + "\(advice) what adds to rules and filters. Change senders next, and narrow or remove rules last. "
                            + "A new export that the first step needs takes a deployment of its own."
                    )
                }
                if plan.effects.mayLiftDeny(before: later.effects) {
                    result.risks.append(
                        "\(plan.name) changes access or resources before \(later.name) does, so a Deny may be missing in between. "
                            + "\(advice) what adds Denies. Remove Denies last."
                    )
                }
            }
            return result
        }
    }
}
