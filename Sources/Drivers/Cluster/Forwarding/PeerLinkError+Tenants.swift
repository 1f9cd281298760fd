import SansIO

extension PeerLinkError {
    /// The message for tenants, who must not learn the addresses of nodes and proxies.
    var messageWithoutAddresses: String {
        // Only these failures quote a resolver or a proxy. The others name a node as `host:port`.
        guard code != .unreachable else { return "No connection to the other cell could be made." }
        return message.split(separator: " ").map { word in
            let parts = word.split(separator: ":")
            guard parts.count > 1, let port = parts.last, port.first?.isNumber == true else { return String(word) }
            return word.hasSuffix(":") ? "the other node:" : "the other node"
        }.joined(separator: " ")
    }
}
