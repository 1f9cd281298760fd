import EventModel
import SansIO
import StackCalls
import StackResources
import TemplateTree

/// Returns a stack to its last commit, also from the work of earlier commands. What it cannot undo stays in the record.
struct Rollback {
    let run: StackRun
    let vault: SecretVault

    /// The error that ends the command.
    func perform(after cause: String) throws(StackError) -> StackError {
        let problem: TemplateError = TemplateError(line: nil, cause)
        let lost: [TemplateError] = lostSecrets
        do throws(StackError) {
            if lost.isEmpty {
                try undo()
            } else {
                try stop()
            }
        } catch {
            throw StackError(error.kind, error.message, problems: [problem] + error.problems)
        }
        let name: String = run.plan.name
        guard lost.isEmpty else {
            let advice: String =
                "Remove the cause and repeat the command, or deploy the former template with its secrets:"
            let message: String = "The deployment of \(name) has failed, and is not rolled back. \(advice)"
            return StackError(.incomplete, message, problems: [problem] + lost)
        }
        guard !run.leftovers.isEmpty else {
            return StackError(
                .rolledBack,
                "The deployment of \(name) has failed, and is rolled back:",
                problems: [problem]
            )
        }
        let message: String = "The deployment of \(name) has failed, and is rolled back only in part."
        return StackError(
            .incomplete,
            "\(message) The next deployment or deletion continues from there:",
            problems: [problem] + run.leftovers
        )
    }

    /// The values with a secret that the deployment has overwritten, and that this command does not have.
    private var lostSecrets: [TemplateError] {
        run.record.sortedEntries.filter { $0.role == .current }.compactMap { (entry: Entry) -> TemplateError? in
            let lost: [JSONObject.Member] = entry.earliest.secrets.members.filter {
                (secret: JSONObject.Member) -> Bool in
                !vault.knows(digest: secret.value) && entry.attempts.contains { $0.secrets[secret.key] != secret.value }
            }
            guard !lost.isEmpty else { return nil }
            let paths: String = lost.map(\.key).joined(separator: ", ")
            return TemplateError(
                line: nil,
                "The former \(paths) of \(entry.logicalID) contains a secret, and so is not recorded"
            )
        }
    }

    /// Former values beside new ones would belong to neither template. So the stack stays as after an interruption.
    private func stop() throws(StackError) {
        try run.checkContinuation()
        run.record.status = .incomplete
        try run.finish()
    }

    private func undo() throws(StackError) {
        try run.checkContinuation()
        run.report(.rollingBack)
        run.isRollingBack = true
        run.record.status = .rollingBack
        try writeRecord()
        let entries: [Entry] = run.record.sortedEntries
        let kept: [Entry] = retained(among: entries.filter { $0.role == .new })
        run.retained = Set(kept.map(\.key))
        let doomed: [Entry] = entries.filter { $0.role == .new }
        let isActive: (Entry) -> Bool = { Activity.sends($0.type) }
        let changed: [Entry] = entries.filter { $0.role == .current && !$0.attempts.isEmpty }.inDeletionOrder()
            .reversed()
        let active: [Entry] = doomed.filter(isActive).inDeletionOrder()
        let grants: [Entry] = grants(among: doomed, limitedBy: changed)
        for entry in (order(restoring: changed, deleting: active) + grants).withoutGaps() {
            guard entry.role != .new else {
                try run.delete([entry])
                continue
            }
            let leftoverCount: Int = run.leftovers.count
            if let reason = obstacle(toRestoring: entry) {
                run.leave(entry, "is not restored: \(reason)")
            } else {
                try restore(entry)
            }
            // What follows may take its place, protect it or grant it access.
            guard run.leftovers.count == leftoverCount else {
                run.report(.note("The rollback stops at \(entry.logicalID). What it has not reached stays as it is."))
                return try conclude()
            }
        }
        // An active entry that is not deleted may still refer to a new resource.
        let stuck: [Entry] = run.record.sortedEntries.filter { $0.role == .new && isActive($0) }
        let passive: [Entry] = doomed.filter { !isActive($0) && !grants.contains($0) }
        try run.delete(passive, except: Set(stuck.flatMap(\.dependencies).map { TextKey($0) }))
        reportWaitingEvents(of: passive, from: changed + active)
        for entry in entries where entry.role == .unused && !entry.attempts.isEmpty && entry.settled == nil {
            run.report(.note("\(entry.logicalID) was not made by this deployment, and stays as it is now."))
        }
        try conclude()
    }

