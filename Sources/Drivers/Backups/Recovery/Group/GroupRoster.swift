/// What the files in a backup say about the group of their cell.
package struct GroupMembership: Sendable {
    /// Nil until the group has adopted its record.
    package let record: GroupRecord?
    /// The cells in the configuration; empty without a group.
    package let listed: [String]
    /// Whether the files have the node CA.
    package let isIssuing: Bool

    package init(record: GroupRecord?, listed: [String], isIssuing: Bool) {
        self.record = record
        self.listed = listed
        self.isIssuing = isIssuing
    }

    /// The first cell of the group; nil without one.
    var first: String? { record?.cells.first?.name ?? listed.first }
}

/// The cells of a group, according to all backups that are open. A removal is final, so one backup that knows of it suffices.
package struct GroupRoster: Sendable {
    /// Those that are not removed. The first is the kit's.
    package private(set) var names: [String]
    package private(set) var removed: [String] = []
    /// Whether a backup of the first cell has a record.
    private(set) var isRecorded: Bool = false
    /// Why the backup of the first cell, which is not recovered, cannot be read.
    var problem: String?

    /// `hasBackup` looks for the backup of a further cell.
    package init(around first: any RecoveryBackup, hasBackup: (String) throws -> Bool) throws {
        self.init(first: first.cell)
        let membership: GroupMembership = try first.membership()
        guard membership.record?.state(of: first.cell) != .removed else { throw Self.refusal(of: first.cell) }
        // Any other cell is alone.
        guard membership.isIssuing, membership.first ?? first.cell == first.cell else { return }
        learn(membership)
        isRecorded = membership.record != nil
        guard !isRecorded else { return }
        // The machine that has written the escrow may have been down when a cell was added.
        names += try GroupNames.further(than: first.cell).filter { try !names.contains($0) && hasBackup($0) }
        if names.count > 1 { remove(try first.retiredCells(among: names)) }
    }

    init(first: String) { names = [first] }

    mutating func learn(_ membership: GroupMembership) {
        let recorded: [GroupRecord.Cell] = membership.record?.cells ?? []
        for name in recorded.map(\.name) + membership.listed where !names.contains(name) && !removed.contains(name) {
            names.append(name)
        }
        remove(recorded.filter { $0.state == .removed }.map(\.name))
    }

    mutating func remove(_ cells: [String]) {
        removed += names.dropFirst().filter(cells.contains)
        names.removeAll(where: removed.contains)
    }

    var plan: ChangePlan {
        var plan: ChangePlan = ChangePlan()
        if let problem {
            plan.missing = ["only the backup of \(names[0]) shows which cells were removed, and \(problem)"]
        }
        if !removed.isEmpty { plan.steps = [Self.skipping(removed)] }
        return plan
    }

    static func skipping(_ cells: [String]) -> String {
        "Removed from the group, and not recovered: \(cells.joined(separator: ", "))"
    }

    static func refusal(of cell: String) -> RecoveryFailure {
        RecoveryFailure("cell \(cell) was retired, and cannot be recovered")
    }
}
