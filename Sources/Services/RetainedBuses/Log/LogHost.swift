import EventModel
import RetainedModel
import Router
import ServiceKit
import SigV4

/// What the logs of a node share.
final class LogHost {
    let context: RouterContext
    let digest: any SigV4Digest
    let buses: ResourceTable<RetainedBusRecord>
    let rows: ResourceTable<LogRow>
    var onAppend: (RetainedBusARN, ArraySlice<RetainedEvent>) -> Void = { _, _ in }
    var onChange: (RetainedBusARN) -> Void = { _ in }
    var hold: (RetainedBusARN, _ isShortOfSpace: Bool) -> UInt64? = { _, _ in nil }
    /// The memory of the newest events of all logs.
    var recentBytes: Int = 0
    /// The stated keys that the logs remember, in all and by owner.
    var statedKeys: (total: Int, byOwner: [AccountID: Int]) = (0, [:])
    var repetitionKeys: Int = 0
    var limits: LogLimits = LogLimits()

    init(_ context: RouterContext, digest: any SigV4Digest) {
        (self.context, self.digest) = (context, digest)
        buses = ResourceTable(context.resourceStorage, quota: RetainedBusRecord.maximumPerRegion)
        rows = ResourceTable(context.resourceStorage, quota: .max)
    }

    func record(_ bus: RetainedBusARN) -> RetainedBusRecord? {
        buses[ResourceKey(bus)].flatMap { $0.arn == bus ? $0 : nil }
    }
}

/// The memory that the logs of a node may use.
struct LogLimits {
    var recentBytes: Int = 32 << 20
    var recentBytesOfLog: Int = 8 << 20
    /// A key takes about 100 bytes.
    var statedKeys: Int = 2_000_000
    var repetitionKeys: Int = 250_000
}
