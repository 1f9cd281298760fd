import Accounting
import Delivery
import EventModel
import Scheduler

/// The settings of a router.
public struct RouterSettings: Sendable {
    /// The limits of accounts.
    public var quotas = Quotas()
    /// The settings of deliveries.
    public var delivery = DeliverySettings()
    /// If true, EventBridge's hop rules apply (spec: patterns §6.3), and queues without a policy refuse rules of their own
    /// account. If false, the default, events may make more hops, loops are detected, and these queues take events of their own
    /// account.
    public var strictCompatibility = false
    /// The most hops of an event, unless `strictCompatibility` is set. Default 16.
    public var maximumHops = 16
    /// Bytes of events that may wait for the disk before PutEvents is throttled. Default 64 MB.
    public var appendingBytes = 64 << 20

    /// The memory for the calls whose retries are recognized. Default 64 MB.
    public var callMemoryBytes: Int = 64 << 20

    /// The memory that accounts may reserve.
    public var memory: MemoryLimits = MemoryLimits()

    /// How dead letters are kept that no dead-letter queue takes.
    public var keptLetters: KeptLetterSettings = KeptLetterSettings()

    /// The settings of schedules.
    public var schedules = ScheduleSettings()

    /// How to exchange events with remote cells; nil for a cell that is alone.
    public var peers: PeerSettings?

    /// Regions in which accounts have buses; nil for any. They limit the number of buses that clients can make the node count.
    public var regions: Set<String>?

    /// Creates the default settings.
    public init() {}
}
