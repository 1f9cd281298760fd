import EventModel
import SansIO
import StackResources
import StackTemplates

/// What a deployment does for one resource of the template. Its properties are evaluated again when its turn comes.
struct Step {
    enum Kind: Equatable {
        case create
        /// Also if the record shows no difference: to repair drift, or to finish what was interrupted.
        case update
        /// An update if the properties turn out to differ from the record's.
        case compare
    }

    /// Stands for a value that is not known yet. Null would match any former value.
    static let unknownValue: String = "\u{1}"

    let resource: Declared
    /// The entry that the resource has, or gets.
    var entry: Entry
    var kind: Kind
    /// Nil if the plan expects none.
    var change: StackChange?
    /// As the plan has found it.
    var live: LiveResource?
    /// What earlier commands have left in the place of the resource, and is deleted first.
    var obstacles: [TextKey] = []
    /// Whether the plan has found the place empty, and nobody else would choose it.
    var isPlaceReserved: Bool = false
    /// Whether it comes before all others, and is evaluated with the deployment's predictions.
    var isEarly: Bool = false
    /// Whether it is created without being started.
    var isBraked: Bool = false
    /// Empty if the plan expects no change.
    var route: Route = Route()
    /// For a function whose code changes: the buses to which that may send new kinds of events.
    var busesOfCode: Set<TextKey> = []
    var access: AccessChange = AccessChange()
    /// The properties that the template gives it if it changes, with ``unknownValue`` for what is not known yet.
    var goal: JSONObject = [:]
    /// The Denies that the template gives it.
    var denies: [JSONValue] = []
    /// See ``Planner/hasOnlyNewHolders(_:)``.
    var hasOnlyNewHolders: Bool = false
    /// The logical ids of the new queues and buses to which it gives a Deny.
    var guardedHolders: [String] = []
    /// The names of the queues whose ARNs it has, with or without a reference.
    var namedQueues: [String] = []
    /// Whether its service may check the access to the queues that it names.
    var mayCheckQueues: Bool = true
    /// Whether it, or one of its targets, stops acting with a role.
    var changesRole: Bool = false
    /// For a managed policy that is updated: whether anybody uses it as a permissions boundary.
    var isBoundary: Bool = false
    var tagChange: TagChange = TagChange()
    /// Whether it is a rule that loses a target which does not leave the stack.
    var losesTarget: Bool = false
    var filters: FilterChange?
    /// For a pipe or a mapping, as the template wants it: its queue, whether it runs, and its filters if it does.
    var source: JSONValue?
    var isRunning: Bool = false
    var reader: FilteredReader?
    /// For a mapping that changes or is new.
    var reportsFailures: Bool?
    var matching: RuleChange?
    /// The properties that an update changes, or may change, also from what an interrupted command has written.
    var changed: [String] = []
    /// The ARN of a user or a group has its path.
    var changesARN: Bool = false
    /// The logical ids of its dependencies that are new.
    var newNeeds: Set<String> = []

    /// Whether it is in use, and begins to use a resource that is created: a queue its dead-letter queue, or a function its role.
    fileprivate var adopts: Bool { !isNew && !newNeeds.isEmpty && !Activity.sharesPolicies(entry.type) }
    var guardedQueues: [String] { entry.type.hasBytePrefix("AWS::SQS::") ? guardedHolders : [] }
    fileprivate var isRule: Bool { entry.type == "AWS::Events::Rule" }
    fileprivate var isArchive: Bool { entry.type == Activity.archive }
    /// Also if an earlier command has created it.
    var isNew: Bool { kind == .create || entry.role != .current }

    /// Whether only its intent will tell that it is the stack's. After a kill, that must not name a place which no call has reached.
    var needsOwnIntent: Bool {
        guard kind == .create, !isPlaceReserved, resource.type.schema["Tags"] == nil else { return false }
        return !(Activity.grantsAccess(entry.type) && hasOnlyNewHolders) && !Activity.publishesCode(entry.type)
    }

    /// Whether a function or an alias that is in use may send or return something else afterwards.
    var changesCode: Bool {
        let shaping: [String] = ["Code", "Environment", "Handler", "Runtime", "FunctionVersion", "RoutingConfig"]
        return kind != .create && entry.type.hasBytePrefix("AWS::Lambda::") && changed.contains(where: shaping.contains)
    }

    /// Whether it is in use, and may send events in another form or to another place afterwards.
    var reshapesEvents: Bool {
        let shaping: [String] =
            Route.targetProperties + ["TargetParameters", "Enrichment", "EnrichmentParameters", "FunctionName"]
        return changesCode || (matching?.changesTargets ?? changed.contains(where: shaping.contains))
    }

