import MQTT

extension BrokerProblem {
    /// The broker's own words follow in parentheses. Once it has got messages, they may quote a topic or a payload.
    var withoutQuotes: String {
        guard [.publishRejected, .publishFailed, .qosLowered, .disconnected].contains(kind) else { return message }
        return message.split(separator: " (").first.map(String.init) ?? ""
    }
}
