import EventModel
import SansIO
import StackCalls
import StackResources
import StackTemplates
import TemplateTree

/// One execution of a plan. Whenever it stops, the stored record names every resource that it may have made.
final class StackRun {
    /// Why the steps of a run end early.
    enum Halt: Error {
        case interrupted
        /// `code` is all that the record says about the reason.
        case failed(logicalID: String, reason: String, code: String)
    }

    let plan: StackPlan
    let consent: StackConsent
    let lease: StackLease
    /// Its calls go through the lease.
    let inspector: Inspector
    let report: (StackProgress) -> Void
    let isInterrupted: () -> Bool
    var record: StackRecord
    /// The plan has not named what a rollback deletes, so the consent does not cover its data.
    var isRollingBack: Bool = false
    /// The keys of the new resources that a rollback leaves, because of their `DeletionPolicy`.
    var retained: Set<TextKey> = []
    /// What could not be deleted or restored.
    var leftovers: [TemplateError] = []
    /// The logical id of one of them that may allow what a Deny is meant to limit.
    private(set) var leftGrant: String?

    init(
        _ plan: StackPlan,
        consent: StackConsent,
        lease: StackLease,
        site: ResourceSite,
        report: @escaping (StackProgress) -> Void,
        isInterrupted: @escaping () -> Bool
    ) {
        var leased: ResourceSite = site
        leased.caller = lease
        leased.acceptsGaps = consent.acceptsRisks
        self.plan = plan
        self.consent = consent
        self.lease = lease
        self.report = report
        self.isInterrupted = isInterrupted
        var inspector: Inspector = Inspector(of: plan.record, named: plan.name, at: leased)
        for step in plan.deployment?.steps ?? [] where !step.leftDrift.isEmpty {
            inspector.leftDrift[step.entry.key] = step.leftDrift
        }
        self.inspector = inspector
        record = plan.record
    }

    /// Takes the lease, if the record is still the one that was planned with.
    func begin() throws(StackError) {
        do throws(CallFailure) {
            try lease.write(record)
        } catch {
            switch error.kind {
            case .conflict:
                let message: String = "Another command holds the stack \(plan.name), or has changed it since the plan."
                throw StackError(.busy, "\(message) Nothing has changed. Repeat the command.")
            case .uncertain:
                throw unfinished("Its record cannot be written: \(error)")
            case .denied, .missing, .refused:
                throw StackError.refusal(of: plan.name, [TemplateError(line: nil, "Its record is refused: \(error)")])
            }
        }
    }

    func deleteStack() throws(StackError) {
        try begin()
        let conflicts: [TemplateError] = recheck(ExportUse(from: record.outputs, to: [], importing: []))
        guard conflicts.isEmpty else {
            record = plan.former
            try finish()
            throw StackError.refusal(of: plan.name, conflicts)
        }
        record.outputs = []
        try delete(record.sortedEntries.filter { $0.role == .unused })
        guard leftovers.isEmpty else {
            record.status = .incomplete
            record.failure = "The deletion has left resources."
            try finish()
            throw StackError(
                .incomplete,
                "The stack \(plan.name) is not wholly deleted. \(Self.advice)",
                problems: leftovers
            )
        }
        do throws(CallFailure) {
            try lease.deleteRecord()
        } catch {
            record.status = .incomplete
            try finish()
            throw unfinished("Its record cannot be deleted: \(error)")
        }
    }

    static let advice: String = "Repeat the command to try again; --abandon LOGICAL_ID leaves a resource as it is."

    /// What other commands have done to exports since the plan.
    func recheck(_ exports: ExportUse) -> [TemplateError] {
        guard !exports.isEmpty else { return [] }
        do throws(StackError) {
            let others: [StoredStack] = try inspector.site.storedStacks().filter {
                TextKey($0.name) != TextKey(plan.name)
            }
            return exports.conflicts(with: others) + exports.staleImports(among: others)
        } catch {
            return [TemplateError(line: nil, error.message)]
        }
    }

