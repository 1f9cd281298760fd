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
    /// Whether it is created without being started.
    var isBraked: Bool = false
    var access: AccessChange = AccessChange()
    /// The properties that the template gives it if it changes, with ``unknownValue`` for what is not known yet.
    var goal: JSONObject = [:]
    /// For a policy: whether it applies only to new resources.
    var hasOnlyNewHolders: Bool = false
    var matching: RuleChange?
    /// For what receives or sends events, as in ``RuleChange/turn``; nil for other types, and if the plan expects no change.
    var turn: Int?
    /// The properties that were changed outside the stack, and stay so.
    var leftDrift: [String] = []
    /// The properties that an update changes, or may change, also from what an interrupted command has written.
    var changed: [String] = []
    /// The ARN of a user or a group has its path.
    var changesARN: Bool = false
    /// The logical ids of its dependencies that are new.
    var newNeeds: Set<String> = []

    /// Whether it is in use, and begins to use a resource that is created: a queue its dead-letter queue, or a function its role.
    fileprivate var adopts: Bool { !isNew && !newNeeds.isEmpty && !Activity.sharesPolicies(entry.type) }
    fileprivate var isRule: Bool { entry.type == Activity.rule }
    /// Also if an earlier command has created it.
    var isNew: Bool { kind == .create || entry.role != .current }

    /// Whether only its intent will tell that it is the stack's. After a kill, that must not name a place which no call has reached.
    var needsOwnIntent: Bool {
        guard kind == .create, !isPlaceReserved, resource.type.schema["Tags"] == nil else { return false }
        return !(Activity.grantsAccess(entry.type) && hasOnlyNewHolders) && !Activity.publishesCode(entry.type)
    }

    /// Notes what the write changes. Others may name a new identity, bus or key literally, so it does not wait for a Deny.
    mutating func noteChanges(becoming wanted: Wanted, vault: SecretVault) {
        goal = wanted.value.json(replacingUnknown: .string(Self.unknownValue)).object ?? [:]
        let isCode: Bool = entry.type == Activity.function || entry.type == "AWS::Lambda::Alias"
        if isNew, isRule || entry.type == Activity.archive {
            turn = 0
        } else if Activity.sends(entry.type) || (isCode && !isNew) {
            turn = 1
        }
        guard kind != .create else {
            if Activity.grantsAccess(entry.type) { access = AccessChange(of: entry.type, from: [:], to: goal) }
            return
        }
        // After an interruption, the resource may have any of them.
        let formers: [JSONObject] = ([entry.settled ?? Settings()] + entry.attempts).map(vault.comparable)
        for former in formers { access.formUnion(AccessChange(of: entry.type, from: former, to: goal)) }
        if let live, change?.drift.isEmpty == false,
            AccessChange(of: entry.type, from: live.properties, to: goal).addsDeny
        {
            access.addsDeny = true
        }
        changed = entry.versions.flatMap(wanted.changes)
        changesARN = entry.versions.contains { $0.properties["Path"] != goal["Path"] }
        guard !isNew else { return }
        matching = RuleChange(of: entry.type, from: formers, to: goal)
        turn = matching?.turn ?? turn
    }

    /// Additions come before removals, both of access and of routes.
    fileprivate func prefersToFollow(_ other: Step) -> Bool {
        if access.waits(for: other.access) || (adopts && other.access.addsDeny) { return true }
        if adopts, other.access.addsAllow, !newNeeds.isDisjoint(with: other.newNeeds) { return true }
        guard let turn, let others = other.turn else { return false }
        return turn > others
    }

    /// Whether a dependent needs only its name and ARN, which an update keeps.
    private func letsPass(_ dependent: Step) -> Bool {
        guard kind != .create, !changesARN, !Activity.sends(entry.type), !Activity.grantsAccess(entry.type),
            !dependent.resource.source.dependsOn.contains(resource.logicalID)
        else { return false }
        return Activity.grantsAccess(dependent.entry.type)
            || (adopts && !Activity.sends(dependent.entry.type) && !Activity.publishesCode(dependent.entry.type))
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
        return Activity.grantsAccess(earlier.entry.type)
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
                if step.isBraked { step.turn = nil }
                ordered.append(step)
                guard step.isBraked else { continue }
                starts.append(Step(resource: step.resource, entry: step.entry, kind: .compare, turn: self[index].turn))
            }
            return ordered + starts
        }
        let all: [Step] = steps(at: indices.filter { !isLast[$0] }) + steps(at: indices.filter { isLast[$0] })
        return all.withAdditionsFirst()
    }

    private func withAdditionsFirst() -> [Step] {
        let functions: Set<String> = Set(
            filter { $0.entry.type.hasBytePrefix("AWS::Lambda::") }.map(\.resource.logicalID)
        )
        let isAwaited: [Bool] = map { $0.turn != nil || $0.access.restricts || $0.access.addsAllow }
        guard isAwaited.contains(true) else { return self }
        return delaying { (step: Int, earlier: Int) -> Bool in
            self[step].staysBehind(self[earlier], functions: functions)
        } preferably: { (step: Int, other: Int) -> Bool in
            isAwaited[other] && self[step].prefersToFollow(self[other])
        }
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
    func inDeletionOrder() -> [Entry] {
        // A rule outlasts what may send to its bus, and a function keeps its destinations while anything invokes it.
        let senders: [Entry] = filter { Activity.brake(of: $0.type) != nil && $0.type != Activity.rule }
        let active: [Entry] =
            senders + filter { $0.type == Activity.rule } + filter { $0.type == Activity.invokeConfig }
        let passive: [Entry] = filter { !Activity.sends($0.type) }
        let needs: [[String]] = passive.map(\.dependencies)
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
