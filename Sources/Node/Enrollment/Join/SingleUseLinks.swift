import HTTP2
import NIOCore
import NodeSettings
import NodeSupport
import SansIO
import TLS
import Transport

/// Makes a connection for each request, so that a command leaves none open and waits for no reconnect. Belongs to an event loop.
final class SingleUseLinks: PeerLinkPort {
    private let eventLoop: any EventLoop
    /// Nil for links that accept any server.
    private let tls: TLSContext?
    private let proxy: ProxySelector?

    init(eventLoop: any EventLoop, tls: TLSContext?, proxy: ProxySelector?) {
        self.eventLoop = eventLoop
        self.tls = tls
        self.proxy = proxy
    }

    func exchange(
        _ body: [UInt8],
        path: String,
        with peer: PeerAddress,
        timeout: Duration,
        completion: @escaping (Result<PeerReply, PeerLinkError>) -> Void
    ) {
        // The links of edges can be slow.
        var settings: PeerLinkSettings = path.hasPrefix(JoinRequest.path) ? .cell : .init()
        settings.http2.maximumBodyBytes = 4 * JoinBundle.maximumBytes
        settings.http2.maximumBufferedBytes = 8 * JoinBundle.maximumBytes
        let links: PeerLinks
        do {
            links =
                try tls.map { PeerLinks(eventLoop: eventLoop, tls: $0, settings: settings, seed: 0, proxy: proxy) }
                ?? PeerLinks.unverified(eventLoop: eventLoop, settings: settings, proxy: proxy)
        } catch {
            return completion(.failure(PeerLinkError(.handshake, "\(error)")))
        }
        links.exchange(body, path: path, with: peer, timeout: timeout) { [eventLoop] result in
            links.close(within: .zero).hop(to: eventLoop).assumeIsolated().whenComplete { _ in completion(result) }
        }
    }

    func openChannel(
        path: String,
        with peer: PeerAddress,
        completion: @escaping (Result<any PeerChannel, PeerLinkError>) -> Void
    ) {
        eventLoop.assumeIsolated().execute {
            completion(.failure(PeerLinkError(.refused, "a command opens no channel")))
        }
    }
}
