import SansIO

/// A mark in the log of a cell: what holds for the changes that follow it. The files of the store do not change by it.
///
/// The active member puts one in front of its first changes, then at most one in each second, and one where a checkpoint ends.
public struct StoreMark: Equatable, Sendable {
    /// The newest format of changes that this version of the program reads. A new ``ChangeKind`` or kind of rows comes with a
    /// higher one.
    public static let newestFormat: UInt8 = 12
    /// The format that all members must read before a pull queue is stored. It makes a store one of format 8.
    public static let formatWithPulling: UInt8 = 12
    /// The format of version 0.6.0. Every member of a cell reads it, so changes up to it need no check.
    public static let oldestMemberFormat: UInt8 = 11
    /// From this format on, changes refer to earlier ones, back to the latest mark. So whoever repeats the log begins at a mark.
    public static let formatWithReferences: UInt8 = 5

    /// When the changes after the mark were made, at the earliest.
    public var time: Timestamp
    /// The format of changes that the log uses from here on.
    public var format: UInt8

    /// Creates a mark.
    public init(time: Timestamp, format: UInt8) {
        self.time = time
        self.format = format
    }

    /// Reads a mark; nil for any other entry of the log.
    public init?(_ entry: [UInt8]) {
        guard ChangeKind(of: entry) == .mark, entry[0] == ChangeKind.version else { return nil }
        self.init(body: entry.dropFirst(2))
    }

    /// Reads what follows the version and the kind: the time, little-endian, and the format. A later version may put more behind them.
    public init?(body: some Sequence<UInt8>) {
        var reader = ByteReader(Array(body))
        guard let time = reader.integer(Int64.self), let format = reader.byte() else { return nil }
        self.init(time: Timestamp(milliseconds: time.byteSwapped), format: format)
    }

    /// The mark as an entry of the log.
    public var entry: [UInt8] {
        var bytes = [ChangeKind.version, ChangeKind.mark.rawValue]
        bytes.appendInteger(time.milliseconds.byteSwapped)
        bytes.append(format)
        return bytes
    }

    /// What is said of a member that does not read ``oldestMemberFormat``, in words that follow its name.
    public static let outdatedMember: String =
        "runs a version before 0.6.0: upgrade the cell to 0.6.0 first, or stop all its members and upgrade them together"

    /// Why a program cannot take part in a cell whose log uses a format; nil if it can.
    public static func obstacle(to format: UInt8, reading newest: UInt8 = StoreMark.newestFormat) -> String? {
        guard format > newest else { return nil }
        return "the log of the cell uses format \(format), and this version of the program reads formats up to "
            + "\(newest) only: upgrade this node to the version of the others"
    }
}

/// A mark and its place in the log.
public struct PlacedMark: Equatable, Sendable {
    /// The index of the mark.
    public var index: UInt64
    /// The time in the mark.
    public var time: Timestamp

    /// Creates a place.
    public init(index: UInt64, time: Timestamp) {
        self.index = index
        self.time = time
    }
}
