import StorePorts

/// A value of `--cell`.
package struct CellChoice: Sendable {
    package let cell: String
    /// A backup in another place than the group's.
    package var backup: String?

    package init(cell: String, backup: String? = nil) {
        self.cell = cell
        self.backup = backup
    }
}

/// The backups that one kit has opened for a recovery: that of its cell, or those of the cells of its group. Opening them writes nothing.
package struct GroupSelection<Backup: RecoveryBackup> {
    package private(set) var roster: GroupRoster
    /// Those of the chosen cells, by default of all. The first cell precedes the others, which enroll there.
    package private(set) var backups: [Backup] = []
    /// That of the first cell, if only further cells are chosen.
    private(set) var unchosenFirst: Backup?
    /// The cells that the operator has named.
    let named: [String]

    package var first: String { roster.names[0] }
    package var chosen: [String] { backups.map(\.cell) }
    var isGroup: Bool { roster.names.count > 1 }

    package init(_ finder: some BackupFinder<Backup>, choosing given: [CellChoice]) throws {
        let choices: [CellChoice] =
            given.isEmpty ? [finder.namedCell].compactMap { $0.map { CellChoice(cell: $0) } } : given
        func place(of cell: String) -> String { choices.first { $0.cell == cell }?.backup ?? finder.place(of: cell) }
        named = choices.map(\.cell)
        roster = GroupRoster(first: finder.first)
        let includesFirst: Bool = named.isEmpty || named.contains(finder.first)
        do {
            let backup: Backup = try finder.open(finder.first, at: place(of: finder.first))
            roster = try GroupRoster(around: backup) { try finder.hasBackup(of: $0, beside: backup) }
            if includesFirst { backups = [backup] } else { unchosenFirst = backup }
        } catch  where !includesFirst {
            roster.problem = "\(place(of: finder.first)) does not open: \(Self.text(of: error))"
        }
        var tried: [String] = [finder.first]
        var problems: [String: String] = [:]
        // Each backup may know further cells, and removals.
        while let cell: String = (named.isEmpty ? roster.names : named).first(where: { !tried.contains($0) }) {
            tried.append(cell)
            do { try add(finder.open(cell, at: place(of: cell))) } catch {
                problems[cell] = "\(cell), in \(place(of: cell)): \(Self.text(of: error))"
            }
        }
        let removed: [String] = roster.removed
        if let cell: String = named.first(where: removed.contains) { throw GroupRoster.refusal(of: cell) }
        backups.removeAll { removed.contains($0.cell) }
        try requireOpened(despite: tried.filter { !removed.contains($0) }.compactMap { problems[$0] })
    }

    private mutating func add(_ backup: Backup) throws {
        guard backup.hasEscrow else { throw RecoveryFailure("the cell did not know this kit; use a later one") }
        let membership: GroupMembership = try backup.membership()
        guard membership.first == first else {
            throw RecoveryFailure("the cell does not belong to the group of \(first)")
        }
        roster.learn(membership)
        backups.append(backup)
    }

    private func requireOpened(despite problems: [String]) throws {
        guard !problems.isEmpty else { return }
        let others: String = chosen.map { "--cell \($0)" }.joined(separator: " ")
        throw RecoveryObstacles(
            "the kit does not open the backups of these cells:",
            problems,
            advice: [
                "Nothing was changed. If a cell's backup is elsewhere, list the cells, and it as --cell NAME=BACKUP."
            ]
                + (others.isEmpty ? [] : ["To go on without them, add \(others)."])
        )
    }

    private static func text(of error: any Error) -> String { (error as? StoreError)?.message ?? "\(error)" }

    /// What each cell's files must say. A cell that is alone keeps the list that it has.
    func setup(for options: RecoveryOptions) -> RecoverySetup {
        var setup: RecoverySetup = RecoverySetup()
        setup.cells = isGroup || !roster.removed.isEmpty ? roster.names : []
        setup.removed = roster.removed
        setup.issuer = options.issuer
        setup.companions = chosen
        return setup
    }

    /// Says which of several cells cannot go back, such as one that was added after that time.
    func survey(of cell: String, _ make: () throws -> BackupSurvey) throws -> BackupSurvey {
        do { return try make() } catch let failure as RepositoryFailure where backups.count > 1 {
            let others: String = chosen.filter { $0 != cell }.map { "--cell \($0)" }.joined(separator: " ")
            throw RecoveryFailure("cell \(cell): \(failure). Nothing was changed. To go on without it, add \(others)")
        }
    }

    /// `surveys` are by cell.
    func fates(of surveys: [String: BackupSurvey]) -> AccountFates {
        AccountFates(surveys.compactMapValues(\.accounts), canGrant: chosen.contains(first))
    }

    /// Whether a cell is skipped, because the store of the first one has shown it to be retired. It throws for a named one.
    func skips(_ cell: String, in setup: RecoverySetup, console: any RecoveryConsole) throws -> Bool {
        guard setup.removed.contains(cell) else { return false }
        guard !named.contains(cell) else { throw GroupRoster.refusal(of: cell) }
        console.say(GroupRoster.skipping([cell]) + ".")
        return true
    }
}