    /// Whether it is in use, and drops events afterwards that it takes now.
    var narrowsRoute: Bool {
        matching?.narrows == true || losesTarget || filters?.narrows == true
    }

    /// Whether it may take events that nothing has taken before.
    var widensRoute: Bool {
        guard change != nil else { return false }
        return filters != nil || (matching.map { $0.widens || $0.addsTargets } ?? (route.bus != nil || reader != nil))
    }

    /// Whether it is a sender that is stopped or disabled.
    var stops: Bool { !isRunning && Activity.brake(of: entry.type).map { changed.contains($0.key) } == true }

    /// Notes what the write changes. Others may name a new identity, bus or key literally, so it does not wait for a Deny.
    mutating func noteChanges(becoming wanted: Wanted, vault: SecretVault) {
        reportsFailures = FilterChange.reportsFailures(entry.type, wanted.known)
        let properties: JSONObject = wanted.value.json(replacingUnknown: .string(Self.unknownValue)).object ?? [:]
        denies = JSONValue.object(properties).denyStatements
        goal = properties
        // The variables of a function are not checked.
        mayCheckQueues = entry.type != Activity.function || properties["DeadLetterConfig"]?.isBlank == false
        let arns: [Substring] = JSONValue.object(properties).text.split(separator: "\"").filter { $0.contains(":sqs:") }
        namedQueues = arns.compactMap { $0.split(separator: ":").last }.map(String.init)
        guard kind != .create || Activity.grantsAccess(entry.type) else { return }
        guard kind != .create else {
            access = AccessChange(of: entry.type, from: [:], to: properties)
            return
        }
        // After an interruption, the resource may have any of them.
        let formers: [JSONObject] = ([entry.settled ?? Settings()] + entry.attempts).map(vault.comparable)
        for former in formers { access.formUnion(AccessChange(of: entry.type, from: former, to: properties)) }
        if let live, let drift = change?.drift, !drift.isEmpty,
            AccessChange(of: entry.type, from: live.properties, to: properties).addsDeny
        {
            access.addsDeny = true
            access.documents.formUnion(drift.map { TextKey($0) })
        }
        filters = FilterChange(of: entry, becoming: properties)
        changed = entry.versions.flatMap(wanted.changes)
        matching = RuleChange(of: entry.type, from: entry.versions.map(vault.comparable), to: properties)
        tagChange = TagChange(from: formers, present: live?.tags ?? [], to: properties)
        let roles: [JSONValue] = JSONValue.object(properties).roles
        changesRole = formers.contains { !JSONValue.object($0).roles.allSatisfy(roles.contains) }
        changesARN = entry.versions.contains { $0.properties["Path"] != properties["Path"] }
    }

    /// Whether the other step may change what its queue receives.
    func mayBeSupplied(by other: Step) -> Bool {
        other.change != nil && other.entry.key != entry.key
            && (Activity.sends(other.entry.type) || other.entry.type == Activity.function)
    }

    /// Whether the other step should precede it, because it may take over its events.
    fileprivate func mayHandEvents(to other: Step) -> Bool {
        guard let matching, let others = other.matching, route.bus != nil, route.bus == other.route.bus,
            entry.key != other.entry.key
        else { return false }
        return matching.mayHandEvents(to: others)
    }

    /// Whether its new code may send events that only the other's new pattern matches.
    fileprivate func mayEmit(for other: Step) -> Bool {
        guard let bus = other.route.bus, busesOfCode.contains(bus) else { return false }
        return other.isNew || other.matching?.widens == true
    }

    fileprivate func prefersToFollow(_ other: Step) -> Bool {
        if mayEmit(for: other) { return true }
        if mayHandEvents(to: other), !other.mayHandEvents(to: self) { return true }
        if access.waits(for: other.access) || (adopts && other.access.addsDeny) { return true }
        if adopts, other.access.addsAllow, !newNeeds.isDisjoint(with: other.newNeeds) { return true }
        let maySupply: Bool = filters == nil && Activity.sends(entry.type) && !isBraked
        if maySupply, other.filters != nil, !other.route.feeds(route) { return true }
        if isArchive, other.isArchive, !isNew, other.isNew, route.bus == other.route.bus { return true }
        return !isBraked && route.feeds(other.route)
    }

