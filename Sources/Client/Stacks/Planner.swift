import EventModel
import SansIO
import StackResources
import StackTemplates
import TemplateTree

/// Compares a template with the record and the resources. It only reads, and reports all problems at once.
///
/// An interrupted command needs no plan of its own: its entries are used if they fit, and are deleted otherwise.
struct Planner {
    /// What the record needs for an identity, and for a value that is not known yet.
    static let identityBytes: Int = 768
    private static let unknownBytes: Int = 256

    let request: StackRequest
    let binding: Binding
    /// As it is stored.
    let former: StackRecord
    let selection: Selection
    let blueprint: Blueprint
    /// The logical ids that are deployed or kept.
    let declared: Set<TextKey>
    /// As the deployment first writes it.
    var record: StackRecord
    var survey: Survey
    var problems: [TemplateError]
    var steps: [Step] = []
    /// For the plan, which foresees some; and for the deployment, which does not.
    var foreseen: KnownValues = KnownValues()
    var existing: KnownValues = KnownValues()
    /// The entries that a step uses or deletes first.
    var taken: Set<TextKey> = []
    var obstacles: [StackChange] = []
    /// The entries that a new one replaces, with the index of its step.
    var replaced: [TextKey: Int] = [:]
    /// The logical id that claims each place, and the entry that may have it now.
    var claims: [TextKey: String] = [:]
    var holders: [TextKey: [Entry]] = [:]
    var nextGenerations: [TextKey: Int]
    var addedBytes: Int = 0
    var keyAliases: KeyAliases = KeyAliases()
    var risksOfSteps: [String] = []

    init(_ request: StackRequest, record: StackRecord, digester: any SecretDigester, at site: ResourceSite)
        throws(StackError)
    {
        let binding: Binding = try Binding(request, record: record, at: site)
        let names: StackNames = StackNames(stack: request.name, token: record.token)
        var blueprint: Blueprint = Blueprint(
            template: binding.template,
            names: names,
            tags: request.tags ?? record.tags,
            vault: SecretVault(digester: digester, salt: record.token),
            hasForeseenExports: binding.isForeseen
        )
        for secret in binding.secrets { blueprint.vault.remember(secret) }
        let survey: Survey = Survey(record, inspector: Inspector(of: record, named: request.name, at: site))
        let selection: Selection = Selection(blueprint, skips: request.skips, survey: survey, secrets: binding.secrets)
        guard selection.secretCount <= SecretVault.maximumSecrets else {
            let limit: String = "\(SecretVault.maximumSecrets) are allowed. Split the stack"
            let message: String = "The resources have \(selection.secretCount) different secrets; \(limit)"
            throw StackError.refusal(of: request.name, selection.problems + [TemplateError(line: nil, message)])
        }
        blueprint.outputs = selection.outputs
        self.request = request
        self.binding = binding
        self.selection = selection
        self.blueprint = blueprint
        self.record = record
        self.survey = survey
        former = record
        problems = selection.problems
        nextGenerations = record.generations
        let ids: [String] = selection.resources.map(\.logicalID) + selection.kept.map(\.logicalID)
        declared = Set(ids.map { TextKey($0) })
    }

    mutating func plan(from stored: StoredStack?) throws(StackError) -> StackPlan {
        indexEntries()
        for resource in selection.resources { try place(resource) }
        var retained: Set<TextKey> = []
        let removals: [StackChange] = try planRemovals(retained: &retained)
        let losses: Survey.Losses = try survey.losses()
        let warnings: Warnings = try warnings()
        problems += losses.problems + keyAliases.problems
        let outputs: [StackOutput] = plannedOutputs()
        let exports: ExportUse = ExportUse(from: former.outputs, to: outputs, importing: binding.imported)
        try checkExports(exports)
        record.status = .deploying
        record.failure = nil
        record.pendingExports = exports.pendingExports
        record.pendingImports = exports.imports
        let ordered: [Step] = steps.inExecutionOrder()
        let deployment: Deployment = Deployment(
            blueprint: blueprint,
            steps: ordered,
            values: existing,
            skipped: Set(selection.kept.map(\.key)),
            retained: retained,
            parameters: parameters,
            exports: exports,
            isForeseen: binding.isForeseen
        )
        checkSize(of: deployment, outputs: outputs)
        guard problems.isEmpty else { throw StackError.refusal(of: request.name, problems) }
        let changes: [StackChange] = obstacles + ordered.compactMap(\.change) + removals
        let entries: [TextKey: Entry] = Dictionary(steps.map { ($0.entry.key, $0.entry) }) { first, _ in first }
        return StackPlan(
            name: request.name,
            isNew: stored == nil,
            changes: changes,
            unchangedCount: steps.count { $0.change == nil },
            notes: notes(for: stored) + warnings.notes + losses.notes,
            risks: warnings.risks + losses.risks,
            leftDrift: steps.filter { !$0.leftDrift.isEmpty }.map {
                StackDrift(logicalID: $0.resource.logicalID, properties: $0.leftDrift)
            },
            effects: effects,
            outputs: outputs,
            unusedWords: selection.skips.unused + request.abandons.filter { survey.entries(of: $0).isEmpty },
            isEmpty: stored != nil && changes.isEmpty
                && record.committing(deployment, entries: entries, outputs: outputs) == former,
            needsConsent: changes.contains { $0.contents != nil || $0.removesDeny || needsConsent($0) },
            version: stored?.version ?? 0,
            former: former,
            record: record,
            deployment: deployment
        )
    }

