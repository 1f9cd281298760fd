/// The kind of a change in the log of a cell. Each change begins with two bytes: ``version`` and the kind.
public enum ChangeKind: UInt8, CaseIterable, Sendable {
    /// A segment of the journal begins.
    case segment = 1
    /// Frames of the journal.
    case frames = 2
    /// A reservation of sequence numbers.
    case sequences = 3
    /// A batch of rows.
    case rows = 4
    /// A ``StoreMark``.
    case mark = 5

    /// The first byte of an uncompressed change.
    public static let version: UInt8 = 1

    /// The kind of a change, compressed or not; nil if it is unknown.
    public init?(of change: [UInt8]) {
        guard change.count > 1 else { return nil }
        self.init(rawValue: change[1])
    }
}
