import EventModel
import SansIO
import StackCalls
import StackResources
import StackTemplates
import TemplateTree

/// Takes the steps of a deployment in waves, commits it, and cleans up.
///
/// A wave has all following steps whose properties are known. One write records their intents, before the first of their calls.
final class Deployer {
    private struct Work {
        var step: Step
        var wanted: Wanted
    }

    /// An entry as it was before its intent; nil if there was none.
    private struct Prior {
        var entry: Entry?
    }

    /// Of the commands that write one policy at once, each check lets at least one finish.
    private static let statementChecks: Int = 10

    private let run: StackRun
    private let deployment: Deployment
    private var values: KnownValues
    private var wave: [Work] = []
    /// The entries of the wave for which no change has been sent yet.
    private var untouched: [TextKey: Prior] = [:]

    private var site: ResourceSite { run.inspector.site }

    init(_ deployment: Deployment, in run: StackRun) {
        self.deployment = deployment
        self.run = run
        values = deployment.values
    }

    func deploy() throws(StackError) -> [StackOutput] {
        try run.begin()
        do throws(StackRun.Halt) {
            if let conflict = run.recheck(deployment.exports).first {
                throw Self.failure(run.plan.name, conflict.message)
            }
            for step in deployment.steps { try add(step) }
            try runWave()
            let sharers: [Step] = deployment.steps.filter { $0.change != nil && Activity.sharesPolicies($0.entry.type) }
            if sharers.count > 1, sharers.contains(where: { $0.kind != .create }) {
                for step in sharers {
                    if let reason = restorePolicies(of: step) { throw Self.failure(step.resource.logicalID, reason) }
                }
            }
            try confirmStatements()
            try commit()
        } catch {
            for (key, prior) in untouched { run.record.entries[key] = prior.entry }
            guard case .failed(let logicalID, let reason, let code) = error else {
                try run.finish()
                throw run.unfinished("It was interrupted.")
            }
            if run.lease.loss == nil { run.report(.failed(logicalID: logicalID, reason: reason)) }
            run.record.failure = code.isEmpty ? "\(logicalID) has failed." : "\(logicalID) has failed with \(code)."
            throw try Rollback(run: run, vault: deployment.blueprint.vault).perform(after: "\(logicalID): \(reason)")
        }
        if run.record.status == .cleaningUp { try cleanUp() }
        return run.record.outputs
    }

    private func add(_ step: Step) throws(StackRun.Halt) {
        let id: String = step.resource.logicalID
        if untouched[step.entry.key] != nil || !step.obstacles.isEmpty || step.needsOwnIntent { try runWave() }
        var wanted: Wanted = try evaluate(step)
        if !wanted.unknown.isEmpty, !wave.isEmpty {
            try runWave()
            wanted = try evaluate(step)
        }
        guard wanted.unknown.isEmpty else {
            throw Self.failure(id, "what \(wanted.unknown.joined(separator: ", ")) refers to has no value")
        }
        if step.isBraked, let brake = Activity.brake(of: step.entry.type) {
            let braked: StackValue = wanted.value.setting(brake.key, to: StackValue(brake.value))
            wanted = Wanted(braked, vault: deployment.blueprint.vault)
        }
        let recorded: Entry? = run.record.entries[step.entry.key]
        if step.kind != .create, let recorded {
            let fixed: [String] = wanted.changes(from: recorded.earliest).filter(step.resource.type.schema.replaces)
            guard fixed.isEmpty || recorded.settled == nil else {
                throw Self.failure(id, "\(fixed.joined(separator: ", ")) needs a replacement that was not planned")
            }
            if step.kind == .compare, wanted.changes(from: recorded.latest).isEmpty { return }
        }
        for key in step.obstacles {
            guard let obstacle = run.record.entries[key], let reason = run.obstacle(toDeleting: obstacle) else {
                continue
            }
            throw Self.failure(id, "\(obstacle.logicalID) has its name, and is not deleted: \(reason)")
        }
        untouched[step.entry.key] = Prior(entry: recorded)
        run.record.entries[step.entry.key] = Self.intent(of: step, wanted.settings, from: recorded ?? step.entry)
        values.set(nil, of: id)
        wave.append(Work(step: step, wanted: wanted))
    }

