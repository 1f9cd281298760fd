import NIOCore
import TLS

extension PeerLinks {
    /// Links that show no certificate and accept any server. Only for requests without secrets, whose responses are signed.
    package static func unverified(eventLoop: any EventLoop, settings: PeerLinkSettings, proxy: ProxySelector?)
        throws(TLSError) -> PeerLinks
    {
        let configuration = TLSConfiguration(
            certificateChainFile: nil,
            privateKeyFile: nil,
            minimumVersion: .tls13,
            applicationProtocols: .http2
        )
        let tls = try TLSContext(role: .client, configuration: configuration)
        let links = PeerLinks(eventLoop: eventLoop, tls: tls, settings: settings, seed: 0, proxy: proxy)
        links.pools.shard.acceptsAnyServer = true
        return links
    }
}
