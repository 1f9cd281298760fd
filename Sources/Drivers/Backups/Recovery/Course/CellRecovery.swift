import EventModel
import SansIO

/// One run that makes this machine a cell. It begins a recovery, or continues an interrupted one. Its methods block.
final class CellRecovery {
    /// What a new recovery does with the machine before its first step.
    private struct Clearing {
        let stopsNode: Bool
        let keepsCopy: Bool
        let plan: ChangePlan
    }

    let course: RecoveryCourse
    let machine: any RecoveryMachine
    let console: any RecoveryConsole
    var options: RecoveryOptions
    /// Set while the original of a planned switch is asked to stop.
    var switchRequest: SwitchRequest?

    var backup: any RecoveryBackup { course.backup }
    var recovery: Recovery { course.recovery }

    init(
        _ backup: any RecoveryBackup,
        on machine: any RecoveryMachine,
        options: RecoveryOptions,
        setup: RecoverySetup,
        console: any RecoveryConsole
    ) throws {
        course = try RecoveryCourse(backup, steps: machine.steps, options: options, setup: setup, console: console)
        self.machine = machine
        self.console = console
        self.options = options
    }

    /// The progress of an earlier run with the same request and the same backup.
    func earlierRun() throws -> RecoveryProgress? {
        guard let stored: RecoveryProgress = try machine.storedProgress(), stored.request == course.progress.request,
            try !machine.isSuperseded(), try stored.isOf(backup.medium)
        else { return nil }
        return stored
    }

    /// The progress that this run continues.
    func resumable() throws -> RecoveryProgress? {
        guard !options.setsAside, let stored: RecoveryProgress = try earlierRun() else { return nil }
        // A directory cannot be restored on top of an interrupted restore.
        if backup.medium.repository == nil, stored.recovery.next == .restore { return nil }
        return stored.recovery.next == .install ? nil : stored
    }

    /// Whether the store has been changed for its promotion, so that only that can go on.
    func isCommitted(_ progress: RecoveryProgress) throws -> Bool {
        guard progress.recovery.isPrepared else { return false }
        return try machine.marker().map { $0.promotingTo != nil } ?? true
    }

    /// What the run does to this machine. It throws if the machine cannot take the cell, and changes nothing.
    func localPlan() throws -> ChangePlan {
        var plan: ChangePlan = ChangePlan()
        if let stored: RecoveryProgress = try resumable() {
            if try !isCommitted(stored) { try machine.requireStopped() }
        } else {
            plan = try inspect().plan
        }
        if let foreignAddress { plan.missing.append(foreignAddress) }
        return plan
    }

    /// Once the promotion has begun, the store stays as the first plan has said.
    func survey() throws -> BackupSurvey {
        guard let stored: RecoveryProgress = try resumable(), try isCommitted(stored) else {
            return try BackupSurvey(of: backup, until: options.goal)
        }
        guard let survey: BackupSurvey = stored.survey else {
            throw RecoveryFailure("an earlier release has begun this recovery: finish it with that release")
        }
        return survey
    }

    /// The operator has agreed to the plan that was made of `survey`. `name` is for the new node; nil for a random one.
    ///
    /// - Returns: what is left to the operator before clients can connect, if anything.
    func run(_ survey: BackupSurvey, name: String?) throws -> String? {
        var left: String?
        try machine.exclusively {
            try cancelFormerSwitch()
            if try !resume() { try begin(as: name) }
            course.progress.survey = survey
            try takeSteps()
            warn()
            if recovery.next == .serve { try course.progress.recovery.finish(.done) }
            try machine.save(course.progress)
            if options.starts { try machine.startNode(named: recovery.node) } else { console.say(machine.startAdvice) }
            left = try machine.completeAddressChange(isServing: options.starts)
        }
        return left
    }

    /// False if there is no recovery to continue.
    private func resume() throws -> Bool {
        guard var stored: RecoveryProgress = try resumable() else { return false }
        let isCommitted: Bool = try isCommitted(stored)
        if !isCommitted { try machine.requireStopped() }
        stored.recovery.resume(isCommitted: isCommitted, random: console.nextRandom())
        course.progress = stored
        console.say(recovery.next == nil ? "Cell \(backup.cell) is recovered already." : "Continuing the recovery.")
        return true
    }

