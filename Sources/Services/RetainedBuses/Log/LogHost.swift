import Accounting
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
    let chunks: ExpandedChunks
    var onAppend: (RetainedBusARN, ArraySlice<RetainedEvent>) -> Void = { _, _ in }
    var onChange: (RetainedBusARN) -> Void = { _ in }
    var hold: (RetainedBusARN, _ isShortOfSpace: Bool) -> UInt64? = { _, _ in nil }
    /// What the latest restore has given the store; 0 before the first. The router knows it only in a cell with peers.
    var origin: UInt64 = 0
    /// The memory of the newest events of all logs.
    var recentBytes: Int = 0
    /// The stated keys that the logs remember, in all and by owner.
    var statedKeys: (total: Int, byOwner: [AccountID: Int]) = (0, [:])
    var repetitionKeys: Int = 0

    init(_ context: RouterContext, digest: any SigV4Digest) {
        (self.context, self.digest) = (context, digest)
        buses = ResourceTable(context.resourceStorage, quota: RetainedBusRecord.maximumPerRegion)
        rows = ResourceTable(context.resourceStorage, quota: .max)
        chunks = ExpandedChunks(context)
    }

    /// The limits follow the memory of the node. A key takes about 128 bytes.
    var recentLimit: Int { context.ledger.memory.limits[.parsed] / (context.ledger.memory.isShort ? 8 : 2) }
    var statedKeyLimit: Int { context.ledger.memory.limits[.messages] / 128 }
    var repetitionKeyLimit: Int { statedKeyLimit / 8 }

    func record(_ bus: RetainedBusARN) -> RetainedBusRecord? {
        buses[ResourceKey(bus)].flatMap { $0.arn == bus ? $0 : nil }
    }
}
