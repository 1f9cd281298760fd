import NIOCore
import Replication
import SansIO

/// The way back to another member on a channel that it has dialled. The channel belongs to the shard.
final class ShardCaller: CellCaller, Sendable {
    /// The id that the member has told.
    let member: UInt64
    private let channel: NIOLoopBound<any PeerChannel>
    private let shard: any EventLoop

    init(_ member: UInt64, _ channel: any PeerChannel, shard: any EventLoop) {
        self.member = member
        self.channel = NIOLoopBound(channel, eventLoop: shard)
        self.shard = shard
    }

    func send(_ message: [UInt8]) {
        shard.execute { [channel] in
            guard channel.value.unsentBytes + message.count <= CellChannels.maximumUnsentBytes else { return }
            channel.value.send(message)
        }
    }
}