    private static func intent(of step: Step, _ settings: Settings, from recorded: Entry) -> Entry {
        var entry: Entry = recorded
        if step.kind == .create {
            entry.identity = nil
            entry.attempts = []
            entry.outsideParts = [:]
        } else if let live = step.live, entry.role == .current {
            entry.noteOutsideParts(in: live, namedBy: settings, type: step.resource.type)
        }
        if entry.role != .current { entry.policy = step.resource.policy }
        let known: Set<TextKey> = Set(entry.dependencies.map { TextKey($0) })
        entry.dependencies += step.resource.source.dependencies.filter { !known.contains(TextKey($0)) }
        entry.attempts = entry.attempts.filter { $0 != settings } + [settings]
        return entry
    }

    private func evaluate(_ step: Step) throws(StackRun.Halt) -> Wanted {
        do throws(TemplateErrors) {
            return try deployment.blueprint.wanted(step.resource, as: step.entry, given: values, at: site)
        } catch {
            throw Self.failure(step.resource.logicalID, error.description)
        }
    }

    private func runWave() throws(StackRun.Halt) {
        guard let first = wave.first else { return }
        do throws(CallFailure) {
            try run.lease.write(run.record, reserve: Planner.identityBytes * wave.count { $0.step.kind == .create })
        } catch {
            throw failure(first.step.resource.logicalID, error, "the stack's record cannot be written: ")
        }
        for work in wave {
            guard !run.isInterrupted() else { throw .interrupted }
            let step: Step = work.step
            let identity: ResourceIdentity
            do throws(CallFailure) {
                identity = try step.kind == .create ? create(work) : update(work)
            } catch {
                throw failure(step.resource.logicalID, error)
            }
            run.record.entries[step.entry.key]?.identity = identity
            // Whatever earlier attempts have added is removed now.
            run.record.entries[step.entry.key]?.attempts = [work.wanted.settings]
            values.set(identity, of: step.resource.logicalID)
            run.report(.done(step.change?.action ?? .update, logicalID: step.resource.logicalID, type: step.entry.type))
        }
        wave = []
    }

    private func entry(of work: Work) -> Entry {
        guard let entry = run.record.entries[work.step.entry.key] else { preconditionFailure("the intent comes first") }
        return entry
    }

    /// Some creations overwrite what is there, so the place is read first. After an uncertain call, that read tells what has happened.
    private func create(_ work: Work) throws(CallFailure) -> ResourceIdentity {
        let entry: Entry = entry(of: work)
        let inspector: Inspector = run.inspector
        let wanted: Wanted = work.wanted
        var isSent: Bool = false
        return try site.persisting { () throws(CallFailure) -> ResourceIdentity in
            if isSent, let identity = try inspector.converge(entry, to: wanted.settings, revealed: wanted.known) {
                return identity
            }
            if isSent || !work.step.isPlaceReserved, let live = try inspector.occupant(of: entry, wanted.known) {
                return try recover(live, for: work)
            }
            let prior: Prior? = untouched.removeValue(forKey: entry.key)
            do throws(CallFailure) {
                isSent = true
                return try work.step.resource.type.create(inspector.spec(entry, wanted.known), at: site)
            } catch {
                // Without a mark, a rollback could not tell the stack's resource from an equal one that has won the race.
                if error.kind == .conflict, error.code.contains("AlreadyExists") || error.code == "ConflictException",
                    try inspector.occupant(of: entry, wanted.known)?.mark == .impossible
                {
                    untouched[entry.key] = prior
                }
                throw error
            }
        }
    }

    /// The plan could not look into this place. A resource with the entry's mark is older than this command, so no rollback deletes it.
    private func recover(_ live: LiveResource, for work: Work) throws(CallFailure) -> ResourceIdentity {
        let entry: Entry = entry(of: work)
        let spec: ResourceSpec = run.inspector.spec(entry, work.wanted.known)
        guard live.mark == .owner(spec.owner) else {
            throw CallFailure(.conflict, "\(entry.name ?? "Such a resource") exists already, and is not this stack's.")
        }
        untouched[entry.key] = nil
        if entry.role == .new {
            run.record.entries[entry.key]?.role = .unused
            try run.lease.write(run.record)
        }
        return try work.step.resource.type.update(live, from: spec, to: spec, at: site)
    }

