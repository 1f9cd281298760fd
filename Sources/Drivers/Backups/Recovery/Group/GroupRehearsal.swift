import EventModel
import SansIO

/// `busbar recover --rehearse`: the steps of a recovery in a temporary place, up to a node that serves in isolation. Its methods block.
///
/// Each cell is rehearsed alone, so a further one gets a stand-in for its enrollment.
package final class GroupRehearsal<Host: RehearsalHost> {
    private let selection: GroupSelection<Host.Backup>
    private let host: Host
    private let options: RecoveryOptions
    private let console: any RecoveryConsole
    private var setup: RecoverySetup

    package init(
        of selection: GroupSelection<Host.Backup>,
        on host: Host,
        options: RecoveryOptions,
        console: any RecoveryConsole
    ) {
        precondition(options.purpose == .rehearsal, "a rehearsal changes nothing")
        self.selection = selection
        self.host = host
        self.options = options
        self.console = console
        setup = selection.setup(for: options)
    }

    /// Returns the plan that the recovery would have.
    @discardableResult
    package func run() throws -> RecoveryPlan {
        let cells: [RecoveryPlan.Cell] = try selection.backups.map { backup in
            let survey: BackupSurvey = try selection.survey(of: backup.cell) {
                try BackupSurvey(of: backup, until: options.goal)
            }
            return RecoveryPlan.Cell(backup, subject: try backup.subject(now: console.now), survey: survey)
        }
        let surveys: [String: BackupSurvey] = Dictionary(uniqueKeysWithValues: cells.map { ($0.name, $0.survey) })
        let plan: RecoveryPlan =
            RecoveryPlan(cells, accounts: selection.fates(of: surveys), of: selection.roster, options: options)
        let began: Timestamp = console.now
        console.say("The plan of the recovery:")
        for line in plan.changes(at: began).lines { console.say("  " + line) }
        try readRetirements()
        var failed: [String] = []
        for (backup, cell) in zip(selection.backups, cells) {
            if try selection.skips(backup.cell, in: setup, console: console) { continue }
            if selection.isGroup { console.say("Cell \(backup.cell):") }
            do {
                let abandonment: String? = try plan.silence(of: cell, now: began) ?? replacement(of: backup)
                try rehearse(backup)
                if let abandonment { throw Self.failure(abandonment, of: cell.survey) }
            } catch  where selection.isGroup {
                console.report(error, of: backup.cell)
                failed.append(backup.cell)
                continue
            }
            conclude(backup)
        }
        guard failed.isEmpty else {
            throw RecoveryFailure("the rehearsal of \(failed.joined(separator: ", ")) has failed")
        }
        return plan
    }

    private func conclude(_ backup: Host.Backup) {
        guard !mayBeRemoved(backup.cell) else {
            return console.say(
                "The rehearsal of \(backup.cell) is inconclusive. The backup restores, but nothing here shows whether the "
                    + "cell was removed later, and a removed cell cannot be recovered. To check that, rehearse on a machine "
                    + "of the running group, or rehearse the group's bucket."
            )
        }
        console.say("The rehearsal has passed.")
        host.recordRehearsal(of: backup)
    }

    /// The first cell cannot be removed. Of its backups, only a bucket learns of later removals.
    private func mayBeRemoved(_ cell: String) -> Bool {
        guard cell != selection.first, !host.hasCheckedRemovals else { return false }
        let index: Int? = selection.chosen.firstIndex(of: selection.first)
        let first: Host.Backup? = index.map { selection.backups[$0] } ?? selection.unchosenFirst
        return first?.medium.repository == nil
    }

    /// Without a record, only the store of the first cell is sure to know whose enrollment that cell would refuse.
    private func readRetirements() throws {
        guard let first: Host.Backup = selection.unchosenFirst, !selection.roster.isRecorded else { return }
        var latest: RecoveryOptions = options
        latest.until = nil
        let machine: any RehearsalMachine = try host.makeRehearsal(of: first)
        defer { machine.remove() }
        let course: RecoveryCourse =
            try RecoveryCourse(first, steps: machine.steps, options: latest, setup: setup, console: console)
        try machine.steps.install(setup)
        try course.restore()
        setup = course.setup
    }

    private func rehearse(_ backup: Host.Backup) throws {
        let start: Duration = console.uptime
        let machine: any RehearsalMachine = try host.makeRehearsal(of: backup)
        defer { machine.remove() }
        let course: RecoveryCourse =
            try RecoveryCourse(backup, steps: machine.steps, options: options, setup: setup, console: console)
        console.say(course.summary)
        var point: Timestamp = .zero
        var findings: [String] = []
        while let step: Recovery.Step = course.recovery.next {
            switch step {
            case .install: try machine.steps.install(setup)
            case .restore:
                point = try course.restore()
                setup = course.setup
                try machine.verifyStore()
            case .issue: try machine.steps.issue(as: course.recovery.freshName)
            case .standIn: try machine.standIn(as: course.recovery.freshName)
            case .check: try course.check()
            case .promote: try machine.renew(id: course.recovery.incarnationID)
            case .serve: findings = try machine.serve()
            case .enroll, .stopOriginal: preconditionFailure("a rehearsal asks nobody")
            }
            try course.progress.recovery.finish(.done)
        }
        let seconds: Int64 = (console.uptime - start).components.seconds + 1
        console.say("The rehearsal has restored the state of \(CivilTime(point).iso8601) within \(seconds) s.")
        for line in findings + course.warnings.map({ "Warning: \($0)." }) { console.say(line) }
    }

    /// Nil unless the serving cell has left this bucket. A copy of its bucket in another place has its last checkpoint.
    private func replacement(of backup: Host.Backup) throws -> String? {
        guard options.until == nil, let repository: Repository = backup.medium.repository else { return nil }
        switch try host.presentBackup(of: backup) {
        case nil: return nil
        case .off: return "\(backup.cell) serves, and has no offsite backup any more"
        case .on(let url, let checkpoint):
            guard let checkpoint else { return url == backup.name ? nil : "\(backup.cell) uploads to \(url) now" }
            guard try repository.latestCheckpointTime().seconds < checkpoint.seconds else { return nil }
            return
                "\(backup.cell) uploads to \(url), and \(backup.name) lacks its checkpoint of \(CivilTime(checkpoint).iso8601)"
        }
    }

    private static func failure(_ reason: String, of survey: BackupSurvey) -> RecoveryObstacles {
        let end: String? = survey.time.map { CivilTime(Timestamp(milliseconds: $0 + 1_000)).iso8601 }
        return RecoveryObstacles(
            "the rehearsal has failed, because the backup is not current:",
            [reason],
            advice: ["`busbar backup --status` on a member shows the present backup."]
                + (end.map { ["To rehearse the earlier state on purpose, add --until \($0)."] } ?? [])
        )
    }
}
