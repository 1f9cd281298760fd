import Accounting
import SansIO
import Schedules
import ServiceKit
import StorePorts

/// The part of a node's environment that the router uses.
package protocol RouterEnvironment {
    /// The time zones of schedules.
    var zones: any TimeZones { get }
    /// Runs what would hold the shard for too long.
    var side: any SidePort { get }
    /// The randomness of keys and other secrets.
    var secrets: any RandomNumberGenerator { get }
    /// Keeps what becomes of each event; nil if the node keeps no history.
    var history: (any HistoryPort)? { get }
    /// Makes the spans of traced events; nil without a collector.
    var tracer: Tracer? { get }
    /// Nil for a node that does not measure its memory.
    var memoryGauge: (any MemoryGauge)? { get }
    /// Why this node may refuse deliveries that another member of its cell would make; nil if it is fit.
    var unfitCause: String? { get }
    /// Makes a sealer from 32 random bytes.
    func makeSealer(key: [UInt8]) -> (any SecretSealer)?
    /// Receives what an operator may want to know.
    func notice(_ notice: RouterNotice)
}