    private func update(_ work: Work) throws(CallFailure) -> ResourceIdentity {
        let entry: Entry = entry(of: work)
        try run.checkLosses(of: entry, becoming: work.wanted.known)
        let prior: Prior? = untouched.removeValue(forKey: entry.key)
        let goal: JSONObject = work.wanted.settings.properties
        let keepsDenying: Bool = entry.denies && !JSONValue.object(goal).denyStatements.isEmpty
        let spared: Set<TextKey> = keepsDenying ? leavingHolders : []
        let wanted: Wanted = work.wanted
        let inspector: Inspector = run.sparingInspector(for: entry)
        let identity: ResourceIdentity?
        do throws(CallFailure) {
            identity = try site.persisting { () throws(CallFailure) -> ResourceIdentity? in
                try inspector.converge(entry, to: wanted.settings, revealed: wanted.known, sparing: spared)
            }
        } catch {
            // What has refused the update, such as a Deny, would also refuse to undo it.
            if error.kind != .uncertain, isUnchanged(entry, by: work) { untouched[entry.key] = prior }
            throw error
        }
        guard let identity else {
            untouched[entry.key] = prior
            throw CallFailure(.missing, "It was deleted after the plan was made.")
        }
        return identity
    }

    /// The queues and identities that leave the stack. They keep their Denies, because they may be retained, or resist deletion.
    private var leavingHolders: Set<TextKey> {
        let staying: Set<TextKey> = deployment.skipped.union(deployment.steps.map(\.entry.key))
        let leaving: [Entry] = run.record.entries.values.filter { $0.role == .current && !staying.contains($0.key) }
        return Set(leaving.compactMap(\.holderKey))
    }

    private func isUnchanged(_ entry: Entry, by work: Work) -> Bool {
        let placement: Placement = Placement(work.step.resource.type.schema)
        guard let before = work.step.live, entry.earliest.secrets == work.wanted.settings.secrets,
            placement.places(of: entry.earliest) == placement.places(of: work.wanted.settings),
            placement.isExclusive,
            !before.hasAssumedTargets || !work.wanted.changes(from: entry.earliest).contains("Targets")
        else { return false }
        do throws(CallFailure) {
            return try run.inspector.sight(entry).live?.properties == before.properties
        } catch {
            return false
        }
    }

    private func commit() throws(StackRun.Halt) {
        let outputs: [StackOutput]
        do throws(TemplateErrors) {
            outputs = try deployment.blueprint.outputs(given: values)
        } catch {
            throw Self.failure("Outputs", error.description)
        }
        if let lacking = outputs.first(where: { $0.value == nil }) {
            throw Self.failure("Outputs", "what \(lacking.name) refers to has no value")
        }
        var used: [TextKey: Entry] = [:]
        for step in deployment.steps { used[step.entry.key] = run.record.entries[step.entry.key] }
        let committed: StackRecord = run.record.committing(deployment, entries: used, outputs: outputs)
        do throws(CallFailure) {
            try run.lease.write(committed, releasing: committed.status == .deployed)
        } catch {
            throw failure(run.plan.name, error, "the stack's record cannot be written: ")
        }
        for entry in deployment.retained.sorted().compactMap({ run.record.entries[$0] }) {
            run.report(.done(.retain, logicalID: entry.logicalID, type: entry.type))
        }
        run.record = committed
    }

    /// The policy of a queue or a bus is read and written whole, so another program that has read it a moment earlier drops new statements.
    private func confirmStatements() throws(StackRun.Halt) {
        let created: [Entry] = deployment.steps.filter { $0.kind == .create }.compactMap {
            run.record.entries[$0.entry.key]
        }
        let new: Set<TextKey> = Set(created.compactMap(\.holderKey))
        let exposed: [Step] = deployment.steps.filter { (step: Step) -> Bool in
            guard step.change != nil, let entry = run.record.entries[step.entry.key] else { return false }
            if entry.type == "AWS::Events::EventBus" {
                return step.kind != .create && entry.latest.properties["Policy"] != nil
            }
            let holders: [TextKey] = entry.holderKeys
            return Activity.mergesStatements(entry.type)
                && (holders.isEmpty || !holders.allSatisfy { new.contains($0) })
        }
        guard !exposed.isEmpty else { return }
        // It differs between stacks, so that two commands do not collide again.
        let spread: Int = run.record.token.utf8.reduce(0) { ($0 * 31 + Int($1)) % 500 }
        for check in 1...Self.statementChecks {
            site.clock.pause(for: .milliseconds(500 + spread))
            var isIntact: Bool = true
            for step in exposed {
                guard try lacksStatements(step) else { continue }
                isIntact = false
                let id: String = step.resource.logicalID
                guard check < Self.statementChecks else {
                    throw Self.failure(id, "another writer keeps removing its statements")
                }
                if let reason = restorePolicies(of: step) { throw Self.failure(id, reason) }
            }
            if isIntact { return }
        }
    }

