import Foundation
import Glibc
import NIOCore
import SansIO
import Transport

/// Connects the network namespace of deployed code to the node, the name servers, the allowed ports and the outside.
enum CodeNetwork {
    /// The relays end with the event loop. Returns nil if the code reaches the node, but not the outside.
    static func connect(
        _ namespace: NetworkNamespace,
        of job: FunctionJob,
        to endpoint: String,
        on eventLoop: any EventLoop
    )
        async throws -> Pasta?
    {
        // The relays take two files for each connection of the code.
        FileDescriptorLimit.raise()
        var node: LoopbackService?
        if let url = HTTPClientRequest(method: "GET", url: endpoint) {
            let hosts: [String] = try await eventLoop.flatSubmit { HTTPSClient.addresses(of: url.host, on: eventLoop) }
                .get()
            node = .node(at: hosts, port: Int(url.port))
        }
        let names: Data = FileManager.default.contents(atPath: "/etc/resolv.conf") ?? Data()
        let resolvers: [LoopbackService] = LoopbackService.resolvers(in: String(decoding: names, as: UTF8.self))
        var taken: Set<SocketAddress> = []
        for var service in [node].compactMap(\.self) + resolvers + job.allowedPorts {
            // The node's port keeps its source address, also if it is allowed.
            service.addresses.removeAll { !taken.insert($0).inserted }
            try await relay(service, from: namespace, on: eventLoop)
        }
        do { return try await Pasta.start(for: namespace, environment: job.environment, on: eventLoop) } catch {
            guard node != nil else {
                throw Program.Failure(description: "deployed code cannot reach the node without pasta: \(error)")
            }
            job.say("warning: deployed code reaches the node, but no other host: \(error)")
            return nil
        }
    }

    private static func relay(_ service: LoopbackService, from namespace: NetworkNamespace, on eventLoop: any EventLoop)
        async throws
    {
        for address in service.addresses {
            let listener: Int32
            do { listener = try namespace.socket(at: address, type: SOCK_STREAM) } catch {
                // The kernel has no IPv6.
                if address.protocol == .inet6, [EAFNOSUPPORT, EADDRNOTAVAIL].contains(error.errnoCode) { continue }
                throw error
            }
            _ = try await StreamRelay.listen(on: listener, for: service, on: eventLoop).get()
            guard service.hasDatagrams else { continue }
            let socket: Int32 = try namespace.socket(at: address, type: SOCK_DGRAM)
            _ = try await DatagramRelay.listen(on: socket, for: address, on: eventLoop).get()
        }
    }
}
