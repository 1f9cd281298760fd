import SansIO

extension PeerLinkError {
    /// The words by which the transport names the step of connecting that failed, and what tenants are told of it.
    private static let causes: [(words: String, text: String)] = [
        ("name lookup", "the name lookup failed"), ("cannot resolve", "the name lookup failed"),
        ("the proxy", "the proxy opened no tunnel"), ("TCP handshake", "the TCP handshake timed out"),
        ("TLS handshake", "the TLS handshake timed out"), ("HTTP/2 settings", "the start of HTTP/2 timed out"),
        ("connection refused", "the connection was refused"), ("no route to host", "the network has no route to it"),
        ("network is unreachable", "the network has no route to it"),
    ]

    /// The message for tenants, who must not learn the addresses of nodes and proxies.
    var messageWithoutAddresses: String {
        // Only these failures quote a resolver or a proxy. The others name a node as `host:port`.
        guard code != .unreachable else {
            let cause = Self.causes.first { message.contains($0.words) }.map { ": \($0.text)" } ?? ""
            return "No connection to the other cell could be made\(cause)."
        }
        return message.split(separator: " ").map { word in
            let parts = word.split(separator: ":")
            guard parts.count > 1, let port = parts.last, port.first?.isNumber == true else { return String(word) }
            return word.hasSuffix(":") ? "the other node:" : "the other node"
        }.joined(separator: " ")
    }
}