    /// Deletes what it can, and adds the rest to `leftovers`. What one of those needs stays too, as does all in `needed`.
    func delete(_ entries: [Entry], except needed: Set<TextKey> = []) throws(StackError) {
        var needed: Set<TextKey> = needed
        var staying: [Entry] = []
        let denying: [Entry] = entries.filter(\.denies)
        // An identity that a deployment or its rollback gives up still has the Denies that the stack now gives to others.
        let recorded: [Entry] = plan.deployment == nil ? denying : record.sortedEntries.filter(\.denies)
        for entry in entries.inDeletionOrder().withDeniesLast() {
            try checkContinuation()
            let reason: String?
            if retained.contains(entry.key) {
                reason = "it stays in the stack, because of its DeletionPolicy"
            } else if entry.denies, let holder = staying.first(where: entry.hasDeny) {
                reason = "it has a Deny for \(holder.logicalID), which stays"
            } else if entry.denies, let leftGrant {
                reason = "its Deny may limit an Allow of \(leftGrant), which stays"
            } else if needed.contains(TextKey(entry.logicalID))
                || retained.contains(where: { record.entries[$0]?.relies(on: entry) == true })
            {
                reason = "a resource that stays needs it"
            } else {
                let isIdentity: Bool = entry.holderKey != nil && entry.type.hasBytePrefix("AWS::IAM::")
                let policies: [Entry] =
                    isIdentity && (entry.role == .unused || isRollingBack)
                    ? recorded : denying.filter { $0.isPolicy(of: entry) }
                reason = obstacle(toDeleting: entry, with: policies)
            }
            guard let reason else { continue }
            try checkContinuation()
            // A version goes with its function.
            let isVersion: Bool = retained.contains(entry.key) && entry.type == "AWS::Lambda::Version"
            staying.append(entry)
            var needs: [String] = isVersion ? [] : entry.dependencies
            if retained.contains(entry.key), entry.type == "AWS::Logs::LogGroup" {
                // Its name may be made of that of a function.
                needs.removeAll { id in entries.contains { $0.logicalID == id && !$0.type.hasBytePrefix("AWS::KMS::") }
                }
            }
            needed.formUnion(needs.map { TextKey($0) })
            // What only keeps data is no fault of the rollback.
            let isPassive: Bool = isVersion || (Activity.holdsData(entry.type) && entry.type != Activity.function)
            guard retained.contains(entry.key), isPassive else {
                leave(entry, "is not deleted: \(reason)")
                continue
            }
            report(.note("\(entry.logicalID) stays in the stack, because of its DeletionPolicy."))
        }
    }

    /// The count of an archive lags, so a new one that seems empty may have the only copy of events that it has taken over.
    private var dataConsent: DataConsent {
        guard consent.destroysData else { return .nothing }
        guard isRollingBack else { return .everything }
        return record.entries.values.contains { $0.type == Activity.archive && $0.role == .current } ? .keys : .nominal
    }

    /// Deletes a resource and its entry, or says why not.
    func obstacle(toDeleting entry: Entry, with policies: [Entry] = []) -> String? {
        let allowed: DataConsent = dataConsent
        // An identity cannot be deleted with its policies.
        let inspector: Inspector = entry.holderKey == nil ? sparingInspector(for: entry) : self.inspector
        let deletion: Inspector.Deletion
        do throws(CallFailure) {
            deletion = try inspector.site.persisting { () throws(CallFailure) -> Inspector.Deletion in
                try inspector.delete(entry, with: policies, destroying: allowed)
            }
        } catch {
            return describe(error)
        }
        switch deletion {
        case .withheld(let contents):
            let rule: String = isRollingBack ? "a rollback does not destroy" : "only --delete-data destroys"
            return "it holds \(contents), which \(rule)"
        case .nothingFound where entry.identity == nil:
            break
        case .done, .nothingFound:
            report(.done(.delete, logicalID: entry.logicalID, type: entry.type))
        }
        record.entries[entry.key] = nil
        return nil
    }

