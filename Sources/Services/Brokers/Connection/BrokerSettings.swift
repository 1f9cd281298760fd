import MQTT

/// All that one attempt to connect needs, with its secrets in plaintext.
public struct BrokerSettings: Equatable, Sendable {
    /// The broker, and the TLS identity.
    public var dial: BrokerDial
    /// The protocol, the client's identity and its filters.
    public var options: MQTTOptions

    /// Creates settings.
    public init(dial: BrokerDial, options: MQTTOptions) { (self.dial, self.options) = (dial, options) }
}
