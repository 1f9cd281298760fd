import MQTT

/// What a ``BrokerConnection`` tells its owner. The owner may call the connection from inside the handler.
public enum BrokerEvent: Equatable, Sendable {
    /// The broker accepted the connection. `lostSession`: it no longer had the session of the known filters.
    case connected(lostSession: Bool)
    /// The filters of the broker's session have changed. Store them, and pass them to the connection of the next process.
    case knownFiltersChanged([String])
    /// Messages in the order of their arrival. Each must be acknowledged, also with QoS 0 or a flaw.
    case received([ReceivedMessage])
    /// An attempt failed or the connection ended; the next attempt follows. The broker sends unacknowledged messages with QoS 1
    /// again, and the connection no longer counts them, so drop those that are not being written.
    case disconnected(BrokerProblem)
}

/// A message from a broker.
public struct ReceivedMessage: Equatable, Sendable {
    /// Identifies a message for ``BrokerConnection/acknowledge(_:)`` of the connection that received it.
    public struct Receipt: Hashable, Sendable {
        let attempt: UInt64
        let number: UInt64
    }

    /// The message.
    public var message: MQTTMessage
    /// What acknowledges it.
    public let receipt: Receipt
}
