import AWSWire
import Assembly
import EmbeddedStore
import Foundation
import Gateway
import NIOCore
import NIOPosix
import NodeSettings
import NodeSupport
import PeerProtocol
import Replication
import SansIO
import Transport

/// The event loops for the connections of the API, webhook and peer listeners (architecture §5). They run until the process ends.
package struct IOLoops: Sendable {
    /// Computes `HTTPRequest.preparation` for a listener.
    package typealias Preparer = @Sendable (HTTPRequest, CallPreparer) -> (any AnyObject & Sendable)?

    private static let variable: String = "BUSBAR_IO_THREADS"

    let group: MultiThreadedEventLoopGroup
    let preparer: CallPreparer

    /// Starts the threads; nil if the shard serves the connections itself.
    init?(_ configuration: NodeConfiguration) throws {
        let environment = ProcessInfo.processInfo.environment
        let cells: Int = configuration.group?.cells.count ?? 1
        let count = try Self.count(configuration.ioThreads, environment, cores: UsableCores.count(), cells: cells)
        guard count > 0 else { return nil }
        group = MultiThreadedEventLoopGroup(numberOfThreads: count)
        preparer = CallPreparer(AssembledNode.outlines, digest: OpenSSLDigest())
        for (index, loop) in all.enumerated() { loop.nameThread("busbar-io-\(index)") }
    }

    package var all: [any EventLoop] { Array(group.makeIterator()) }

    /// All channels that a peer listener may take.
    var peerChannels: [ChannelRoute] {
        let gateways = ChannelRoute(GatewayProtocol.channelPath) { [preparer] in
            let frames = FramePreparer { preparer.prepare($0) }
            return { frames.prepare($0) }
        }
        return [gateways, ChannelRoute(PeerPath.uplink), ChannelRoute(CellChannels.path)]
    }

    /// By default, half of the cores are left to the shard and the store. One shard cannot keep more than eight loops busy.
    ///
    /// The `cells` of a group divide the cores, or the number that the operator has chosen.
    static func count(_ configured: Int?, _ environment: [String: String], cores: Int, cells: Int = 1)
        throws(StartFailure) -> Int
    {
        func share(of threads: Int) -> Int { max(threads / cells, min(threads, 1)) }
        if let configured { return share(of: configured) }
        guard let text = environment[variable], !text.isEmpty else {
            return cores / cells <= 2 ? 0 : min(cores / cells / 2, 8)
        }
        let range = NodeConfiguration.ioThreadRange
        guard let count = Int(text), range.contains(count) else {
            throw StartFailure(description: "\(variable) must be a number from 0 to \(range.upperBound)")
        }
        return share(of: count)
    }

    /// Gives the threads the same time slices as the shard, because calls wait for both.
    func setTurns(areShort: Bool) {
        for loop in all { loop.execute { ThreadTurns.set(areShort: areShort) } }
    }
}
