import Backups
import NodeSettings
import Offsite
import StorePorts

/// Opens the backups of a kit's cell, and those of the other cells of its group.
struct GroupSources: BackupFinder {
    typealias Open = (_ backup: String, _ kit: RecoveryKit) throws -> RecoverySource

    let namedCell: String?
    private let places: GroupPlaces
    private let kit: RecoveryKit
    private let opener: Open

    /// With `isChosen`, the operator has listed the cells, so `backup` is the place of the group whatever its name.
    init(_ backup: String, kit: RecoveryKit, isChosen: Bool, open: @escaping Open) throws {
        let given: GroupPlaces = try GroupPlaces(backup, first: kit.cell)
        namedCell = isChosen ? nil : given.namedCell
        places = try namedCell.map(given.group(of:)) ?? given
        self.kit = kit
        opener = open
    }

    var first: String { kit.cell }

    func place(of cell: String) -> String { places.place(of: cell) }

    func open(_ cell: String, at place: String) throws -> RecoverySource {
        guard cell != kit.cell else { return try opener(place, kit) }
        guard kit.secret != nil else {
            throw RecoveryFailure("a kit of version 0.3.0 opens only its own cell; use the later kit of the group")
        }
        return try opener(place, kit.forCell(cell))
    }

    func hasBackup(of cell: String, beside first: RecoverySource) throws -> Bool { try first.hasBackup(of: cell) }

    /// The cells of the group whose first cell has this backup, without the removed ones. Any other cell is alone.
    static func cells(around first: RecoverySource) throws -> [String] {
        try GroupRoster(around: first, hasBackup: first.hasBackup(of:)).names
    }
}

extension RecoverySource {
    fileprivate func hasBackup(of further: String) throws -> Bool {
        let places: GroupPlaces = try GroupPlaces(name, first: cell)
        guard case .bucket(let backup) = place else { return try places.hasBackup(of: further, in: nil) }
        return try places.hasBackup(of: further, in: backup.bucket)
    }
}

extension CellChoice {
    /// From `NAME` or `NAME=BACKUP`; nil if the text names no cell.
    init?(_ text: String) {
        let parts: [String] = text.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map(
            String.init
        )
        guard NodeInvitation.isName(parts[0]), parts.last != "" else { return nil }
        self.init(cell: parts[0], backup: parts.dropFirst().first)
    }
}
