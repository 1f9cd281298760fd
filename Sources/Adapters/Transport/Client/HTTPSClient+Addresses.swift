import NIOCore
import SansIO

/// For callers that choose among the addresses of a server themselves.
extension HTTPSClient {
    /// Where new connections go instead of the host and port of a URL. The `host` field and the name that the certificate must
    /// contain remain those of the URL.
    public var connectTo: NodeEndpoint? {
        get { pools.shard.connectTo }
        set { pools.shard.connectTo = newValue }
    }

    /// Lets the next attempt to connect begin soon, although recent ones failed.
    public func reconnectSoon() { pools.reconnectSoon(to: nil) }

    /// The IP addresses of a host; none if the lookup fails.
    public static func addresses(of host: String, on eventLoop: any EventLoop) -> EventLoopFuture<[String]> {
        let resolver = HostResolver(eventLoop: eventLoop)
        return resolver.initiateAAAAQuery(host: host, port: 0).and(resolver.initiateAQuery(host: host, port: 0))
            .map { ($0 + $1).compactMap(\.ipAddress) }.recover { _ in [] }
    }
}
