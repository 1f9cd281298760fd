import Accounting
import Authorization
import HTTPTargets
import Logging
import NIOCore
import NIOPosix
import NodeSettings
import NodeSupport
import SansIO
import ServiceKit
import TLS
import Transport

/// The HTTP clients of a node for its targets, with an event loop for their connections. It belongs to the shard.
final class OutboundCalls {
    /// The loop of the connections.
    let eventLoop = OutboundCalls.loop
    /// One for the process, because a member of a cell can become active many times.
    private static let loop: any EventLoop = {
        let loop = MultiThreadedEventLoopGroup(numberOfThreads: 1).next()
        loop.nameThread("busbar-targets")
        return loop
    }()
    private var open: [DetachedHTTPClient] = []

    /// Nil if OpenSSL cannot make a client.
    private(set) var clients: TargetClients?
    let issuers: IssuerClient
    let brokers: BrokerClient

    init(_ configuration: NodeConfiguration, shard: any EventLoop, clock: any ClockPort, log: Logger) {
        issuers = IssuerClient(configuration, shard: shard, clock: clock, on: eventLoop)
        brokers = BrokerClient(configuration, shard: shard, on: eventLoop, log: log)
        let tls: TLSContext
        do {
            tls = try Self.context(trusting: configuration.endpoints.authorities, log: log)
        } catch {
            log.error("the node makes no HTTP calls, because OpenSSL fails", metadata: ["reason": "\(error)"])
            return
        }
        var random = SystemRandomNumberGenerator()
        var made: [DetachedHTTPClient] = []
        func client(
            _ proxy: @escaping ProxySelector,
            _ buffers: SharedBuffers,
            _ isAllowed: @escaping @Sendable (String) -> Bool
        )
            -> DetachedHTTPClient
        {
            var settings = Self.settings
            settings.isAllowed = isAllowed
            settings.proxy = proxy
            settings.responseBuffers = buffers
            let seed = random.next()
            let client = DetachedHTTPClient(
                shard: shard,
                clock: clock,
                on: eventLoop,
                tls: tls,
                settings: settings,
                seed: seed
            )
            made.append(client)
            return client
        }
        let guards = AddressGuard(allowed: configuration.endpoints.allowedNetworks)
        // Half of each has room for the largest response: that of an enrichment, and that of a queue.
        let ofEndpoints: SharedBuffers = SharedBuffers(limit: configuration.memory.scaled(256 << 20, atLeast: 16 << 20))
        let ofServices: SharedBuffers = SharedBuffers(
            limit: configuration.memory.scaled(256 << 20, atLeast: 2 * TargetClients.maximumResponseBytes)
        )
        let guarded: DetachedHTTPClient = client(configuration.proxy.forAccounts, ofEndpoints) { guards.allows($0) }
        let plain: DetachedHTTPClient = client(configuration.proxy.forAccounts, ofEndpoints) {
            guards.isAllowedNetwork($0)
        }
        let configured: DetachedHTTPClient = client(configuration.proxy.forConfiguredServers, ofServices) { _ in true }
        clients = TargetClients(guarded: guarded, plain: plain, configured: configured)
        clients?.permitted = PermittedCalls(
            guarded: guarded,
            plain: plain,
            configured: configured,
            listeners: OwnListeners(configuration, log: log)
        )
        issuers.clients = clients
        brokers.trusted = tls
        open = made
    }

    /// Without CAs, calls over plain HTTP and to servers whose CAs are in `networks` still work.
    private static func context(trusting file: String?, log: Logger) throws(TLSError) -> TLSContext {
        let warning: Logger.Message = "the node has no CAs to verify servers with"
        do {
            let tls: TLSContext = try TLSContext(role: .client, configuration: .web(authorityFile: file))
            if tls.authorities.isEmpty, tls.authorityDirectories.isEmpty {
                log.warning(warning, metadata: ["reason": "install ca-certificates, or set endpoints.authorities"])
            }
            return tls
        } catch {
            log.warning(warning, metadata: ["reason": "\(error)"])
            return try TLSContext(role: .client, configuration: .web(files: [], directories: []))
        }
    }

    private static var settings: HTTPSClientSettings {
        var settings = HTTPSClientSettings()
        // A host that hangs keeps its place for a while, so there are more places than accounts normally need.
        settings.maximumHosts = 16_384
        // With HTTP/1.1, this also limits the requests at a time. A target alone can use half of them.
        settings.connectionsPerHost = 128
        settings.maximumWaitingRequests = 4_096
        settings.maximumPendingBytes = 32 << 20
        settings.maximumResponseBytes = TargetClients.maximumResponseBytes
        settings.connectTimeout = .seconds(5)
        return settings
    }

    /// Ends the calls that are under way, and closes the connections. The deliveries stay in the store.
    func close(completion: @escaping () -> Void) {
        guard let client = open.popLast() else { return completion() }
        client.close(within: .zero).assumeIsolated().whenComplete { [self] _ in close(completion: completion) }
    }
}

/// Seals the secrets of connections with the sealing key of the node.
package final class ConnectionSealer: SecretSealer {
    private let key: SealingKey

    package init(_ key: SealingKey) { self.key = key }

    package func seal(_ secret: String, of owner: String) -> String? { try? key.seal(secret, keyID: owner) }

    package func open(_ sealed: String, of owner: String) -> String? { try? key.open(sealed, keyID: owner) }
}
