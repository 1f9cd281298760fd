import EventModel
import SansIO
import StackResources

/// The Denies and rules that a plan gives up and gains. Nothing orders the changes of two stacks other than their sequence.
struct PlanEffects {
    struct Part {
        /// Such as "the rule Orders".
        let title: String
        /// A Deny without its `Sid`, or the bus and the pattern of a rule.
        let content: JSONValue
    }

    var lost: [Part] = []
    var gained: [Part] = []

    fileprivate static func parts(of entry: Entry, in properties: JSONObject) -> [Part] {
        if entry.type == Activity.rule, let pattern = properties["EventPattern"] {
            let content: JSONValue = .array([properties["EventBusName"] ?? "default", pattern])
            return [Part(title: "the rule \(entry.logicalID)", content: content)]
        }
        return JSONValue.object(properties).denyStatements.map {
            Part(title: NamedDeny(statement: $0, carrier: entry).title, content: $0.withoutSid)
        }
    }
}

extension Planner {
    var effects: PlanEffects {
        let changed: [Step] = steps.filter { $0.change != nil }
        let formers: [Entry] = leavingEntries.filter(survey.deletes) + changed.filter { !$0.isNew }.map(\.entry)
        let before: [PlanEffects.Part] = formers.flatMap { PlanEffects.parts(of: $0, in: $0.earliest.properties) }
        let after: [PlanEffects.Part] = changed.flatMap { PlanEffects.parts(of: $0.entry, in: $0.goal) }
        return PlanEffects(
            lost: before.filter { !after.map(\.content).contains($0.content) },
            gained: after.filter { !before.map(\.content).contains($0.content) }
        )
    }
}

extension StackPlan {
    /// Whether another stack of its app may have to take something over first.
    package var mayHandOver: Bool { !effects.lost.isEmpty }

    /// For the plan of a stack of the same app that is deployed later, or not at all.
    package func withRisks(leavingOut other: StackPlan) -> StackPlan {
        var result: StackPlan = self
        for part in effects.lost where other.effects.gained.contains(where: { $0.content == part.content }) {
            result.risks.append(
                "\(name) gives up \(part.title) before \(other.name) has it. To avoid that, deploy \(other.name) first, with --stack."
            )
        }
        return result
    }
}

extension [StackPlan] {
    /// For the plans of an app, in the order of their execution.
    package func withRisksOfSequence() -> [StackPlan] {
        enumerated().map { (index: Int, plan: StackPlan) -> StackPlan in
            self[(index + 1)...].reduce(plan) { $0.withRisks(leavingOut: $1) }
        }
    }
}
