import NIOCore
import SansIO

/// The way back to another member on a channel that it has dialled. The channel belongs to the shard.
final class CellCaller: Sendable {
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

/// Takes the channels that other members dial, and passes their messages on to the event loop of the cell. Belongs to the shard.
final class CellCallers: PeerChannelAcceptor {
    private let setup: CellSetup
    private let driver: NIOLoopBound<CellDriver>

    init(_ setup: CellSetup, _ driver: NIOLoopBound<CellDriver>) {
        self.setup = setup
        self.driver = driver
    }

    func refusal(path: String, connection: HTTPConnectionInfo) -> HTTPResponse? {
        guard path == CellChannels.path else { return HTTPResponse(status: 404) }
        guard setup.identities.member(connection.clientIdentity) != nil else {
            return HTTPResponse(status: 403, body: Array("the certificate names no other node of this cell".utf8))
        }
        return nil
    }

    func accepted(_ channel: any PeerChannel, path: String) {
        let name = setup.identities.member(channel.identity)
        var caller: CellCaller?
        channel.onMessage = { [weak channel, setup, driver] message in
            guard let channel else { return }
            if let caller {
                setup.cellLoop.execute { driver.value.channels.received(message, from: caller) }
            } else if let greeting = CellGreeting(message), greeting.name == name {
                let known = CellCaller(greeting.id, channel, shard: setup.shard)
                caller = known
                setup.cellLoop.execute { driver.value.channels.began(known) }
            } else {
                channel.close()
            }
        }
        channel.onClose = { [weak channel, setup, driver] _ in
            channel?.onMessage = nil
            guard let caller else { return }
            setup.cellLoop.execute { driver.value.channels.ended(caller) }
        }
        channel.send(setup.greeting.encoded)
    }
}
