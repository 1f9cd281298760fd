import CProcess
import Glibc
import NIOCore
import SansIO
import Transport

/// The client's socket of a connection to the Runtime API, which every process of its network namespace can open.
struct RuntimePeer {
    /// Asks the kernel about the sockets of one network namespace.
    final class Finder {
        /// Negative where netlink is forbidden.
        private let link: Int32
        private let process: String

        /// Nil is the host's namespace.
        init(in namespace: NetworkNamespace?) throws {
            process = namespace?.process ?? "/proc/self"
            link =
                try namespace?.socket(family: AF_NETLINK, type: SOCK_DGRAM, protocol: busbar_netlink_sockets)
                ?? socket(AF_NETLINK, Int32(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue), busbar_netlink_sockets)
        }

        deinit { if link >= 0 { close(link) } }

        /// Nil if the client has closed its socket. The kernel then reports root as its user.
        func peer(of connection: any HTTPConnection) -> RuntimePeer? {
            guard let (client, server) = connection.ends, let address = client.ipAddress, let port = client.port,
                let ownPort = server.port
            else { return nil }
            var user: uid_t = 0
            let inode: UInt = busbar_find_peer(link, process, address, UInt16(port), UInt16(ownPort), &user)
            return inode == 0 ? nil : RuntimePeer(user: user, inode: inode)
        }
    }

    let user: uid_t
    let inode: UInt
}
