import NIOCore
import NIOPosix
import SansIO

/// Resolves a host name, and then connects to its addresses, so that neither step uses up the time of the other.
final class HostDial {
    /// Hands addresses to NIO, which tries them in parallel (RFC 8305).
    private struct Addresses: Resolver, Sendable {
        let all: [SocketAddress]
        let eventLoop: any EventLoop

        func initiateAQuery(host: String, port: Int) -> EventLoopFuture<[SocketAddress]> {
            eventLoop.makeSucceededFuture(all.filter { $0.protocol == .inet })
        }

        func initiateAAAAQuery(host: String, port: Int) -> EventLoopFuture<[SocketAddress]> {
            eventLoop.makeSucceededFuture(all.filter { $0.protocol == .inet6 })
        }

        func cancelQueries() {}
    }

    private let server: NodeEndpoint
    private let shard: ClientShard
    private var resolver: HostResolver?

    init(to server: NodeEndpoint, shard: ClientShard) { (self.server, self.shard) = (server, shard) }

    /// Looks up the addresses. Completes at once for an IP address, and never after ``cancel()``.
    func resolve(for account: UInt64, completion: @escaping (Result<[SocketAddress], any Error>) -> Void) {
        let port = Int(server.port)
        if let address = try? SocketAddress(ipAddress: server.host, port: port) {
            return completion(.success([address]))
        }
        let resolver = HostResolver(eventLoop: shard.eventLoop, account: account, lookups: shard.lookups)
        self.resolver = resolver
        let v6 = resolver.initiateAAAAQuery(host: server.host, port: port)
        let v4 = resolver.initiateAQuery(host: server.host, port: port)
        v4.and(v6).assumeIsolated().whenComplete { [self] result in
            if self.resolver.take() != nil { completion(result.map { $0 + $1 }) }
        }
    }

    /// Resolves and connects. `onResolved` runs between the two steps.
    func start(
        for account: UInt64,
        isAllowed: (@Sendable (String) -> Bool)?,
        onResolved: @escaping () -> Void,
        completion: @escaping (Result<any Channel, any Error>) -> Void
    ) {
        resolve(for: account) { [self] result in
            switch result {
            case .failure(let error): completion(.failure(error))
            case .success(let addresses):
                onResolved()
                var bootstrap = shard.bootstrap.resolver(Addresses(all: addresses, eventLoop: shard.eventLoop))
                if let isAllowed {
                    bootstrap = bootstrap.channelInitializer { channel in
                        channel.eventLoop.makeCompletedFuture {
                            try channel.pipeline.syncOperations.addHandler(AddressFilter(isAllowed))
                        }
                    }
                }
                bootstrap.connect(host: server.host, port: Int(server.port)).assumeIsolated().whenComplete(completion)
            }
        }
    }

    /// Stops waiting for the lookup. Its answer is still kept for the next attempt.
    func cancel() { resolver.take()?.cancelQueries() }
}
