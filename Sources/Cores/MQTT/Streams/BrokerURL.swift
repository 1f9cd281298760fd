import SansIO

/// Where an MQTT broker listens: `mqtt://host[:port]`, or `mqtts://host[:port]` with TLS.
public struct BrokerURL: Hashable, Sendable, CustomStringConvertible {
    /// What a valid URL looks like, for error messages.
    public static let form: String = "mqtts://HOST[:PORT] or mqtt://HOST[:PORT], without a user, path or query"

    /// Whether the connection uses TLS.
    public let isSecure: Bool
    /// The host name in lower case, or the IP address without brackets.
    public let host: String
    /// The port; by default 8883 with TLS and 1883 without.
    public let port: UInt16

    /// Parses a URL; nil unless it has the ``form``.
    public init?(_ text: String) {
        let scheme = text.prefix { $0 != ":" }.lowercased()
        guard text.utf8.count <= 300, ["mqtt", "mqtts"].contains(scheme) else { return nil }
        var authority = text.dropFirst(scheme.count)
        guard authority.hasPrefix("://") else { return nil }
        authority = authority.dropFirst(3)
        if authority.hasSuffix("/") { authority.removeLast() }
        guard !authority.contains(where: { "/?#".contains($0) }),
            let request = HTTPClientRequest(method: "GET", url: "http://\(authority)")
        else { return nil }
        let hasPort = authority.contains(":") && !authority.hasSuffix("]")
        isSecure = scheme == "mqtts"
        host = request.host
        port = hasPort ? request.port : isSecure ? 8883 : 1883
    }

    /// The canonical form, always with the port.
    public var description: String {
        "\(isSecure ? "mqtts" : "mqtt")://\(host.utf8.contains(UInt8(ascii: ":")) ? "[\(host)]" : host):\(port)"
    }
}
