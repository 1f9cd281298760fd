import Authorization
import Delivery
import EventModel
import Router
import SansIO

/// One HTTP request, mostly for one delivery.
struct TargetCall {
    var request: HTTPClientRequest
    /// The limit for the whole call, connecting included (spec: control §11.5).
    var timeout = Duration.seconds(5)
    /// Statuses that are retried although ``AnswerRules`` would not.
    var retryStatuses: [Int] = []
    /// How many deliveries the request makes. The answer then tells about each of them.
    var deliveries = 1
    /// Bytes of the answer's body that are read. Of a longer answer, only the status counts, or nothing if it tells about several
    /// deliveries.
    var maximumResponseBytes: Int { waiter != nil ? PipedRecord.maximumBytes : deliveries == 1 ? 64 << 10 : 1 << 20 }
    /// The record of a pipe that needs the response.
    var waiter: PipedRecord?
    /// Whether the configuration of the node names the address. Such an address may be a private one; one that an account has
    /// chosen may not.
    var isConfigured = false
    /// Set if the operator's limits keep the account from reaching the host at a public address.
    var limitText: String?
    /// What may not appear in a text about the call.
    var secrets = SecretTexts()
    /// A token that authorizes the call. It is as secret as the credentials for which it was given.
    var token: Substring?
    /// Decides about an answer by the rules of the target's own service; nil leaves it to ``AnswerRules``.
    var judge: (HTTPResponse) -> DeliveryOutcome? = { _ in nil }

    init(_ request: HTTPClientRequest) { self.request = request }

    /// ``secrets`` and the token. Only a failure needs them.
    var allSecrets: SecretTexts {
        var all = secrets
        if let token { all.add([String(token)]) }
        return all
    }
}

/// The HTTP clients for accounts that have rules in the setting `networks`.
package protocol PermittedClients: AnyObject {
    /// A client that connects only where the permit allows, and reuses no connection or TLS session of another permit.
    func client(under permit: NetworkPermit) -> any HTTPClientPort
    /// Fails the requests of these accounts that wait for a connection, and closes their connections after the requests in flight.
    func closeConnections(of accounts: [AccountID])
    /// Fails the requests of a caller that wait for a connection as `closed`, whether or not its account has rules.
    func withdrawWaiting(of caller: HTTPCaller)
}

/// The HTTP clients that deliveries use.
public struct TargetClients {
    /// The largest response that any call asks for: ten messages of a queue, escaped as JSON.
    package static let maximumResponseBytes: Int = 32 << 20

    /// For `https://` and addresses that accounts choose. It connects to no address that the node's ``AddressGuard`` refuses.
    public var guarded: any HTTPClientPort
    /// For `http://` and addresses that accounts choose. It connects only to networks that the configuration allows, because
    /// everybody on the way could read secrets and events.
    public var plain: any HTTPClientPort
    /// For addresses that the configuration of the node names.
    public var configured: any HTTPClientPort
    /// Nil if the clients know neither addresses nor TLS.
    package var permitted: (any PermittedClients)?

    /// Creates the set.
    public init(guarded: any HTTPClientPort, plain: any HTTPClientPort, configured: any HTTPClientPort) {
        self.guarded = guarded
        self.plain = plain
        self.configured = configured
    }

    /// Uses one client for everything, as tests do.
    public init(_ client: any HTTPClientPort) { self.init(guarded: client, plain: client, configured: client) }

    func client(for call: TargetCall) -> any HTTPClientPort {
        if call.isConfigured { return configured }
        return call.request.scheme == .http ? plain : guarded
    }
}