    private func inspect() throws -> Clearing {
        let content: RecoveryContent = try machine.content()
        let stored: RecoveryProgress? = try machine.storedProgress()
        let isReplaced: Bool =
            try stored.map { try $0.request.source == backup.name && !$0.isOf(backup.medium) } ?? false
        guard content != .store || options.setsAside || stored?.recovery.isPrepared == false else {
            throw RecoveryFailure(
                isReplaced
                    ? "\(machine.dataName) was recovered from another backup than the one that is in \(backup.name) now. "
                        + "Nothing was changed. --set-aside moves that store away, and recovers this backup"
                    : "\(machine.dataName) has a store that is not known to be superseded. --set-aside moves it away"
            )
        }
        try machine.requireStopped()
        let stopsNode: Bool = content == .superseded && options.starts
        if !stopsNode { try machine.requireFreePorts(for: course.setup) }
        let keepsCopy: Bool = content == .copy && !options.setsAside && !isReplaced
        var plan: ChangePlan = ChangePlan()
        let displaced: [String] = try machine.displacedFiles(by: course.setup)
        if !displaced.isEmpty {
            plan.steps.append(
                "These files are replaced, and kept under other names: \(displaced.joined(separator: ", "))"
            )
        }
        if !keepsCopy, content != .noStore {
            plan.losses.append(
                "the data in \(machine.dataName) is set aside. `busbar export` saves its unsent events before that"
            )
        }
        return Clearing(stopsNode: stopsNode, keepsCopy: keepsCopy, plan: plan)
    }

    /// Clears the data directory.
    private func begin(as name: String?) throws {
        let clearing: Clearing = try inspect()
        course.progress.recovery = Recovery(
            options.purpose,
            of: recovery.subject,
            now: console.now,
            random: console.nextRandom(),
            name: name
        )
        if clearing.stopsNode {
            try machine.stopNode()
            try machine.requireFreePorts(for: course.setup)
        }
        try machine.endFollower()
        if !clearing.keepsCopy, let place: String = try machine.setAside() {
            console.say("Moved the former data to \(place).")
        }
        console.say(course.summary)
    }

    private func takeSteps() throws {
        defer { machine.endSwitch() }
        do {
            while let step: Recovery.Step = recovery.next, step != .serve {
                let outcome: Recovery.Outcome = try perform(step)
                try course.progress.recovery.finish(outcome)
                try machine.save(course.progress)
            }
        } catch {
            if try !isCommitted(course.progress) { cancelSwitch() }
            guard error as? SwitchFailure == .withdrawn else { throw error }
            throw RecoveryFailure("\(error). Run the command again, with --set-aside")
        }
    }

    private func perform(_ step: Recovery.Step) throws -> Recovery.Outcome {
        switch step {
        case .install: try course.steps.install(course.setup)
        // A directory's copy is complete, and stays as it is.
        case .restore where try backup.medium.repository == nil && machine.content() == .store: try course.readStore()
        case .restore:
            try machine.endFollower()
            try course.restore()
        case .issue: try course.steps.issue(as: recovery.freshName)
        case .enroll: return try enroll()
        case .check: try course.check()
        case .stopOriginal: try stopOriginal()
        case .promote:
            try promote()
            if recovery.subject.issuer == .nodeAuthority, !recovery.isRenamed { try machine.beginAddressChange() }
        case .standIn, .serve: preconditionFailure("\(step) is no step of this loop")
        }
        return .done
    }

    private func warn() {
        let since: String =
            course.progress.backupTime.map { CivilTime(Timestamp(milliseconds: $0)).iso8601 } ?? "the end of the backup"
        for line in recovery.leftToOperator(since: since) { console.note("note: \(line)") }
        for line in course.warnings { console.note("warning: \(line)") }
        if let foreignAddress { console.note("warning: \(foreignAddress). `busbar cell set-address` corrects it") }
    }

    /// A line if the address leads to another machine. The node would serve all the same, but no peer would reach it.
    private var foreignAddress: String? {
        guard let address: String = options.address.flatMap(course.steps.resolve), !machine.hasAddress(address) else {
            return nil
        }
        return
            "\(address) is no address of this machine, so peers reach the node only if it is forwarded here, as by NAT"
    }
}