    /// Additions come before removals here too: a rule gets its events back before the one that has taken them over gives them up.
    /// `senders` are the new resources that move events.
    private func order(restoring changed: [Entry], deleting senders: [Entry]) -> [Entry] {
        func turn(of entry: Entry) -> Int {
            if Activity.hasStatements(entry.type) {
                return entry.undoing.addsAllow && !entry.undoing.removesAllow ? 0 : 1
            }
            let attempts: [JSONObject] = entry.attempts.map(vault.comparable)
            return RuleChange(of: entry.type, from: attempts, to: vault.comparable(entry.earliest))?.turn ?? 1
        }
        let isEarly: (Entry) -> Bool = { Activity.brake(of: $0.type) != nil && $0.type != Activity.rule }
        let restored: [Entry] = (0...2).flatMap { (next: Int) -> [Entry] in changed.filter { turn(of: $0) == next } }
        return senders.filter(isEarly) + restored + senders.filter { !isEarly($0) }
    }

    /// The order of the rollback is safe only if nothing is skipped. So what protects a leftover stays too.
    private func obstacle(toRestoring entry: Entry) -> String? {
        if entry.undoing.removesDeny || entry.undoing.removesLink, let grant = run.leftGrant {
            return "it may have a Deny that limits an Allow of \(grant), which stays"
        }
        guard entry.undoing.removesDeny, let subject = stayingSubject(of: entry) else { return nil }
        return "it has a Deny for \(subject.logicalID), which stays"
    }

    /// A new resource that will not be deleted, and that a new Deny of the policy names. One that is attached to it stays anyway.
    private func stayingSubject(of policy: Entry) -> Entry? {
        let former: [JSONValue] = JSONValue.object(policy.earliest.properties).denyStatements
        let added: [NamedDeny] = policy.recordedDenies.filter { !former.contains($0.statement) }
        let inspector: Inspector = run.inspector
        return run.record.sortedEntries.first { (entry: Entry) -> Bool in
            guard entry.role == .new, !policy.isPolicy(of: entry), added.contains(where: { $0.names(entry) }) else {
                return false
            }
            if run.retained.contains(entry.key) { return true }
            guard Activity.holdsData(entry.type) else { return false }
            do throws(CallFailure) {
                guard let live = try inspector.sight(entry).live else { return false }
                return try inspector.type(of: entry).contents(of: live, at: inspector.site) != nil
            } catch {
                return true
            }
        }
    }

    /// The stored intents cover all resources that a rollback changes, so a full quota does not stop it.
    private func writeRecord() throws(StackError) {
        do throws(CallFailure) {
            try run.lease.write(run.record)
        } catch {
            try run.checkContinuation()
            run.report(.note("The stack's record cannot be written: \(error)"))
        }
    }

    /// The new policies that must go before a restoration removes a Deny, or an attachment or a group that may have one.
    private func grants(among doomed: [Entry], limitedBy changed: [Entry]) -> [Entry] {
        guard changed.contains(where: { $0.undoing.removesDeny || $0.undoing.removesLink }) else { return [] }
        let attached: [String] = (changed + doomed).filter { $0.holderKey != nil }.flatMap(\.dependencies)
        return doomed.filter { $0.onlyAllows && !attached.contains($0.logicalID) }
    }

