import SansIO
import Webhooks

/// The section `webhooks`: where outside senders reach this node.
package struct WebhookSettings: Sendable {
    /// A listener that serves nothing but webhooks; nil for none.
    package var listener: NodeConfiguration.Listener?
    /// The start of the URLs that tenants are given; nil to derive it from a listener.
    package var url: String?

    init(_ reader: ConfigurationReader? = nil) {
        guard let reader else { return }
        if var text = reader.string("url") {
            while text.hasSuffix("/") { text.removeLast() }
            if HTTPClientRequest(method: "POST", url: text) == nil || text.contains(where: "?#".contains) {
                reader.noteURL("url", like: "https://hooks.example.com")
            }
            url = text
        }
        guard
            url == nil
                || ["host", "port", "tls", "trustedProxies", ListenerReader.plainKey].map(reader.has).contains(true)
        else {
            reader.finish()
            return
        }
        listener = ListenerReader.listener(reader)
    }

    /// The start of a source's URL for a tenant that reached the API at `endpoint`. The listener is bound to `port`.
    package func baseURL(endpoint: String, port: Int?) -> String {
        guard url == nil, let listener, let port else { return url ?? endpoint }
        let isWildcard = listener.host == "0.0.0.0" || listener.host == "::"
        let host = isWildcard ? HTTPClientRequest(method: "POST", url: endpoint)?.host ?? "localhost" : listener.host
        return "\(listener.tls == nil ? "http" : "https")://\(host.contains(":") ? "[\(host)]" : host):\(port)"
    }
}

extension ServiceEventGrant {
    /// Reads an entry of `serviceEvents`.
    init?(_ reader: ConfigurationReader) {
        let isForAll = reader.string("account") == "*"
        let account = isForAll ? nil : reader.account("account")
        let (name, sources) = (reader.string("name"), reader.items("sources"))
        if let name, name.contains(where: "*/: ".contains) {
            reader.note(
                "must be the name of one webhook source; omit it for all",
                at: reader.value("name"),
                key: "name"
            )
        }
        if sources.isEmpty { reader.miss("sources", "needs at least one entry, such as aws.s3") }
        for source in sources where !Self.canGrant(source.text) {
            reader.note("must name services like aws.ec2, not '\(source.text)'", at: source.node, key: "sources")
        }
        reader.finish()
        guard isForAll || account != nil else { return nil }
        self.init(account: account, name: name, sources: sources.map(\.text))
    }
}
