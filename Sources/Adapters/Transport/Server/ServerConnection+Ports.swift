import NIOCore
import SansIO

extension HTTPConnection {
    /// The two ends of a server's connection; nil if it is closed, or no socket of this module.
    package var ends: (client: SocketAddress, server: SocketAddress)? {
        guard let channel = (self as? ServerConnection)?.context?.channel, let client = channel.remoteAddress,
            let server = channel.localAddress
        else { return nil }
        return (client, server)
    }
}