    private func lacksStatements(_ step: Step) throws(StackRun.Halt) -> Bool {
        guard let entry = run.record.entries[step.entry.key] else { preconditionFailure("every step has an entry") }
        let type: any ResourceType = step.resource.type
        let spec: ResourceSpec = run.inspector.spec(entry, entry.latest.properties)
        do throws(CallFailure) {
            return try site.persisting { () throws(CallFailure) -> Bool in
                guard let live = try type.read(spec, identity: entry.identity, at: site) else { return true }
                return type.drift(of: live, from: spec).contains {
                    entry.type != "AWS::Events::EventBus" || $0 == "Policy"
                }
            }
        } catch {
            guard error.kind == .denied else { throw failure(step.resource.logicalID, error) }
            // The new statements themselves may deny the read.
            run.report(.note("\(step.resource.logicalID) is written, but cannot be read back: \(run.describe(error))"))
            return false
        }
    }

    /// Puts back what another writer has dropped, or what went with a former resource. Returns why it cannot.
    private func restorePolicies(of step: Step) -> String? {
        guard var entry = run.record.entries[step.entry.key] else { preconditionFailure("every step has an entry") }
        let settings: Settings = entry.latest
        entry.settled = settings
        entry.attempts = []
        let inspector: Inspector = run.inspector
        let revealed: JSONObject = deployment.blueprint.vault.reveal(settings)
        do throws(CallFailure) {
            try site.persisting { () throws(CallFailure) in
                let live: LiveResource? = try inspector.sight(entry).live
                let spec: ResourceSpec = inspector.spec(entry, settings.properties)
                if let live, step.resource.type.drift(of: live, from: spec).allSatisfy(step.leftDrift.contains) {
                    return
                }
                try run.checkLosses(of: entry, becoming: revealed)
                guard try inspector.converge(entry, to: settings, revealed: revealed) == nil,
                    step.entry.type.hasSuffix("Policy"), try inspector.occupant(of: entry, revealed) == nil
                else { return }
                _ = try step.resource.type.create(inspector.spec(entry, revealed), at: site)
            }
            return nil
        } catch {
            return run.describe(error)
        }
    }

    private func cleanUp() throws(StackError) {
        let unused: [Entry] = run.record.sortedEntries.filter { $0.role == .unused }
        try run.delete(unused)
        if unused.contains(where: { $0.type.hasSuffix("Policy") }) {
            for step in deployment.steps where Activity.sharesPolicies(step.entry.type) {
                try run.checkContinuation()
                if let reason = restorePolicies(of: step) { run.leave(step.entry, "may lack a statement: \(reason)") }
            }
        }
        run.record.status = run.leftovers.isEmpty ? .deployed : .incomplete
        run.record.failure = run.leftovers.isEmpty ? nil : "The cleanup has left resources."
        try run.finish()
        guard !run.leftovers.isEmpty else { return }
        let message: String =
            "The stack \(run.plan.name) is deployed, but its cleanup is incomplete. \(StackRun.advice)"
        throw StackError(.incomplete, message, problems: run.leftovers)
    }

    private func failure(_ logicalID: String, _ failure: CallFailure, _ context: String = "") -> StackRun.Halt {
        .failed(logicalID: logicalID, reason: context + run.describe(failure), code: failure.code)
    }

    private static func failure(_ logicalID: String, _ reason: String) -> StackRun.Halt {
        .failed(logicalID: logicalID, reason: reason, code: "")
    }
}
