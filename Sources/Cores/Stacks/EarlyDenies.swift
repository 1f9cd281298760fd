import EventModel
import SansIO
import StackResources
import StackTemplates
import TemplateTree

/// A Deny comes before the new resources that it names. Their ARNs follow from their names, so it need not wait for them.
extension Planner {
    private static let policyProperties: [String] = ["Policies", "PolicyDocument"] + Placement.holderLists

    /// Notes the ARN that a step's new resource will have.
    mutating func predictARN(of step: Step, _ wanted: Wanted) {
        guard step.kind == .create, let property = step.resource.type.schema.naming?.property,
            let name = wanted.known[property]?.string
        else { return }
        let site: ResourceSite = survey.inspector.site
        let place: String = "\(site.region):\(site.account)"
        let path: String? = wanted.unknown.contains("Path") ? nil : wanted.known["Path"]?.string ?? "/"
        let tail: String? =
            switch step.entry.type {
            case "AWS::SQS::Queue": "sqs:\(place):\(name)"
            case "AWS::Events::EventBus": "events:\(place):event-bus/\(name)"
            case Activity.archive: "events:\(place):archive/\(name)"
            case Activity.function: "lambda:\(place):function:\(name)"
            case "AWS::Logs::LogGroup": "logs:\(place):log-group:\(name):*"
            case "AWS::IAM::Role": path.map { "iam::\(site.account):role\($0)\(name)" }
            default: nil
            }
        guard let tail else { return }
        let isNamedByRef: Bool = step.entry.type != "AWS::SQS::Queue"
        predictions.append(
            Prediction(
                logicalID: step.resource.logicalID,
                reference: isNamedByRef ? name : nil,
                arn: "arn:\(site.partition):\(tail)"
            )
        )
    }

    /// Whether the step gives existing identities a Deny, and needs nothing but predictions of what the deployment changes.
    func canPrecedeAll(_ step: Step) -> Bool {
        guard step.hasAccountWideDenies, step.access.addsDeny, !step.access.removesDeny,
            step.obstacles.isEmpty, step.changed.allSatisfy(Self.policyProperties.contains),
            !step.hasOnlyNewHolders, step.newNeeds.isDisjoint(with: holderIDs(of: step))
        else { return false }
        let predicted: [String] = predictions.map(\.logicalID)
        let source: TemplateResource = step.resource.source
        let pending: [Step] = steps.filter { $0.change != nil && source.dependencies.contains($0.resource.logicalID) }
        guard
            pending.allSatisfy({ (need: Step) -> Bool in
                let id: String = need.resource.logicalID
                return !source.dependsOn.contains(id)
                    && (need.kind == .create ? predicted.contains(id) : !need.changesARN)
            })
        else { return false }
        do throws(TemplateErrors) {
            let values: KnownValues = existing.adding(predictions)
            return try blueprint.wanted(step.resource, as: step.entry, given: values, at: survey.inspector.site).unknown
                .isEmpty
        } catch {
            return false
        }
    }

    /// The logical ids of the queues, buses and identities to which a policy is attached.
    func holderIDs(of step: Step) -> [String] {
        guard Activity.grantsAccess(step.entry.type) else { return [] }
        let nodes: [TemplateNode] = (Placement.parentProperties + ["Queue"]).compactMap { step.resource.properties[$0] }
        return nodes.flatMap(blueprint.references).map(\.logicalID)
    }

    /// For steps in the order of their execution: the new resources that can be used before a Deny that is meant for them.
    func risksOfLateDenies(in ordered: [Step]) -> [String] {
        let closed: Set<TextKey> = Set(ordered.closedQueues.map(\.key))
        var guarded: Set<TextKey> = []
        var risks: [String] = []
        for (index, step) in ordered.enumerated() where step.change != nil && !step.isEarly {
            let isOfIAM: Bool = step.hasAccountWideDenies
            guard step.access.addsDeny || (isOfIAM && step.kind == .create && !step.denies.isEmpty) else { continue }
            let text: String = JSONValue.array(step.denies).text
            let spelled: [String] = predictions.filter { text.contains($0.arn + "\"") }.map(\.logicalID)
            let named: [String] = blueprint.referencesInDenies(of: step.resource.properties).map(\.logicalID) + spelled
            let holders: [String] = holderIDs(of: step)
            let bindsExisting: Bool =
                isOfIAM && (!step.hasOnlyNewHolders || isLinked([step.resource.logicalID] + holders))
            // A new bus has no rules yet, and a new queue is closed or flagged below.
            let guardsOnlyNew: Bool = step.hasOnlyNewHolders && Activity.mergesStatements(step.entry.type)
            let hasPattern: Bool =
                !step.hasOnlyNewHolders || bindsExisting ? step.newDenies.contains(where: \.mayDenyWithoutName) : false
            // A new managed policy takes effect with its last attachment.
            let attachment: Int? = ordered.lastIndex {
                $0.entry.type.hasBytePrefix("AWS::IAM::") && $0.access.addsLink
                    && $0.newNeeds.contains(step.resource.logicalID)
            }
            let earlier: ArraySlice<Step> = ordered[..<max(index, attachment ?? 0)]
            let late: [Step] = earlier.filter { (new: Step) -> Bool in
                let id: String = new.resource.logicalID
                guard new.kind == .create, id != step.resource.logicalID,
                    hasPattern || named.contains(id) || holders.contains(id)
                else { return false }
                if new.isAssumable, holders.contains(id),
                    earlier.contains(where: {
                        $0.access.addsAllow && $0.entry.key != step.entry.key && holderIDs(of: $0).contains(id)
                    })
                {
                    return true
                }
                if new.isUsableAtOnce { return step.access.addsDeny && !guardsOnlyNew }
                // A closed queue opens with its first Deny.
                if step.guardedQueues.contains(id) {
                    return !closed.contains(new.entry.key) || !guarded.insert(new.entry.key).inserted
                }
                // A new identity gets its Denies before its Allows.
                return bindsExisting && Activity.holdsData(new.entry.type) && new.entry.type != "AWS::KMS::Key"
            }
            guard !late.isEmpty else { continue }
            risks.append(
                "These would be usable before the Deny of \(step.resource.logicalID) is written: "
                    + "\(late.map(\.resource.logicalID).joined(separator: ", ")). To avoid that, give a new role its Allows in a separate policy. "
                    + "Give a new queue all its Denies in one policy, and a dead-letter queue one of its own without Allows. "
                    + "Add the Denies of existing identities in a policy without Allows that lists only them."
            )
        }
        return risks
    }

