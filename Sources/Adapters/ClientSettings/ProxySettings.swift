import SansIO
import TextFiles
import Transport

/// The egress proxy of a machine, and the servers that bypass it (docs/operations/proxy.md).
package struct ProxySettings: Sendable, Equatable {
    /// The text never repeats a URL, which may contain a password.
    package struct Invalid: Error, CustomStringConvertible {
        package let description: String
    }

    /// The proxies for connections with and without TLS.
    package var secure: ProxyRoute?
    package var plain: ProxyRoute?
    package var bypassed: [HostPattern] = []
    /// Domains that the proxy may resolve even if an account has chosen the server.
    package var trusted: [HostPattern] = []

    private static let loopback: [HostPattern] = ["localhost", "127.0.0.0/8", "::1"].compactMap(HostPattern.init)

    /// No proxy.
    package init() {}

    /// One proxy for all servers. `source` names the origin of the URL in an error.
    package init(url: String, source: String) throws(Invalid) {
        secure = try Self.route(url, source: source)
        plain = secure
    }

    /// Follows `HTTPS_PROXY`, `HTTP_PROXY` and `NO_PROXY`. As in curl and Python, the names in lower case take precedence.
    package init(environment: [String: String]) throws(Invalid) {
        func variable(_ name: String) -> (name: String, value: String)? {
            let name = environment[name] == nil ? name.uppercased() : name
            guard let value = environment[name]?.asSecret, !value.isEmpty else { return nil }
            return (name, value)
        }
        if let (name, url) = variable("https_proxy") { secure = try Self.route(url, source: name) }
        if let (name, url) = variable("http_proxy") { plain = try Self.route(url, source: name) }
        guard let (name, list) = variable("no_proxy") else { return }
        for entry in list.split(whereSeparator: { $0 == "," || $0.isWhitespace }) {
            guard let pattern = HostPattern(String(entry)) else {
                throw Invalid(description: "\(name) must list domains, addresses or networks, not '\(entry)'")
            }
            bypassed.append(pattern)
        }
    }

    /// For servers that the operator names. The proxy resolves their names.
    package var forConfiguredServers: ProxySelector {
        { server, usesTLS in route(to: server, usesTLS: usesTLS, sendsName: true) }
    }

    /// For servers that accounts choose. The proxy gets an address that the client has checked, except for a trusted domain,
    /// where TLS proves that the proxy has reached that domain.
    package var forAccounts: ProxySelector {
        { server, usesTLS in
            route(to: server, usesTLS: usesTLS, sendsName: usesTLS && trusted.contains { $0.matches(server) })
        }
    }

    private func route(to server: NodeEndpoint, usesTLS: Bool, sendsName: Bool) -> ProxyRoute? {
        guard var route = usesTLS ? secure : plain, !bypassed.contains(where: { $0.matches(server) }) else {
            return nil
        }
        // A proxy on another machine would connect to its own loopback interface.
        guard !Self.isLoopback(server) || Self.isLoopback(route.proxy) else { return nil }
        route.sendsName = sendsName
        return route
    }

    private static func isLoopback(_ server: NodeEndpoint) -> Bool { loopback.contains { $0.matches(server) } }

    /// Parses `[http://][user:password@]host[:port]`.
    private static func route(_ text: String, source: String) throws(Invalid) -> ProxyRoute {
        let scheme = "http://"
        var rest = text.dropFirst(text.lowercased().hasPrefix(scheme) ? scheme.count : 0)
        guard rest.firstRange(of: "://") == nil else {
            throw Invalid(description: "\(source) must begin with http://; SOCKS and TLS to a proxy are not supported")
        }
        var authorization: String?
        if let end = rest.lastIndex(of: "@") {
            let pair = String(rest[..<end]) + (rest[..<end].contains(":") ? "" : ":")
            authorization = basic(PercentEncoding.decode(ArraySlice(pair.utf8)))
            rest = rest[end...].dropFirst()
        }
        guard let url = HTTPClientRequest(method: "GET", url: scheme + rest), url.target == "/" else {
            throw Invalid(description: "\(source) must be a URL like http://proxy.example.com:3128")
        }
        return ProxyRoute(proxy: NodeEndpoint(host: url.host, port: url.port), authorization: authorization)
    }

    package static func basic(_ userAndPassword: [UInt8]) -> String { "Basic \(Base64.encode(userAndPassword))" }
}
