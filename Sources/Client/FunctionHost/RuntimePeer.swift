import CProcess
import Glibc
import NIOCore
import SansIO
import Transport

/// The client's socket of a connection to the Runtime API, which every process of the host can open.
struct RuntimePeer {
    let user: uid_t
    let inode: UInt

    /// Nil if the client has closed its socket. The kernel then reports root as its user.
    init?(_ connection: any HTTPConnection) {
        guard let (client, server) = connection.ends, let address = client.ipAddress, let port = client.port,
            let ownPort = server.port
        else { return nil }
        var user: uid_t = 0
        let inode = busbar_find_peer(address, UInt16(port), UInt16(ownPort), &user)
        guard inode != 0 else { return nil }
        (self.user, self.inode) = (user, inode)
    }
}