    /// Whether a dependent needs only its name and ARN, which an update keeps.
    private func letsPass(_ dependent: Step) -> Bool {
        guard kind != .create, !changesARN, !Activity.sends(entry.type), !Activity.grantsAccess(entry.type),
            !dependent.resource.source.dependsOn.contains(resource.logicalID)
        else { return false }
        if Activity.grantsAccess(dependent.entry.type) { return true }
        if Activity.sends(dependent.entry.type), !dependent.isBraked { return route.feedsDirectly(dependent.route) }
        let isDelayed: Bool = adopts || !route.targets.isEmpty || (!busesOfCode.isEmpty && dependent.change == nil)
        return isDelayed && !Activity.publishesCode(dependent.entry.type)
    }

    /// What no delay of `earlier` may reverse. `functions` has the logical ids of functions and their parts.
    fileprivate func staysBehind(_ earlier: Step, functions: Set<String>) -> Bool {
        let needs: [String] = resource.source.dependencies
        let id: String = earlier.resource.logicalID
        if id == resource.logicalID { return true }
        if needs.contains(id) { return !earlier.letsPass(self) }
        guard Activity.sends(entry.type), !isBraked else { return false }
        if earlier.entry.type == Activity.invokeConfig {
            return earlier.resource.source.dependencies.contains { functions.contains($0) && needs.contains($0) }
        }
        let yields: Bool = change != nil && !isNew && earlier.isNew && route.bus != nil
        return Activity.grantsAccess(earlier.entry.type) || (yields && route.bus == earlier.route.bus)
    }
}

extension [Step] {
    /// Orders steps that follow their dependencies into waves, in which rules, schedules, pipes and mappings start after all policies.
    ///
    /// If a policy needs such a resource that is new, it is created with its brake on, and started by a further step.
    /// If it waits for the update of one, that update still follows all policies that do not wait.
    func inExecutionOrder() -> [Step] {
        var indexes: [TextKey: Int] = [:]
        for (index, step) in enumerated() { indexes[TextKey(step.resource.logicalID)] = index }
        let needs: [[Int]] = map { $0.resource.source.dependencies.compactMap { indexes[TextKey($0)] } }
        let movesEvents: [Bool] = map { Activity.brake(of: $0.entry.type) != nil }
        var isEarly: [Bool] = map { Activity.grantsAccess($0.entry.type) }
        var waits: [[Int]] = needs
        for index in indices.reversed() where isEarly[index] {
            // The name and ARN of an existing resource are known before its update.
            let explicit: [String] = self[index].resource.source.dependsOn
            waits[index].removeAll {
                movesEvents[$0] && self[$0].kind != .create && !explicit.contains(self[$0].resource.logicalID)
            }
            for need in waits[index] { isEarly[need] = true }
        }
        var isFirst: [Bool] = map { Activity.isNamedLiterally($0.entry.type) }
        for index in indices.reversed() where isFirst[index] {
            for need in needs[index] { isFirst[need] = true }
        }
        let isKey: [Bool] = aliasesAndTheirNeeds(needs, movesEvents: movesEvents)
        var isLate: [Bool] = []
        // A new rule may take over events from an existing one, so it starts before that one changes.
        let hasNewRule: Bool = contains { $0.isRule && $0.isNew }
        var isHeld: [Bool] = []
        var isLast: [Bool] = []
        var depths: [Int] = []
        for (index, step) in enumerated() {
            isLate.append(!isEarly[index] && (movesEvents[index] || needs[index].contains { isLate[$0] }))
            let isRerouted: Bool = movesEvents[index] && step.kind != .create && step.change != nil
            isHeld.append(isRerouted || waits[index].contains { isHeld[$0] })
            let isYielding: Bool = hasNewRule && isRerouted && step.isRule && !step.isNew
            isLast.append(isYielding || waits[index].contains { isLast[$0] })
            depths.append(needs[index].map { depths[$0] + 1 }.max() ?? 0)
        }
        let ranks: [Int] = indices.map { (index: Int) -> Int in
            let phase: Int = isLate[index] ? 4 : isHeld[index] ? 3 : isKey[index] ? 0 : isFirst[index] ? 1 : 2
            return (phase * count + depths[index]) * count + index
        }
        func steps(at part: [Int]) -> [Step] {
            var ordered: [Step] = []
            var starts: [Step] = []
            for index in part.sorted(by: { ranks[$0] < ranks[$1] }) {
                var step: Step = self[index]
                step.isBraked = isEarly[index] && movesEvents[index] && step.kind == .create
                ordered.append(step)
                guard step.isBraked else { continue }
                starts.append(Step(resource: step.resource, entry: step.entry, kind: .compare, route: step.route))
            }
            return ordered + starts
        }
        let all: [Step] = steps(at: indices.filter { !isLast[$0] }) + steps(at: indices.filter { isLast[$0] })
        return all.withCodeAfterFilters().withSafeDelays().withEarlyDenies()
    }