    /// Counts what a step adds to the record.
    mutating func account(for wanted: Wanted, of step: Step) {
        var bytes: Int = wanted.settings.json.bytes.count
        for name in wanted.unknown { bytes += wanted.value[name].map(Self.size) ?? 0 }
        let isBraked: Bool = step.kind == .create && Activity.brake(of: step.entry.type) != nil
        addedBytes += isBraked ? 2 * bytes : bytes
        guard step.kind == .create else { return }
        let texts: [String] = [step.entry.logicalID, step.entry.origin] + step.resource.source.dependencies
        addedBytes += Self.identityBytes + texts.reduce(192) { $0 + $1.utf8.count + 3 }
    }

    private static func size(of value: StackValue) -> Int {
        if let json = value.json { return json.bytes.count + 1 }
        let keys: Int = value.members?.reduce(0) { $0 + $1.key.utf8.count + 4 } ?? 0
        return value.content == .unknown ? unknownBytes : value.children.reduce(keys + 2) { $0 + size(of: $1) }
    }

    private var parameters: [StackRecord.Parameter] {
        let unused: Set<TextKey> = Set(binding.unused.map { TextKey($0) })
        let kept: [BoundTemplate.Setting] = binding.template.parameters.filter {
            !$0.isDefault && !unused.contains(TextKey($0.name))
        }
        return kept.sorted { TextKey($0.name) < TextKey($1.name) }.map {
            let isSecret: Bool = selection.secretParameters.contains(TextKey($0.name))
            return StackRecord.Parameter(name: $0.name, text: isSecret ? nil : $0.text)
        }
    }

    /// Publishing the next version of a function, while the last one stays, takes nothing away.
    private func needsConsent(_ change: StackChange) -> Bool {
        guard change.action == .replace, change.type == "AWS::Lambda::Version" else {
            return change.action == .replace || change.action == .delete
        }
        return selection.resources.contains {
            $0.logicalID == change.logicalID && $0.source.updateReplacePolicy == .delete
        }
    }

    private mutating func indexEntries() {
        for entry in former.sortedEntries {
            let origin: TextKey = TextKey(entry.origin)
            nextGenerations[origin] = max(nextGenerations[origin] ?? 0, entry.generation + 1)
            guard let schema = ResourceTypes.named(entry.type)?.schema else { continue }
            for place in Set(entry.versions.flatMap(Placement(schema).places)) {
                holders[place, default: []].append(entry)
            }
        }
        for entry in selection.kept {
            taken.insert(entry.key)
            foreseen.set(entry.identity, of: entry.logicalID)
            existing.set(entry.identity, of: entry.logicalID)
        }
    }

    private mutating func planRemovals(retained: inout Set<TextKey>) throws(StackError) -> [StackChange] {
        var changes: [StackChange] = []
        let removed: [Entry] = former.sortedEntries.filter { !taken.contains($0.key) }
        for entry in removed.inDeletionOrder().withDeniesLast() {
            let index: Int? = replaced[entry.key]
            let isReplaced: Bool = index.map { steps[$0].entry.type == entry.type } ?? false
            let isKept: Bool = index.map { steps[$0].resource.source.updateReplacePolicy != .delete } ?? false
            let removal: Survey.Removal = try survey.removal(
                of: entry,
                isRetained: isReplaced ? isKept : entry.isRetained,
                isAbandoned: request.abandons.contains(entry.logicalID)
            )
            if removal.action == .retain { retained.insert(entry.key) }
            if removal.action == .forget { try forget(entry) }
            if let index, let change = steps[index].change {
                steps[index].change = change.replacing(entry, as: removal)
            } else if removal.action != .forget || entry.identity != nil {
                changes.append(entry.change(for: removal))
            }
        }
        return changes
    }

    /// It goes at the first write, so that no two entries ever have one place.
    private mutating func forget(_ entry: Entry) throws(StackError) {
        if !request.abandons.contains(entry.logicalID), case .gone = try survey.sight(entry) {
            record.entries[entry.key] = nil
        } else {
            record.release(entry)
        }
    }

    private mutating func plannedOutputs() -> [StackOutput] {
        do throws(TemplateErrors) {
            return try blueprint.outputs(given: foreseen)
        } catch {
            problems += error.errors
            return former.outputs
        }
    }

    private mutating func checkExports(_ exports: ExportUse) throws(StackError) {
        guard !exports.pendingExports.isEmpty, problems.isEmpty else { return }
        var others: [StoredStack] = binding.others ?? []
        if binding.others == nil { others = try survey.inspector.site.storedStacks() }
        others.removeAll { TextKey($0.name) == TextKey(request.name) }
        problems += exports.conflicts(with: others, outputs: selection.outputs)
    }

