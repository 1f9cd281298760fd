import Backups
import NodeSettings
import Offsite
import StorePorts

/// The backups that one kit has opened for a recovery: that of its cell, or those of the cells of its group. Opening them writes nothing.
struct GroupSources {
    /// A value of `--cell`: `NAME` or `NAME=BACKUP`.
    struct Choice {
        let cell: String
        var backup: String?
    }

    typealias Open = (_ backup: String, _ kit: RecoveryKit) throws -> RecoverySource

    /// All cells that the backups know. The first is the kit's.
    private(set) var names: [String]
    /// Those of the chosen cells, by default of all, in that order.
    private(set) var sources: [RecoverySource] = []

    init(_ backup: String, kit: RecoveryKit, choosing given: [Choice], open: Open) throws {
        let places: GroupPlaces = try GroupPlaces(backup, first: kit.cell)
        var choices: [Choice] = given
        if given.isEmpty, let cell: String = places.namedCell { choices = [Choice(cell: cell, backup: backup)] }
        names = [kit.cell]
        if choices.isEmpty || choices.contains(where: { $0.cell == kit.cell }) {
            let first: RecoverySource = try open(choices.first { $0.cell == kit.cell }?.backup ?? backup, kit)
            sources = [first]
            names = try Self.cells(around: first)
            if choices.isEmpty { choices = names.map { Choice(cell: $0) } }
        }
        var problems: [String] = []
        for choice in choices where choice.cell != kit.cell {
            let place: String = choice.backup ?? places.place(of: choice.cell)
            do {
                let source: RecoverySource = try Self.further(choice.cell, at: place, kit: kit, open: open)
                sources.append(source)
                names += try source.files.groupCells().filter { !names.contains($0) }
            } catch {
                problems.append("\(choice.cell), in \(place): \((error as? StoreError)?.message ?? "\(error)")")
            }
        }
        guard !problems.isEmpty else { return }
        let others: String = sources.map { "--cell \($0.kit.cell)" }.joined(separator: " ")
        throw RecoveryObstacles(
            "the kit does not open the backups of these cells:",
            problems,
            advice: [
                "Nothing was changed. If a cell's backup is elsewhere, list the cells, and it as --cell NAME=BACKUP."
            ]
                + (others.isEmpty ? [] : ["To go on without them, add \(others)."])
        )
    }

    /// The cells of the group whose first cell has this backup. Any other cell is alone.
    static func cells(around first: RecoverySource) throws -> [String] {
        let listed: [String] = try first.files.groupCells()
        let cell: String = first.kit.cell
        guard listed.first ?? cell == cell, try first.files.setting(["enrollment", "nodes", "key"]) != nil else {
            return [cell]
        }
        let places: GroupPlaces = try GroupPlaces(first.name, first: cell)
        guard case .bucket(let backup) = first.place else { return try places.cells(beyond: listed, in: nil) }
        let bucket: any Bucket = try first.kit.withFiles { try backup.settings.open() }
        defer { bucket.close() }
        return try places.cells(beyond: listed, in: bucket)
    }

    private static func further(_ cell: String, at place: String, kit: RecoveryKit, open: Open) throws
        -> RecoverySource
    {
        guard kit.secret != nil else {
            throw RecoveryFailure("a kit of version 0.3.0 opens only its own cell; use the later kit of the group")
        }
        let source: RecoverySource = try open(place, kit.forCell(cell))
        guard source.hasEscrow else { throw RecoveryFailure("the cell did not know this kit; use a later one") }
        guard try source.files.groupCells().first == kit.cell else {
            throw RecoveryFailure("the cell does not belong to the group of \(kit.cell)")
        }
        return source
    }
}

extension GroupSources.Choice {
    /// Nil if the text names no cell.
    init?(_ text: String) {
        let parts: [String] = text.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map(
            String.init
        )
        guard NodeInvitation.isName(parts[0]), parts.last != "" else { return nil }
        self.init(cell: parts[0], backup: parts.dropFirst().first)
    }
}