    /// No call tells whether events wait for a function.
    private func reportWaitingEvents(of deleted: [Entry], from senders: [Entry]) {
        guard senders.contains(where: { Activity.sends($0.type) }) else { return }
        for entry in deleted where entry.type == Activity.function && entry.identity != nil {
            guard run.record.entries[entry.key] == nil, let name = entry.name else { continue }
            let advice: String = "Deploy a function of that name to run them before they expire."
            run.report(.note("Events may still be waiting for the deleted function \(name). \(advice)"))
        }
    }

    /// The new resources that their policy keeps. The intent of one that was never created is not worth keeping.
    private func retained(among entries: [Entry]) -> [Entry] {
        entries.filter { (entry: Entry) -> Bool in
            guard entry.isRetained, entry.identity == nil else { return entry.isRetained }
            do throws(CallFailure) {
                return try run.inspector.sight(entry).live != nil
            } catch {
                return true
            }
        }
    }

    private func restore(_ entry: Entry) throws(StackError) {
        // A new queue or identity may turn out to stay, so it keeps its Denies until it is deleted.
        let new: Set<TextKey> = Set(run.record.entries.values.filter { $0.role == .new }.compactMap(\.holderKey))
        try run.checkContinuation()
        let keepsDenying: Bool = entry.denies && !JSONValue.object(entry.earliest.properties).denyStatements.isEmpty
        let spared: Set<TextKey> = keepsDenying ? new : []
        let settled: Settings = entry.earliest
        let whole: JSONObject = entry.keepingOutsideParts(in: vault.reveal(settled))
        let restored: JSONObject = run.plan.keepingRetention(of: entry, in: whole)
        let identity: ResourceIdentity?
        do throws(CallFailure) {
            try run.checkLosses(of: entry, becoming: restored)
            identity = try run.inspector.site.persisting { () throws(CallFailure) -> ResourceIdentity? in
                try run.sparingInspector(for: entry).converge(entry, to: settled, revealed: restored, sparing: spared)
            }
        } catch {
            return run.leave(entry, "is not restored: \(run.describe(error))")
        }
        if let identity { run.record.entries[entry.key]?.identity = identity }
        run.record.entries[entry.key]?.attempts = []
        run.record.entries[entry.key]?.outsideParts = [:]
        let skipped: String = "\(entry.logicalID) is not restored, because somebody has deleted or changed it."
        run.report(.note(identity == nil ? skipped : "Restored \(entry.logicalID) (\(entry.type))"))
    }

    private func conclude() throws(StackError) {
        try run.checkContinuation()
        run.record.status = run.leftovers.isEmpty ? .rolledBack : .incomplete
        run.record.pendingExports = []
        if run.leftovers.isEmpty { run.record.pendingImports = [] }
        guard run.record.isBlank else { return try run.finish() }
        do throws(CallFailure) {
            try run.lease.deleteRecord()
        } catch {
            run.report(.note("The stack's empty record cannot be deleted: \(error)"))
            try run.finish()
        }
    }
}

extension [Entry] {
    /// Delays each restoration that opens access until those that restrict it are done.
    /// What a deployment has only added to a policy stays until the code that it was for is restored.
    fileprivate func withoutGaps() -> [Entry] {
        let changes: [AccessChange] = map(\.undoing)
        guard changes.contains(where: { $0.restricts || $0.removesDeny }) else { return self }
        let isPolicy: [Bool] = map { Activity.hasStatements($0.type) }
        // A sender returns after its former grants, and before its new ones are deleted.
        return delaying { (entry: Int, earlier: Int) -> Bool in
            guard !isPolicy[entry] else { return self[entry].role == .new && !isPolicy[earlier] }
            return !isPolicy[earlier] || changes[earlier].addsAllow || changes[earlier].addsLink
        } preferably: { (entry: Int, other: Int) -> Bool in
            if changes[entry].waits(for: changes[other]) { return true }
            // A new Deny may be for a sender that returns.
            let mayBlock: Bool = changes[entry].removesDeny && Activity.sends(self[other].type)
            return changes[entry].onlyRemoves && !isPolicy[other] && !(mayBlock && self[other].role == .current)
        }
    }
}
