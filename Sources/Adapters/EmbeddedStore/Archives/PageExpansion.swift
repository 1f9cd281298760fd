import StorePorts

/// Expands the blocks of a page once, however often its events are asked for.
///
/// Sendable: guarded by its monitor.
final class PageExpansion: Sendable {
    private enum State {
        case packed(PackedPage, ArchiveReading)
        case expanded(ArchivePage)
    }

    private let state: Monitor<State>

    init(_ packed: PackedPage, for reading: ArchiveReading) { state = Monitor(.packed(packed, reading)) }

    /// The events that are in the period of the reading.
    func page() -> ArchivePage {
        state.withLock { state in
            switch state {
            case .expanded(let page): return page
            case .packed(let packed, let reading):
                let page: ArchivePage = Self.expand(packed, reading)
                state = .expanded(page)
                return page
            }
        }
    }

    private static func expand(_ packed: PackedPage, _ reading: ArchiveReading) -> ArchivePage {
        var page = ArchivePage(events: [], cursor: packed.cursor, damage: packed.damage)
        for (place, row) in packed.blocks {
            guard let events = PackedBlock.events(of: row, at: place, for: reading) else {
                page.damage.append(ArchiveWalk.report(reading.archive, from: place.minute, to: place.minute))
                continue
            }
            page.events += events.filter { reading.from <= $0.time && $0.time < reading.before }
        }
        return page
    }
}
