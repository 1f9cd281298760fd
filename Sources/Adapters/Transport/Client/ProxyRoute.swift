import SansIO

/// How to reach a server through an HTTP proxy.
public struct ProxyRoute: Sendable, Equatable, CustomStringConvertible {
    /// The address of the proxy.
    public var proxy: NodeEndpoint
    /// The value of `Proxy-Authorization`.
    public var authorization: String?
    /// Whether the proxy gets the server's name, so that the client cannot check the address. Otherwise the client resolves the
    /// name, and the proxy gets an address that ``HTTPSClientSettings/isAllowed`` accepts.
    public var sendsName: Bool = false

    /// Creates a route.
    public init(proxy: NodeEndpoint, authorization: String? = nil) {
        self.proxy = proxy
        self.authorization = authorization
    }

    /// The address, without the credentials.
    public var description: String { proxy.description }
}

/// Selects the route to a server, given by name or by address; nil for a direct connection.
public typealias ProxySelector = @Sendable (_ server: NodeEndpoint, _ usesTLS: Bool) -> ProxyRoute?
