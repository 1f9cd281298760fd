/// A step of opening a connection. Each has its own deadline.
enum ConnectStep: String {
    case lookup = "the name lookup"
    case tcp = "the TCP handshake"
    case proxyLookup = "the name lookup of the proxy"
    case proxyTCP = "the TCP handshake with the proxy"
    case proxy = "the CONNECT request to the proxy"
    case tls = "the TLS handshake"
    case settings = "the exchange of HTTP/2 settings"

    /// How long the step may take.
    func limit(_ settings: PeerLinkSettings) -> Duration {
        switch self {
        case .lookup, .proxyLookup: settings.lookupTimeout
        case .tcp, .proxyTCP: settings.connectTimeout
        // These carry certificates or wait for another connection, and a lost packet is repeated only after a round trip.
        case .proxy, .tls, .settings: settings.connectTimeout * (settings.toleratesSlowLinks ? 3 : 1)
        }
    }
}