    /// The logical ids of functions and their parts.
    private var functions: Set<String> {
        Set(filter { $0.entry.type.hasBytePrefix("AWS::Lambda::") }.map(\.resource.logicalID))
    }

    /// New code may send what only new filters match. The other delays matter more, so they come afterwards.
    private func withCodeAfterFilters() -> [Step] {
        guard contains(where: \.changesCode), contains(where: { $0.filters != nil }) else { return self }
        let functions: Set<String> = functions
        return delaying { (step: Int, earlier: Int) -> Bool in
            self[step].staysBehind(self[earlier], functions: functions)
        } preferably: { (step: Int, other: Int) -> Bool in
            self[step].changesCode && self[other].filters != nil
        }
    }

    /// Delays what sends to a bus until the rules of that bus are complete and enabled, and what opens access until the Denies are there.
    private func withSafeDelays() -> [Step] {
        let functions: Set<String> = functions
        let hasSender: Bool = contains { !$0.route.targets.isEmpty || !$0.busesOfCode.isEmpty }
        let isAwaited: [Bool] = map {
            ($0.route.bus != nil && (hasSender || $0.isArchive)) || $0.access.restricts || $0.access.addsAllow
                || $0.filters != nil || $0.matching != nil
        }
        guard isAwaited.contains(true) else { return self }
        return delaying { (step: Int, earlier: Int) -> Bool in
            self[step].staysBehind(self[earlier], functions: functions)
        } preferably: { (step: Int, other: Int) -> Bool in
            isAwaited[other] && self[step].prefersToFollow(self[other])
        }
    }

    /// For steps in the order of their execution: where a new resource is used before the Deny that is meant for it.
    func risksOfAdoptions() -> [String] {
        enumerated().filter(\.element.access.addsDeny).compactMap { (index: Int, step: Step) -> String? in
            let early: [Step] = self[..<index].filter {
                $0.adopts && !Activity.sends($0.entry.type) && !$0.newNeeds.isDisjoint(with: step.newNeeds)
            }
            guard !early.isEmpty else { return nil }
            let ids: String = early.map(\.resource.logicalID).joined(separator: ", ")
            return
                "The change of \(ids) must precede that of \(step.resource.logicalID). In between, a Deny may be missing. "
                + "To avoid that, add the Deny in an earlier deployment."
        }
    }

    /// For steps in the order of their execution: where events may move between existing rules or archives, and reach neither.
    func risksOfHandovers() -> [String] {
        let rules: [Step] = filter { $0.matching != nil }
        return rules.enumerated().compactMap { (index: Int, step: Step) -> String? in
            let takers: [String] = rules[index...].filter(step.mayHandEvents).map(\.resource.logicalID)
            guard !takers.isEmpty else { return nil }
            return
                "Events may move from \(step.resource.logicalID) to \(takers.joined(separator: ", ")), and reach neither "
                + "in between. To avoid that, add to patterns and targets in one deployment, and remove from them in the next."
        }
    }

    /// For steps in the order of their execution: where new code runs before a rule for its events. A function's own rules follow it anyway.
    func risksOfNewCode() -> [String] {
        enumerated().filter { !$0.element.busesOfCode.isEmpty }.compactMap { (index: Int, step: Step) -> String? in
            var parts: [String] = [step.resource.logicalID]
            for other in self
            where Activity.publishesCode(other.entry.type)
                && other.resource.source.dependencies.contains(where: parts.contains)
            {
                parts.append(other.resource.logicalID)
            }
            let late: [Step] = self[index...].filter {
                step.mayEmit(for: $0) && !$0.isBraked
                    && !$0.resource.source.dependencies.contains(where: parts.contains)
            }
            guard !late.isEmpty else { return nil }
            let ids: String = late.map(\.resource.logicalID).joined(separator: ", ")
            return "The new code of \(step.resource.logicalID) may send events before \(ids) can match them. "
                + "To avoid that, change the rules and the code in separate deployments."
        }
    }