    /// It leaves the attachments, inline policies and statements that the resources will have when the command ends.
    func sparingInspector(for changed: Entry) -> Inspector {
        guard let deployment = plan.deployment, Activity.sharesPolicies(changed.type) else { return inspector }
        let staying: Set<TextKey> = deployment.skipped.union(deployment.steps.map(\.entry.key))
        var parts: SharedParts = SharedParts()
        for entry in record.entries.values where isRollingBack ? entry.role == .current : staying.contains(entry.key) {
            parts.add((isRollingBack ? entry.earliest : entry.latest).properties, of: entry.type, at: inspector.site)
        }
        var result: Inspector = inspector
        result.site.keptParts = parts
        return result
    }

    /// Refuses an update that would undo a Deny, a boundary or a longer retention that somebody has set since the plan. No consent covers that.
    func checkLosses(of entry: Entry, becoming goal: JSONObject) throws(CallFailure) {
        let type: any ResourceType = try inspector.type(of: entry)
        let retention: Retention? = Retention(type.schema)
        let hasDenies: Bool = Activity.sharesPolicies(entry.type) || entry.type == "AWS::KMS::Key"
        guard hasDenies || retention != nil else { return }
        let seen: LiveResource? = plan.deployment?.steps.first { $0.entry.key == entry.key }?.live
        let live: LiveResource? = try inspector.site.persisting { () throws(CallFailure) -> LiveResource? in
            try inspector.sight(entry).live
        }
        guard let live else { return }
        let wanted: JSONObject = live.keeping(inspector.leftDrift[entry.key] ?? [], in: goal)
        let recorded: Entry = plan.deployment?.blueprint.vault.comparable(entry) ?? entry
        if hasDenies, !live.losses(of: recorded, type: type, wanted: wanted, seen: seen).isEmpty {
            throw CallFailure(.refused, "It would lose a Deny or a boundary that the plan has not found. Deploy again.")
        }
        guard let retention, retention.isRaised(in: live, of: entry, since: seen, above: wanted) else { return }
        let contents: String? = try inspector.site.persisting { () throws(CallFailure) -> String? in
            try type.contents(of: live, at: inspector.site)
        }
        guard contents != nil else { return }
        throw CallFailure(.refused, "It would lose a longer retention that the plan has not found. Deploy again.")
    }

    func leave(_ entry: Entry, _ reason: String) {
        if entry.mayKeepAllow(inRollback: isRollingBack) { leftGrant = leftGrant ?? entry.logicalID }
        let subject: String = entry.name.map { "\(entry.logicalID) (\($0))" } ?? entry.logicalID
        leftovers.append(TemplateError(line: nil, "\(subject) \(reason)"))
    }

    /// Ends the command if it has lost the lease, or the user has interrupted it.
    func checkContinuation() throws(StackError) {
        if let loss = lease.loss { throw unfinished("It has lost its lease: \(loss)") }
        guard isInterrupted() else { return }
        try finish()
        throw unfinished("It was interrupted.")
    }

    /// Writes the record, and releases the lease.
    func finish() throws(StackError) {
        do throws(CallFailure) {
            try lease.write(record, releasing: true)
        } catch {
            var reason: String = "Its record cannot be written: \(error)"
            do throws(CallFailure) {
                try lease.release()
            } catch {
                reason += " Its lease will expire."
            }
            throw unfinished(reason)
        }
    }

    func describe(_ failure: CallFailure) -> String {
        plan.deployment?.blueprint.vault.scrub(failure.description) ?? failure.description
    }

    func unfinished(_ reason: String) -> StackError {
        StackError(
            .incomplete,
            "The command on the stack \(plan.name) has not finished, and continues when it is repeated.",
            problems: [TemplateError(line: nil, reason)] + leftovers
        )
    }
}
