import NodeSettings
import Transport

extension NodeListeners {
    /// The listeners that clients can also find on other machines: all for the API and for webhooks, but a group cell's own port.
    package func forClients(_ configuration: NodeConfiguration) -> [HTTPServer] {
        let api: [HTTPServer] = zip(servers, configuration.listeners).filter {
            configuration.group == nil || $1.isShared
        }.map(\.0)
        return api + [webhooks].compactMap { $0 }
    }
}
