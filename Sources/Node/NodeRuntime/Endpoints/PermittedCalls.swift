import Authorization
import EventModel
import HTTPTargets
import Logging
import NIOCore
import NodeSettings
import SansIO
import Transport

/// The listeners of this node, which no grant opens to accounts.
struct OwnListeners: Sendable {
    private let ports: Set<Int>
    private let log: Logger

    init(_ configuration: NodeConfiguration, log: Logger) {
        ports = Set(configuration.allListeners.map(\.port))
        self.log = log
    }

    /// Decides about each address before a connection under a permit is made.
    func filter(for permit: NetworkPermit) -> @Sendable (String) -> Bool {
        let isOwnPort: Bool = ports.contains(Int(permit.port))
        return { address in permit.allows(address) { isOwnPort && isOwn(address) } }
    }

    /// Whether an address leads to this machine; also true if that cannot be found out.
    private func isOwn(_ address: String) -> Bool {
        let devices: [NIONetworkDevice]
        do { devices = try System.enumerateDevices() } catch {
            log.error(
                "a call on the port of a listener is refused, because the node cannot list its own addresses",
                metadata: ["error": "\(error)", "remedy": "allow AF_NETLINK in RestrictAddressFamilies"]
            )
            return true
        }
        let own: [String] = devices.compactMap { $0.address?.ipAddress }.map { String($0.prefix { $0 != "%" }) }
        let texts: [String] = own + ["127.0.0.0/8", "0.0.0.0", "::", "::1"]
        return AddressGuard(allowed: texts.compactMap(AddressGuard.network)).leadsIntoAllowedNetwork(address)
    }
}

/// Sends the requests of accounts that have rules in `networks`. They share the limits of the clients with all other accounts.
final class PermittedCalls: PermittedClients {
    private final class Client: HTTPClientPort {
        private let permit: ConnectionPermit
        private let client: DetachedHTTPClient

        init(_ permit: ConnectionPermit, on client: DetachedHTTPClient) {
            self.permit = permit
            self.client = client
        }

        func send(
            _ request: HTTPClientRequest,
            timeout: Duration,
            maximumResponseBytes: Int,
            completion: @escaping (Result<HTTPResponse, HTTPClientFailure>) -> Void
        ) -> HTTPExchangeToken {
            client.send(
                request,
                under: permit,
                timeout: timeout,
                maximumResponseBytes: maximumResponseBytes,
                completion: completion
            )
        }

        func cancel(_ token: HTTPExchangeToken) { client.cancel(token) }

        func send(
            batch requests: [HTTPClientRequest],
            timeout: Duration,
            maximumResponseBytes: Int,
            report: @escaping (HTTPBatchAnswer) -> Void
        ) {
            client.send(
                batch: requests,
                under: permit,
                timeout: timeout,
                maximumResponseBytes: maximumResponseBytes,
                report: report
            )
        }
    }

    private let guarded: DetachedHTTPClient
    private let plain: DetachedHTTPClient
    private let configured: DetachedHTTPClient
    private let listeners: OwnListeners

    init(
        guarded: DetachedHTTPClient,
        plain: DetachedHTTPClient,
        configured: DetachedHTTPClient,
        listeners: OwnListeners
    ) {
        self.guarded = guarded
        self.plain = plain
        self.configured = configured
        self.listeners = listeners
    }

    func client(under permit: NetworkPermit) -> any HTTPClientPort {
        precondition(permit.number != 0, "connections are pooled by the number of their permit")
        let converted: ConnectionPermit = ConnectionPermit(
            number: permit.number,
            needsAddress: !permit.limits.isEmpty,
            authorities: permit.authorities,
            isAllowed: listeners.filter(for: permit)
        )
        return Client(converted, on: permit.usesTLS ? guarded : plain)
    }

    func closeConnections(of accounts: [AccountID]) {
        let numbers: Set<UInt64> = Set(accounts.map(\.number))
        guarded.closeConnections(of: numbers)
        plain.closeConnections(of: numbers)
    }

    func withdrawWaiting(of caller: HTTPCaller) {
        guarded.withdrawWaiting(of: caller)
        plain.withdrawWaiting(of: caller)
        configured.withdrawWaiting(of: caller)
    }
}
