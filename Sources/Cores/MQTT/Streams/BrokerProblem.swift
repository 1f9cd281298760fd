/// Why a connection to a broker, a subscription or a publish does not work as it should.
public struct BrokerProblem: Error, Hashable, Sendable, CustomStringConvertible {
    /// The kinds of problem; also values of a metric's label.
    public enum Kind: String, Sendable, CaseIterable {
        /// No grant and no guard lets the account reach the broker.
        case notAllowed
        /// The settings cannot be used, for example because a secret cannot be opened.
        case settings
        /// The name has no address, nothing listens, or no route leads there.
        case unreachable
        /// TLS failed.
        case handshake
        /// The broker refused the credentials, or the client's right to connect.
        case unauthorized
        /// The broker refused the connection for another reason.
        case refused
        /// The connection ended.
        case closed
        /// The broker ended the connection, and said why.
        case disconnected
        /// The broker did not respond in time.
        case timedOut
        /// The broker violated the protocol.
        case malformed
        /// Another client uses the same client id.
        case evicted
        /// The broker lost the session with its backlog, or does not keep it.
        case sessionLost
        /// The broker refused a topic filter.
        case subscriptionRefused
        /// The broker offers only QoS 0.
        case qosLowered
        /// The broker did not accept a message, but may do so later.
        case publishFailed
        /// The message can never be published at this broker.
        case publishRejected
        /// Too many messages wait to be published.
        case overloaded
    }

    /// The kind of problem.
    public var kind: Kind
    /// What happened, in a short text for an operator. It contains no secret.
    public var message: String

    /// Creates a problem.
    public init(_ kind: Kind, _ message: String) { (self.kind, self.message) = (kind, message) }

    /// Kind and message.
    public var description: String { "\(kind.rawValue): \(message)" }
}
