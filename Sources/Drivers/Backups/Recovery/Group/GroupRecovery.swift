import SansIO

/// `busbar recover`, for a cell, an edge or the cells of a group: one plan, and then one `CellRecovery` after the other. Each of them
/// continues by itself after an interruption, so there is no state of the whole (decision 80). Its methods block.
package final class GroupRecovery<Host: RecoveryHost> {
    /// Nil if all cells were recovered already.
    package private(set) var plan: RecoveryPlan?

    private let selection: GroupSelection<Host.Backup>
    private let host: Host
    private let console: any RecoveryConsole
    private let options: RecoveryOptions
    private var setup: RecoverySetup
    private var runs: [CellRecovery] = []
    /// By cell.
    private var surveys: [String: BackupSurvey] = [:]

    private static var startLimit: Duration { .seconds(120) }
    private static var followUpLimit: Duration { .seconds(20) }

    private var firstRun: CellRecovery? { runs.first { $0.backup.cell == selection.first } }

    package init(
        of selection: GroupSelection<Host.Backup>,
        on host: Host,
        options: RecoveryOptions,
        console: any RecoveryConsole
    ) {
        precondition(options.purpose != .rehearsal, "a recovery changes the machine")
        self.selection = selection
        self.host = host
        self.options = options
        self.console = console
        setup = selection.setup(for: options)
    }

    package func run() throws {
        try prepare()
        try review()
        var failed: [String] = []
        for run in runs {
            let cell: String = run.backup.cell
            if try selection.skips(cell, in: setup, console: console) { continue }
            if cell != selection.first, try !isFinished(run) { try awaitFirst() }
            if selection.isGroup { console.say("Cell \(cell):") }
            // The others enroll with the first.
            do { try recover(run) } catch  where cell != selection.first && runs.count > 1 {
                console.report(error, of: cell)
                failed.append(cell)
            }
        }
        guard failed.isEmpty else {
            throw RecoveryFailure(
                "the recovery of \(failed.joined(separator: ", ")) is incomplete. Run the command again to continue it"
            )
        }
        runs.removeAll { [setup] in setup.removed.contains($0.backup.cell) }
        if selection.isGroup { try settleAccounts() }
    }

    private func prepare() throws {
        for backup in selection.backups {
            let run: CellRecovery =
                try CellRecovery(
                    backup,
                    on: host.machine(for: backup),
                    options: options,
                    setup: setup,
                    console: console
                )
            run.course.setup = try setup(of: run)
            // The option is for the cells that an interrupted run has not reached.
            if options.setsAside, selection.isGroup, let stored: RecoveryProgress = try run.earlierRun(),
                stored.recovery.next == nil, try node(of: backup.cell)?.isRunning() == true
            {
                run.options.setsAside = false
            }
            setup.remove(try run.resumable()?.retiredCells ?? [])
            runs.append(run)
        }
    }

    /// Nothing is changed unless this machine can take all cells, and the operator agrees.
    private func review() throws {
        var local: ChangePlan = ChangePlan()
        var cells: [RecoveryPlan.Cell] = []
        var asks: Bool = false
        let wanted: [CellRecovery] = runs.filter { !setup.removed.contains($0.backup.cell) }
        for run in wanted where try !isFinished(run) { local.merge(try run.localPlan()) }
        for run in wanted {
            let survey: BackupSurvey = try selection.survey(of: run.backup.cell, run.survey)
            surveys[run.backup.cell] = survey
            guard try !isFinished(run) else { continue }
            cells.append(RecoveryPlan.Cell(run.backup, subject: run.recovery.subject, survey: survey))
            if try run.resumable().map(run.isCommitted) != true { asks = true }
        }
        guard !cells.isEmpty else { return }
        let made: RecoveryPlan = RecoveryPlan(cells, accounts: try fates(), of: selection.roster, options: options)
        plan = made
        var changes: ChangePlan = made.changes(at: console.now)
        if selection.isGroup, options.until == nil {
            changes.steps.append("An account that two cells then have is removed from the one with the earlier state")
        }
        changes.merge(local)
        guard asks else { return changes.lines.forEach(console.note) }
        try console.review(changes, question: "Recover \(cells.map(\.name).joined(separator: ", ")) here?")
    }

    /// A cell whose accounts were settled has served since, so its backup says nothing about them any more.
    private func fates() throws -> AccountFates {
        var open: [String: BackupSurvey] = surveys
        for run in runs where try run.resumable()?.isSettled == true { open[run.backup.cell] = nil }
        return selection.fates(of: open)
    }

    private func isFinished(_ run: CellRecovery) throws -> Bool {
        try run.resumable().map { $0.recovery.next == nil } ?? false
    }

    private func node(of cell: String) throws -> (any GroupNode)? { try host.nodes().first { $0.cell == cell } }

    private func setup(of run: CellRecovery) throws -> RecoverySetup {
        guard run.backup.cell != selection.first, let first: CellListeners = try host.listenersOfFirstCell() else {
            return setup
        }
        var own: RecoverySetup = setup
        own.issuer = own.issuer ?? first.enrollment
        own.seed = first.peers
        return own
    }

    private func recover(_ run: CellRecovery) throws {
        guard let survey: BackupSurvey = surveys[run.backup.cell] else { preconditionFailure("the plan has each cell") }
        run.course.setup = try setup(of: run)
        run.course.homesElsewhere = try fates().homes(ofAccountsIn: run.backup.cell)
        let left: String? = try run.run(survey, name: machineName(for: run))
        run.options.setsAside = false
        setup.remove(run.course.progress.retiredCells ?? [])
        if let left { return console.say(left) }
        guard !selection.isGroup else { return }
        switch run.recovery.subject.issuer {
        case .own, .nodeAuthority:
            console.say(
                "It revokes the lost nodes by itself. Send clients here, and add members with `busbar cell invite`."
            )
        case .edgeAuthority: console.say("Send clients here.")
        case .outside:
            console.say(
                "Send clients here. If the lost machines had certificates of their own, revoke them at your CA."
            )
        }
    }

    /// A machine has one name in all cells, but the issuer takes a name only once in each.
    private func machineName(for run: CellRecovery) throws -> String? {
        guard run !== firstRun, let first: Recovery = firstRun?.recovery else { return nil }
        guard let former: RecoveryProgress = try run.machine.storedProgress(), former.recovery.time >= first.time else {
            return first.node
        }
        let isUnused: Bool = former.recovery.freshName == first.node && !former.recovery.isRenamed && former.keys == nil
        return isUnused ? first.node : nil
    }

    /// Without the issuing cell, a further one would keep the name and the certificates of a lost machine.
    private func awaitFirst() throws {
        guard firstRun != nil else { return }
        guard let first: any GroupNode = try node(of: selection.first), try first.isRunning() else {
            throw RecoveryFailure(
                "\(selection.first) is recovered, and the other cells enroll there. Start its node, and run this command again"
            )
        }
        var deadline: Duration = console.uptime + Self.startLimit
        while try !first.isIssuing() {
            guard console.uptime < deadline else {
                throw RecoveryFailure(
                    "\(first.cell) does not serve; `busbar doctor --config \(first.configurationName)` shows why"
                )
            }
            try console.pause(for: .milliseconds(200))
        }
        deadline = console.uptime + Self.followUpLimit
        while try first.hasChores(), console.uptime < deadline { try console.pause(for: .milliseconds(200)) }
    }

    private func settleAccounts() throws {
        var cells: [GroupAccounts.Cell] = []
        for node in try host.nodes() where !setup.removed.contains(node.cell) {
            let run: CellRecovery? = runs.first { $0.backup.cell == node.cell }
            guard try node.isRunning() else {
                guard run != nil else { continue }
                guard !options.starts else {
                    throw RecoveryFailure(
                        "the node of \(node.cell) has stopped, so the accounts are not compared yet. Run this command again"
                    )
                }
                return console.say(
                    "When the nodes serve, run this command again. It then gives each account to one cell."
                )
            }
            cells.append(GroupAccounts.Cell(node: node, time: run?.course.progress.backupTime ?? .max))
        }
        try GroupAccounts(cells: cells, first: selection.first, console: console).settle(returning: fates().returns)
        for run in runs where run.course.progress.isSettled != true {
            run.course.progress.isSettled = true
            try run.machine.save(run.course.progress)
        }
        let unasked: [String] = setup.cells.filter { name in !cells.contains { $0.node.cell == name } }
        if !unasked.isEmpty {
            console.note(
                "note: \(unasked.joined(separator: ", ")) did not run here, so no accounts were compared there"
            )
        }
        let names: String = runs.map(\.backup.cell).joined(separator: ", ")
        console.say("")
        console.say("This machine serves \(names), and revokes the lost nodes by itself.")
        console.say("Send clients here, and add machines with `busbar cell invite`.")
    }
}
