import CProcess
import Glibc
import NIOCore
import SansIO

/// The client's socket of a connection to the Runtime API, which every process of the host can open.
struct RuntimePeer {
    let user: uid_t
    let inode: UInt

    /// Nil if the client has closed its socket. The kernel then reports root as its user.
    init?(_ connection: any HTTPConnection) {
        // The transport does not publish the ports of a connection.
        guard let channel = (Mirror(reflecting: connection).descendant("context") as? ChannelHandlerContext)?.channel,
            let address = channel.remoteAddress?.ipAddress, let port = channel.remoteAddress?.port,
            let ownPort = channel.localAddress?.port
        else { return nil }
        var user: uid_t = 0
        let inode = busbar_find_peer(address, UInt16(port), UInt16(ownPort), &user)
        guard inode != 0 else { return nil }
        (self.user, self.inode) = (user, inode)
    }
}
