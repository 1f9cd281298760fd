import StorePorts

/// A place among the events of a group, which are kept by minute and then in the order of their arrival.
struct LogPosition: Sendable {
    /// Saves reading a busy minute from its beginning: `index` of its events are up to `cursor`.
    typealias Shortcut = (archive: UInt64, cursor: ArchiveCursor, index: Int)

    var minute: Int64
    /// How many events of the minute are before this place.
    var index: Int = 0
    var shortcut: Shortcut?

    func isBefore(_ other: LogPosition) -> Bool { (minute, index) < (other.minute, other.index) }

    var next: LogPosition { LogPosition(minute: minute, index: index + 1, shortcut: shortcut) }

    var token: String {
        "\(minute)/\(index)" + (shortcut.map { "/\($0.index)/\($0.archive)/\($0.cursor)" } ?? "")
    }
}

extension LogPosition {
    init?(token: Substring) {
        let parts = token.split(separator: "/", maxSplits: 4, omittingEmptySubsequences: false)
        guard parts.count > 1, let minute = UInt32(parts[0]), let index = UInt32(parts[1]) else { return nil }
        self.init(minute: Int64(minute), index: Int(index))
        guard parts.count > 2 else { return }
        guard parts.count == 5, let passed = UInt32(parts[2]), let archive = UInt64(parts[3]),
            let cursor = ArchiveCursor(String(parts[4])), cursor.minute == minute, passed <= index
        else { return nil }
        shortcut = (archive, cursor, Int(passed))
    }
}
