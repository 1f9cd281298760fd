import Glibc
import NIOCore
import NIOPosix

/// Finds listeners whose address this machine does not have. No port is taken that a running node may have.
package enum AddressCheck {
    /// One line for each mistake, with its place in the file.
    package static func problems(of reading: ConfigurationFile.Reading) -> [String] {
        let tree = reading.tree
        var places = (tree["listeners"]?.list ?? []).enumerated().map {
            ("listeners[\($0.offset)]", $0.element["host"])
        }
        places += ["admin", "monitoring", "webhooks", "peers", "enrollment"].map { ($0, tree[$0]?["host"]) }
        var problems = places.compactMap { place, host in
            problem(host, place) { try ServerBootstrap(group: group).bind(host: $0, port: 0).wait() }
        }
        let gossip = problem(tree["gossip"]?["host"], "gossip") {
            try DatagramBootstrap(group: group).bind(host: $0, port: 0).wait()
        }
        if let gossip { problems.append(gossip) }
        return problems
    }

    /// One line for each listener that cannot listen, because another process does. A shared one may join others of its group.
    package static func takenPorts(of listeners: [NodeConfiguration.Listener]) -> [String] {
        listeners.compactMap { listener -> String? in
            let bootstrap = ServerBootstrap(group: group).serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
                .serverChannelOption(.socketOption(.init(rawValue: SO_REUSEPORT)), value: listener.isShared ? 1 : 0)
            do {
                let channel = try bootstrap.bind(host: listener.host, port: listener.port).wait()
                try? channel.close().wait()
                return nil
            } catch {
                return "cannot listen on \(listener.host):\(listener.port): \(error)"
            }
        }
    }

    /// Whether an IP address is certainly none of this machine.
    package static func lacks(_ ipAddress: String) -> Bool {
        do {
            try ServerBootstrap(group: group).bind(host: ipAddress, port: 0).wait().close().wait()
            return false
        } catch {
            return (error as? IOError)?.errnoCode == EADDRNOTAVAIL
        }
    }

    private static var group: MultiThreadedEventLoopGroup { .singleton }

    private static func problem(_ node: FileNode?, _ place: String, bind: (String) throws -> any Channel) -> String? {
        guard let node, let host = node.text else { return nil }
        let reason: String
        do {
            let channel = try bind(host)
            try? channel.close().wait()
            return nil
        } catch is SocketAddressError {
            reason = "cannot be resolved: \(host)"
        } catch let error as IOError where error.errnoCode == EADDRNOTAVAIL {
            reason = "is no address of this machine: \(host)"
        } catch {
            reason = "cannot be used: \(host): \(error)"
        }
        return FileRemark(line: node.line, path: "\(place).host", text: reason).description
    }
}