    /// For steps in the order of their execution: where their dependencies have forced an order that is not safe.
    func warningsOfOrder() -> Warnings {
        var warnings: Warnings = Warnings()
        var braked: [TextKey: Step] = [:]
        var senders: [String] = []
        var started: [Step] = []
        for next in self {
            let id: String = next.resource.logicalID
            if next.isBraked { braked[TextKey(id)] = next }
            let step: Step = braked[TextKey(id)] ?? next
            guard !next.isBraked, step.change != nil else { continue }
            if Activity.grantsAccess(step.entry.type), !senders.isEmpty {
                let delay: String =
                    "Because of DependsOn, \(id) takes effect only after \(senders.joined(separator: ", "))."
                if step.access.addsDeny {
                    warnings.risks.append("\(delay) Events in between can arrive before its Deny does.")
                } else {
                    warnings.notes.append("\(delay) Events in between can be refused and become dead letters.")
                }
            }
            let changedRules: [String] = started.filter { $0.isRule && !$0.isNew && $0.route.bus == step.route.bus }
                .map(\.resource.logicalID)
            if step.isRule, step.isNew, !changedRules.isEmpty {
                warnings.risks.append(
                    "Because of its dependencies, the rule \(id) starts only after the change of "
                        + "\(changedRules.joined(separator: ", ")). Events that it takes over can be lost in between."
                )
            }
            // The rules of a new bus have no events to pass on yet.
            let isBusNew: Bool = contains {
                $0.entry.type == "AWS::Events::EventBus" && step.newNeeds.contains($0.resource.logicalID)
            }
            let feeders: [Step] = started.filter {
                $0.route.feeds(step.route) && !(isBusNew && $0.route.bus == step.route.bus)
            }
            if !feeders.isEmpty {
                let ids: String = feeders.map(\.resource.logicalID).joined(separator: ", ")
                let delay: String =
                    "Because of a cycle or its dependencies, \(id) is ready only after its bus gets events from \(ids)."
                // Such events would have had no route before the deployment either.
                if step.isNew, feeders.allSatisfy({ $0.isNew && ($0.isRule || $0.entry.type == Activity.invokeConfig) })
                {
                    warnings.notes.append("\(delay) It misses those of the time in between.")
                } else {
                    warnings.risks.append("\(delay) Events in between can be lost.")
                }
            }
            if Activity.brake(of: step.entry.type) != nil { senders.append(id) }
            if Activity.sends(step.entry.type) || !step.route.targets.isEmpty { started.append(step) }
        }
        return warnings
    }

    /// A bus or a queue may name its key by an alias, without a reference. Nothing that moves events is brought forward for that.
    private func aliasesAndTheirNeeds(_ needs: [[Int]], movesEvents: [Bool]) -> [Bool] {
        var isActive: [Bool] = []
        for index in indices { isActive.append(movesEvents[index] || needs[index].contains { isActive[$0] }) }
        var isNeeded: [Bool] = indices.map { self[$0].entry.type == "AWS::KMS::Alias" && !isActive[$0] }
        for index in indices.reversed() where isNeeded[index] {
            for need in needs[index] { isNeeded[need] = true }
        }
        return isNeeded
    }
}

extension [Entry] {
    /// What moves events comes first, and everything else before its dependencies. A forged record may have cycles, which come last.
    func inDeletionOrder(at site: ResourceSite) -> [Entry] {
        let configs: [Entry] = filter { $0.type == Activity.invokeConfig }
        let active: [Entry] = (filter { Activity.brake(of: $0.type) != nil } + configs).withRulesAfterSenders(at: site)
        let passive: [Entry] = filter { !Activity.sends($0.type) }
        let needs: [[String]] = passive.map { (entry: Entry) -> [String] in
            entry.dependencies
                + (entry.type == "AWS::KMS::Key" ? [] : passive.filter(entry.mayNeedAlias).map(\.logicalID))
        }
        var indexes: [TextKey: [Int]] = [:]
        var dependents: [TextKey: Int] = [:]
        for (index, entry) in passive.enumerated() {
            indexes[TextKey(entry.logicalID), default: []].append(index)
            for need in needs[index] { dependents[TextKey(need), default: 0] += 1 }
        }
        var order: [Int] = passive.indices.filter { dependents[TextKey(passive[$0].logicalID)] == nil }
        var position: Int = 0
        while position < order.count {
            for need in needs[order[position]].map({ TextKey($0) }) {
                dependents[need, default: 0] -= 1
                if dependents[need] == 0 { order += indexes[need] ?? [] }
            }
            position += 1
        }
        let placed: Set<Int> = Set(order)
        return active + (order + passive.indices.filter { !placed.contains($0) }).map { passive[$0] }
    }
}
