/// Counters of what remote cells sent since the process started.
public struct PeerStatistics: Sendable, Equatable {
    /// Frames received.
    public var frames: UInt64 = 0
    /// Frames with questions about events.
    public var questions: UInt64 = 0
    /// Compressed frames, refused ones included.
    public var compressedFrames: UInt64 = 0
    /// Frames refused as a whole.
    public var refusedFrames: UInt64 = 0
    /// Entries of frames; each gets one verdict.
    public var entries: UInt64 = 0
    /// Entries that exceeded their account's rate.
    public var beyondRate: UInt64 = 0
    /// Verdicts given, by kind.
    public var verdicts: [String: UInt64] = [:]
    /// Ids in the duplicate windows of all buses.
    public var windowIDs = 0
    /// Bytes of memory that these ids used.
    public var windowBytes = 0
    /// How often ids were forgotten before their time because there were too many.
    public var windowShortened: UInt64 = 0
    /// Rows on disk that were removed before their time because there were too many.
    public var windowRowsShortened: UInt64 = 0

    /// Creates counters of zero.
    public init() {}
}