    /// Whether an existing identity gets one of these new resources as an attachment, a boundary or a group.
    private func isLinked(_ ids: [String]) -> Bool {
        steps.contains { $0.entry.type.hasBytePrefix("AWS::IAM::") && !$0.isNew && !$0.newNeeds.isDisjoint(with: ids) }
    }
}

/// What `Ref` and the attribute `Arn` will give for a resource that is not created yet.
struct Prediction {
    let logicalID: String
    let reference: String?
    let arn: String
}

extension Step {
    /// Whether its Denies can name a resource that does not exist yet.
    fileprivate var hasAccountWideDenies: Bool {
        entry.type.hasBytePrefix("AWS::IAM::") || entry.type == "AWS::Logs::ResourcePolicy"
    }

    fileprivate var newDenies: [JSONValue] {
        let former: [JSONValue] = kind == .create ? [] : JSONValue.object(entry.earliest.properties).denyStatements
        return denies.filter { !former.contains($0) }
    }

    /// Whether it is a new role that somebody outside the stack may assume.
    var isAssumable: Bool {
        guard kind == .create, entry.type == "AWS::IAM::Role" else { return false }
        let trustsOthers: Bool = (goal["AssumeRolePolicyDocument"]?.statements ?? []).contains {
            $0.object?["Principal"]?.object?.members.allSatisfy { $0.key == "Service" } != true
        }
        // A rule or a function can name a role before it exists.
        return trustsOthers || resource.properties["RoleName"] != nil || entry.identity != nil
    }

    /// Whether such a role has Allows of its own.
    var isUsableAtOnce: Bool {
        isAssumable
            && (goal["ManagedPolicyArns"]?.isBlank == false
                || (goal["Policies"]?.statements ?? []).contains { $0.denyStatements.isEmpty })
    }
}

extension JSONValue {
    /// For a Deny: whether it may apply to a new resource or role that it does not name.
    fileprivate var mayDenyWithoutName: Bool {
        let principal: JSONValue? = object?["Principal"]
        guard principal != nil || object?["NotPrincipal"] != nil else { return isKnown && mayDenyByPattern }
        return principal?.text.contains("*") != false
    }
}

extension [Step] {
    /// Moves the early steps to the front, and the Denies of a new queue before the resources that would use it.
    func withEarlyDenies() -> [Step] {
        let hasLateDeny: Bool = contains { (step: Step) -> Bool in
            // An identity, a bus or a key that an interrupted command has created got its Denies with it.
            let isResumed: Bool = step.isNew && step.changed.isEmpty && !Activity.grantsAccess(step.entry.type)
            return !step.isEarly && step.access.addsDeny && !isResumed
        }
        var steps: [Step] = self
        // An Allow still follows all Denies.
        for index in indices where hasLateDeny && self[index].access.addsAllow { steps[index].isEarly = false }
        let early: [Step] = steps.filter(\.isEarly)
        var result: [Step] = early.filter { !$0.access.addsAllow } + early.filter(\.access.addsAllow)
        for step in steps where !step.isEarly {
            let isOnlyDenying: Bool = step.kind == .create && step.hasOnlyNewHolders && !step.access.addsAllow
            let needs: [String] = step.resource.source.dependencies
            guard isOnlyDenying, !step.guardedQueues.isEmpty,
                let last = result.lastIndex(where: { needs.contains($0.resource.logicalID) })
            else {
                result.append(step)
                continue
            }
            result.insert(step, at: last + 1)
        }
        return result
    }
}

extension Blueprint {
    /// The references within the statements whose effect is not Allow.
    fileprivate func referencesInDenies(of node: TemplateNode) -> [ResourceReference] {
        if let effect = node["Effect"] { return effect.value.string == "Allow" ? [] : references(in: node) }
        return (node.list ?? node.members?.map(\.value) ?? []).flatMap(referencesInDenies)
    }
}
