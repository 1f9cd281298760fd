import AccessPolicy
import Advice
import EventModel
import Foundation
import Glibc
import SansIO
import StackResources
import Stacks
import TemplateTree

/// Runs the stack commands: it plans, shows, asks, and lets the engine apply.
package struct StackSession {
    /// What the user allows beforehand.
    package struct Permissions {
        package var deletes: Bool
        package var destroysData: Bool
        package var acceptsRisks: Bool

        package init(deletes: Bool, destroysData: Bool, acceptsRisks: Bool) {
            self.deletes = deletes
            self.destroysData = destroysData
            self.acceptsRisks = acceptsRisks
        }
    }

    private let site: ResourceSite
    private let engine: StackEngine
    private let console: any StackConsole
    private let isJSON: Bool
    private let vocabulary: () -> PolicyVocabulary

    /// `vocabulary` gives the actions and condition keys against which policies are checked.
    package init(
        site: ResourceSite,
        console: any StackConsole,
        isJSON: Bool,
        lease: Duration,
        vocabulary: @escaping () -> PolicyVocabulary
    ) {
        self.vocabulary = vocabulary
        self.site = site
        self.console = console
        self.isJSON = isJSON
        engine = StackEngine(
            site: site,
            holder: Self.holder,
            digester: ScryptDigester(),
            random: SystemRandomNumberGenerator(),
            leaseDuration: lease,
            report: { console.say($0.description) },
            isInterrupted: { console.isInterrupted }
        )
    }

    /// Shows what a deployment would change, and returns whether it would change anything, or there is drift.
    package func diff(_ project: StackProject) throws -> Bool {
        let plans: [StackPlan] = try preview(project)
        assert(plans.count == project.stacks.count)
        for (plan, stack) in zip(plans, project.stacks) {
            try warn(about: plan, in: stack.file)
            if isJSON { console.show(StackReport.json(plan, outputs: plan.outputs).text) } else { show(plan) }
        }
        return plans.contains { !$0.isEmpty || !$0.leftDrift.isEmpty }
    }

    package func deploy(_ project: StackProject, permissions: Permissions) throws {
        let isSingle: Bool = project.stacks.count == 1 && project.unselected.isEmpty
        try checkPlaces(of: project)
        // What would stop a later stack must be known before the first one changes.
        if !isSingle {
            for plan in try preview(project, repairing: permissions.acceptsRisks) { try check(plan, permissions) }
        }
        for stack in project.stacks {
            guard !console.isInterrupted else { throw StackFailure("Interrupted. Repeat the command to continue.") }
            let plan: StackPlan = try translating(in: stack.file) {
                try engine.waitForLease(of: stack.request.name)
                var request: StackRequest = stack.request
                request.repairsDrift = permissions.acceptsRisks
                let plan: StackPlan = try engine.plan(request)
                try plan.checkFeasibility(at: site)
                return plan
            }
            if isSingle { try checkWords(of: [plan]) }
            try warn(about: plan, in: stack.file)
            try execute(plan, permissions, file: stack.file)
        }
    }

    /// A stack that does not exist is no error, so that an interrupted deletion can always be repeated.
    package func delete(_ name: String, abandoning: [String], permissions: Permissions) throws {
        let plan: StackPlan
        do {
            try engine.waitForLease(of: name)
            plan = try engine.planDeletion(of: name, abandoning: abandoning)
        } catch {
            guard error.kind == .missing else { throw Self.failure(error, in: name) }
            console.say("There is no stack \(name) in \(place), so nothing was deleted.")
            if isJSON { console.show(StackReport.json(missing: name).text) }
            return
        }
        try checkWords(of: [plan])
        try execute(plan, permissions, file: name)
    }

    package func list() throws {
        let stacks: [StackSummary] = try translating(in: "") { try engine.list() }
        if isJSON { return console.show(StackReport.json(stacks).text) }
        guard !stacks.isEmpty else { return console.say("There are no stacks in \(place).") }
        for line in console.table(RecordText.rows(stacks)) { console.show(line) }
    }

    package func show(_ name: String) throws {
        let stack: StackDescription = try translating(in: name) { try engine.show(name) }
        let lines: [String] = isJSON ? [StackReport.json(stack).text] : RecordText.lines(stack, table: console.table)
        for line in lines { console.show(line) }
    }

    private var place: String { "account \(site.account), \(site.region)" }

    /// Tells colleagues whose command has the lease.
    private static var holder: String {
        var name: [UInt8] = [UInt8](repeating: 0, count: 65)
        let isNamed: Bool = name.withUnsafeMutableBytes { (buffer: UnsafeMutableRawBufferPointer) -> Bool in
            buffer.baseAddress.map { gethostname($0.assumingMemoryBound(to: CChar.self), 64) } == 0
        }
        let host: String = isNamed ? String(decoding: name.prefix { $0 != 0 }, as: UTF8.self) : "unknown"
        return "\(NSUserName().prefix(32))@\(host) pid \(getpid())"
    }

    /// Plans all stacks as if each earlier one were deployed, and reports the refusals of all.
    private func preview(_ project: StackProject, repairing: Bool = false) throws -> [StackPlan] {
        try checkPlaces(of: project)
        var plans: [StackPlan] = []
        var failures: [StackFailure] = []
        for stack in project.stacks {
            var request: StackRequest = stack.request
            request.repairsDrift = repairing
            request.foreseenExports = plans.flatMap(\.outputs).filter { $0.exportName != nil }
            do throws(StackError) {
                let plan: StackPlan = try engine.plan(request)
                plans.append(plan)
                // What a stack without a plan would create is not known.
                if failures.isEmpty { try plan.checkFeasibility(after: plans.dropLast(), at: site) }
            } catch {
                failures.append(Self.failure(error, in: stack.file))
                if error.kind != .refused { break }
            }
        }
        guard failures.isEmpty else { throw StackFailure(joining: failures) }
        try checkWords(of: plans)
        return comparing(plans.withRisksOfSequence(), with: project.unselected)
    }

    /// A rule or a Deny may be on its way to a stack that is not selected.
    private func comparing(_ plans: [StackPlan], with unselected: [StackProject.Stack]) -> [StackPlan] {
        guard plans.contains(where: \.mayHandOver) else { return plans }
        var result: [StackPlan] = plans
        var exports: [StackOutput] = plans.flatMap(\.outputs)
        for stack in unselected
        where (stack.account ?? site.account) == site.account && (stack.region ?? site.region) == site.region {
            var request: StackRequest = stack.request
            request.foreseenExports = exports.filter { $0.exportName != nil }
            do throws(StackError) {
                let other: StackPlan = try engine.plan(request)
                exports += other.outputs
                result = result.map { $0.withRisks(leavingOut: other) }
            } catch {
                console.say(
                    "warning: \(stack.displayName) cannot be planned, so it is not compared with the selected stacks"
                )
            }
        }
        return result
    }

    private func warn(about plan: StackPlan, in file: String) throws {
        let found: [Advice] = try translating(in: file) { try plan.advice(at: site, vocabulary: vocabulary) }
        for advice in found { console.say("warning: \(file): \(advice)") }
    }

    private func checkPlaces(of project: StackProject) throws(StackFailure) {
        var details: [String] = []
        var names: Set<TextKey> = []
        for stack in project.stacks {
            let account: String = stack.account ?? site.account
            let region: String = stack.region ?? site.region
            if account != site.account || region != site.region {
                details.append("\(stack.displayName) is for account \(account), \(region)")
            } else if !names.insert(TextKey(stack.request.name)).inserted {
                details.append("\(stack.displayName) has the name of an earlier stack, \(stack.request.name)")
            }
        }
        guard !details.isEmpty else { return }
        throw StackFailure(
            "Not all stacks can go to \(place). Select stacks with --stack, and their place with --profile and --region:",
            details: details
        )
    }

    private func checkWords(of plans: [StackPlan]) throws(StackFailure) {
        let unused: [String] = (plans.first?.unusedWords ?? []).filter { word in
            plans.allSatisfy { $0.unusedWords.contains(word) }
        }
        guard !unused.isEmpty else { return }
        throw StackFailure("These words of --skip or --abandon match nothing. Correct or remove them:", details: unused)
    }

    /// Refuses a plan to which the user cannot agree any more.
    private func check(_ plan: StackPlan, _ permissions: Permissions) throws(StackFailure) {
        if !plan.risks.isEmpty, !permissions.acceptsRisks {
            throw StackFailure(
                "The plan of \(plan.name) would lose events, lift a Deny or undo the work of others. Avoid that, or add --accept-risks:",
                details: plan.risks
            )
        }
        let needsYes: Bool = plan.needsConsent && !permissions.deletes && !console.canAsk
        if plan.destroysData, !permissions.destroysData {
            let options: String = needsYes ? "--delete-data and --yes" : "--delete-data"
            let onlyShortens: Bool = plan.changes.allSatisfy { $0.contents == nil || $0.action == .update }
            let other: String = onlyShortens ? "keep the present retention" : "keep a resource with --abandon ID"
            throw StackFailure(
                "The plan of \(plan.name) would destroy data. Add \(options) to allow that, or \(other):",
                details: PlanText.losses(in: plan)
            )
        }
        guard needsYes else { return }
        throw StackFailure(
            "The plan of \(plan.name) needs your consent, and there is no terminal to ask at. Add --yes to agree.",
            details: PlanText.removals(in: plan)
        )
    }

    private func execute(_ plan: StackPlan, _ permissions: Permissions, file: String) throws {
        show(plan)
        try check(plan, permissions)
        if plan.needsConsent, !permissions.deletes {
            let onlyShortens: Bool = !plan.changes.contains { $0.action == .delete || $0.action == .replace }
            let update: String = plan.destroysData ? "Destroy data" : "Remove a Deny"
            let deed: String = onlyShortens ? update : "Delete and replace resources"
            try console.confirm(plan.isDeletion ? "Delete the stack \(plan.name)?" : "\(deed) as planned?")
        }
        let consent: StackConsent = StackConsent(
            deletes: plan.needsConsent || permissions.deletes,
            destroysData: permissions.destroysData,
            acceptsRisks: permissions.acceptsRisks
        )
        var outputs: [StackOutput] = []
        try console.delayingSignals { outputs = try translating(in: file) { try engine.apply(plan, consent: consent) } }
        if isJSON { return console.show(StackReport.json(plan, outputs: outputs).text) }
        if !plan.isEmpty { console.show("\(plan.isDeletion ? "Deleted" : "Deployed") \(plan.name).") }
        for line in RecordText.lines(outputs, table: console.table) { console.show(line) }
    }

    /// Beside JSON, the plan is still there for the person who is asked.
    private func show(_ plan: StackPlan) {
        for line in PlanText.lines(plan, in: place, table: console.table) {
            if isJSON { console.say(line) } else { console.show(line) }
        }
    }

    private func translating<Value>(in file: String, _ work: () throws -> Value) throws -> Value {
        do { return try work() } catch let error as StackError { throw Self.failure(error, in: file) }
    }

    private static func failure(_ error: StackError, in file: String) -> StackFailure {
        StackFailure(error.message, problems: error.problems, in: file)
    }
}