    private mutating func checkSize(of deployment: Deployment, outputs: [StackOutput]) {
        var largest: StackRecord = record
        let filler: String = String(repeating: "x", count: Self.unknownBytes / 2)
        largest.parameters = deployment.parameters
        largest.tags = blueprint.tags
        largest.pendingExports = []
        largest.outputs = outputs.map {
            StackOutput(
                name: $0.name,
                value: $0.value ?? filler,
                description: $0.description,
                exportName: $0.exportName
            )
        }
        let bytes: Int = largest.body.utf8.count + addedBytes
        if bytes > StackRecord.maximumBodyBytes {
            let limit: String = "\(StackRecord.maximumBodyBytes) are allowed. Split the stack, or change less at a time"
            problems.append(TemplateError(line: nil, "The stack's record would need about \(bytes) bytes; \(limit)"))
        }
        if largest.summary.utf8.count > StackRecord.maximumSummaryBytes {
            let message: String = "The exports and imports exceed \(StackRecord.maximumSummaryBytes) bytes"
            problems.append(TemplateError(line: nil, message))
        }
    }

    private func movesGrantsEarly(toReplacementOf id: String) -> Bool {
        let updated: [Step] = steps.filter {
            $0.change?.action == .update && $0.resource.source.dependencies.contains(id)
        }
        return updated.contains { Activity.sharesPolicies($0.entry.type) }
            && updated.contains { Activity.brake(of: $0.entry.type) != nil }
    }

    private func losesGrantsEarly(_ rule: Entry) -> Bool {
        guard rule.role == .current, !taken.contains(rule.key) else { return false }
        return steps.contains {
            $0.change?.action == .update && Activity.sharesPolicies($0.entry.type)
                && $0.entry.dependencies.contains(rule.logicalID)
        }
    }

    private func notes(for stored: StoredStack?) -> [String] {
        var notes: [String] = stored?.notes(on: former) ?? []
        if !binding.reused.isEmpty {
            notes.append("These parameters keep their values: \(binding.reused.joined(separator: ", ")).")
        }
        if !binding.unused.isEmpty {
            notes.append("The template does not use these parameters: \(binding.unused.joined(separator: ", ")).")
        }
        for index in replaced.values.sorted() where movesGrantsEarly(toReplacementOf: steps[index].resource.logicalID) {
            notes.append(
                "The grants for \(steps[index].resource.logicalID) move to its replacement before its senders do. "
                    + "What they send in between can be refused, and become dead letters."
            )
        }
        for rule in former.sortedEntries where rule.type == "AWS::Events::Rule" && losesGrantsEarly(rule) {
            notes.append(
                "The grants for the former rule \(rule.logicalID) go before it does. "
                    + "What it sends in between can be refused, and become dead letters."
            )
        }
        var seen: Set<TextKey> = []
        return notes + selection.notes.filter { seen.insert(TextKey($0)).inserted }
    }
}

extension StoredStack {
    func notes(on record: StackRecord) -> [String] {
        if let holder { return ["\(holder) holds the stack's lease."] }
        guard record.status != .deployed, record.status != .rolledBack else { return [] }
        return ["The last command has not finished (\(record.status.rawValue)). This one continues from there."]
    }
}

extension StackChange {
    /// The creation of a resource, with what becomes of the former one.
    fileprivate func replacing(_ entry: Entry, as removal: Survey.Removal) -> StackChange {
        let subject: String = entry.name ?? "the former resource"
        let fate: String =
            removal.reason.map { "\(subject) is forgotten: \($0)" }
            ?? "\(subject) is \(removal.action == .retain ? "retained" : "deleted afterwards")"
        return StackChange(
            action: removal.action == .forget ? action : .replace,
            logicalID: logicalID,
            type: type,
            name: name,
            reasons: reasons + [fate],
            drift: drift,
            contents: removal.contents ?? contents
        )
    }
}

extension StackRecord {
    /// The record once a deployment has succeeded, with `entries` as its resources. The others are left to the cleanup.
    func committing(_ deployment: Deployment, entries used: [TextKey: Entry], outputs: [StackOutput]) -> StackRecord {
        var result: StackRecord = self
        for entry in entries.values where used[entry.key] == nil && !deployment.skipped.contains(entry.key) {
            result.entries[entry.key]?.role = .unused
            result.entries[entry.key]?.policy = .delete
            if deployment.retained.contains(entry.key) { result.release(entry) }
        }
        for step in deployment.steps {
            guard var entry = used[step.entry.key] else { preconditionFailure("every step has an entry") }
            entry.logicalID = step.resource.logicalID
            entry.role = .current
            entry.policy = step.resource.policy
            entry.dependencies = step.resource.source.dependencies
            entry.settled = entry.latest
            entry.attempts = []
            entry.outsideParts = [:]
            result.entries[entry.key] = entry
        }
        result.status = result.entries.values.contains { $0.role == .unused } ? .cleaningUp : .deployed
        result.parameters = deployment.parameters
        result.tags = deployment.blueprint.tags
        result.outputs = outputs
        result.imports = deployment.exports.imports
        result.pendingExports = []
        result.pendingImports = []
        return result
    }
}
