import EventModel
import SansIO
import StackCalls
import StackResources
import StackTemplates
import TemplateTree

/// Plans, deploys and deletes the stacks of one account and region, with the user's credentials (decision 95).
package final class StackEngine {
    /// As an abandon, it stands for all resources of a stack, even if its record is corrupt.
    private static let everything: String = "*"
    private static let leaseRange: ClosedRange<Duration> = Duration.seconds(2)...Duration.seconds(300)

    private let site: ResourceSite
    private let holder: String
    private let digester: any SecretDigester
    private let leaseDuration: Duration
    private let report: (StackProgress) -> Void
    private let isInterrupted: () -> Bool
    private var random: any RandomNumberGenerator

    /// `holder` tells colleagues who has the lease. `isInterrupted` is asked between resources.
    package init(
        site: ResourceSite,
        holder: String,
        digester: any SecretDigester,
        random: any RandomNumberGenerator,
        leaseDuration: Duration = .seconds(30),
        report: @escaping (StackProgress) -> Void = { _ in },
        isInterrupted: @escaping () -> Bool = { false }
    ) {
        precondition(Self.leaseRange.contains(leaseDuration), "the caller checks the duration")
        self.site = site
        self.holder = holder
        self.digester = digester
        self.random = random
        self.leaseDuration = .seconds(leaseDuration.components.seconds)
        self.report = report
        self.isInterrupted = isInterrupted
    }

    /// Only reads.
    package func plan(_ request: StackRequest) throws(StackError) -> StackPlan {
        let stored: StoredStack? = try site.storedStack(named: request.name)
        let record: StackRecord = try stored?.record() ?? StackRecord(token: EventID.make(using: &random))
        var planner: Planner = try Planner(request, record: record, digester: digester, at: site)
        return try planner.plan(from: stored)
    }

    /// Only reads. The resources with the logical ids in `abandoning` stay as they are.
    package func planDeletion(of name: String, abandoning: [String] = []) throws(StackError) -> StackPlan {
        let stored: StoredStack = try existing(name)
        let abandonsAll: Bool = abandoning.contains(Self.everything)
        var record: StackRecord = StackRecord(token: "")
        do throws(StackError) {
            record = try stored.record()
        } catch {
            guard abandonsAll else { throw error }
        }
        let former: StackRecord = record
        let exports: ExportUse = ExportUse(from: record.outputs, to: [], importing: [])
        if !exports.isEmpty {
            let conflicts: [TemplateError] = exports.conflicts(with: try site.storedStacks().filter { $0.name != name })
            guard conflicts.isEmpty else { throw StackError.refusal(of: name, conflicts) }
        }
        var survey: Survey = Survey(
            record,
            inspector: Inspector(of: record, named: name, at: site)
        )
        var changes: [StackChange] = []
        for entry in former.sortedEntries.inDeletionOrder().withDeniesLast() {
            let isAbandoned: Bool = abandonsAll || abandoning.contains(entry.logicalID)
            let removal: Survey.Removal = try survey.removal(
                of: entry,
                isRetained: entry.isRetained,
                isAbandoned: isAbandoned
            )
            if removal.action != .forget || entry.identity != nil { changes.append(entry.change(for: removal)) }
            if removal.action == .forget { record.release(entry) }
            if removal.action == .delete {
                record.entries[entry.key]?.role = .unused
                record.entries[entry.key]?.policy = .delete
            }
            if removal.action == .retain, entry.role == .unused { record.release(entry) }
        }
        let losses: Survey.Losses = try survey.losses()
        guard losses.problems.isEmpty else { throw StackError.refusal(of: name, losses.problems) }
        let functions: [StackChange] = changes.filter { $0.action == .delete && $0.type == Activity.function }
        let notes: [String] = functions.map {
            "Events that wait for \($0.logicalID) stay under its name until they expire."
        }
        record.status = .deleting
        record.failure = nil
        record.pendingExports = exports.pendingExports
        return StackPlan(
            name: name,
            isNew: false,
            changes: changes,
            unchangedCount: 0,
            notes: stored.notes(on: former) + notes + losses.notes,
            risks: losses.risks,
            leftDrift: [],
            effects: PlanEffects(),
            outputs: [],
            unusedWords: abandoning.filter { $0 != Self.everything && survey.entries(of: $0).isEmpty },
            isEmpty: false,
            needsConsent: true,
            version: stored.version,
            former: former,
            record: record,
            deployment: nil
        )
    }

    /// Takes the lease, executes the plan, and returns the outputs.
    package func apply(_ plan: StackPlan, consent: StackConsent) throws(StackError) -> [StackOutput] {
        guard plan.deployment?.isForeseen != true else {
            throw StackError(.refused, "The plan of \(plan.name) relies on exports that do not exist yet.")
        }
        guard !plan.isEmpty else { return plan.outputs }
        try Self.check(consent, for: plan)
        let lease: StackLease = StackLease(
            of: plan.name,
            version: plan.version,
            holder: holder,
            token: EventID.make(using: &random),
            duration: leaseDuration,
            at: site
        )
        let run: StackRun = StackRun(
            plan,
            consent: consent,
            lease: lease,
            site: site,
            report: report,
            isInterrupted: isInterrupted
        )
        if let deployment = plan.deployment { return try Deployer(deployment, in: run).deploy() }
        try run.deleteStack()
        return []
    }

    /// Waits while the lease of a command that has died runs out. One that is alive renews it, and makes the stack busy.
    package func waitForLease(of name: String) throws(StackError) {
        guard var stored = try site.storedStack(named: name), let holder = stored.holder else { return }
        let version: Int = stored.version
        let deadline: Duration = site.clock.elapsed + Self.leaseRange.upperBound + .seconds(10)
        report(.waiting(holder: holder, seconds: stored.remainingSeconds))
        while let current = stored.holder {
            guard stored.version == version, site.clock.elapsed < deadline else {
                throw StackError(
                    .busy,
                    "\(current) is changing the stack \(name). Repeat the command when that has ended."
                )
            }
            guard !isInterrupted() else { throw StackError(.incomplete, "Interrupted. Nothing has changed.") }
            site.clock.pause(for: .seconds(1))
            guard let next = try site.storedStack(named: name) else { return }
            stored = next
        }
    }

    package func list() throws(StackError) -> [StackSummary] { try site.storedStacks().map(\.summary) }

    package func show(_ name: String) throws(StackError) -> StackDescription {
        let stored: StoredStack = try existing(name)
        let record: StackRecord = try stored.record()
        let names: StackNames = StackNames(stack: name, token: record.token)
        return StackDescription(
            summary: stored.summary,
            id: names.id(partition: site.partition, region: site.region, account: site.account),
            parameters: record.parameters.map { StackInputs.Value(name: $0.name, text: $0.text ?? SecretVault.mask) },
            tags: record.tags,
            resources: record.sortedEntries.sorted { TextKey($0.logicalID) < TextKey($1.logicalID) }.map {
                StackDescription.Resource(
                    logicalID: $0.logicalID,
                    type: $0.type,
                    reference: $0.identity?.reference,
                    state: Self.state(of: $0)
                )
            },
            outputs: record.outputs,
            failure: record.failure
        )
    }

    private func existing(_ name: String) throws(StackError) -> StoredStack {
        guard let stored = try site.storedStack(named: name) else {
            throw StackError(.missing, "The account \(site.account) has no stack \(name) in \(site.region).")
        }
        return stored
    }

    private static func state(of entry: Entry) -> String {
        switch entry.role {
        case .current: entry.attempts.isEmpty ? "deployed" : "updating"
        case .new: entry.identity == nil ? "creating" : "created"
        case .unused: "unused"
        }
    }

    private static func check(_ consent: StackConsent, for plan: StackPlan) throws(StackError) {
        var problems: [TemplateError] = []
        if plan.needsConsent, !consent.deletes {
            problems.append(
                TemplateError(line: nil, "It deletes or replaces resources, or removes a Deny or a boundary (--yes)")
            )
        }
        for change in plan.changes where !consent.destroysData {
            guard let contents = change.contents else { continue }
            problems.append(TemplateError(line: nil, "\(change.logicalID) holds \(contents) (--delete-data)"))
        }
        if !consent.acceptsRisks { problems += plan.risks.map { TemplateError(line: nil, "\($0) (--accept-risks)") } }
        guard problems.isEmpty else {
            throw StackError(
                .needsConsent,
                "The plan of \(plan.name) needs consent. Nothing has changed:",
                problems: problems
            )
        }
    }
}
