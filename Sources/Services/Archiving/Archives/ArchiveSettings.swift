/// The settings of archives.
public struct ArchiveSettings: Sendable {
    /// How long events are gathered before they are written together. They are in the intake journal meanwhile. Default 10 s.
    public var gatheringTime = Duration.seconds(10)
    /// Bytes of events of one archive that are written without waiting longer. Default 512 KB.
    public var gatheredBytes = 512 << 10
    /// Events of one archive that are written without waiting longer. Default 4,096.
    public var gatheredEvents = 4_096
    /// Bytes of events that wait in memory over all archives before they are written without waiting longer. Default 16 MB.
    public var waitingBytes = 16 << 20
    /// Bytes of events of one archive that may be on their way to the disk before its rule has to wait. Default 4 MB.
    public var writingBytes = 4 << 20
    /// How often events are removed that are older than their archive keeps them. Default one hour.
    public var expiryInterval = Duration.seconds(3_600)
    /// How long to wait before writing again what the store refused. Default 1 s.
    public var storeRetryDelay = Duration.seconds(1)

    /// Creates the default settings.
    public init() {}
}
