import Accounting
import Authorization
import Brokers
import EventModel
import Logging
import MQTT
import NIOCore
import NodeSettings
import NodeSupport
import SansIO
import TLS
import Transport

/// Connects to MQTT brokers with sockets. It belongs to the shard.
final class BrokerClient: BrokerNetwork {
    private final class Stream: BrokerStream {
        /// Nil while the TLS context is being made.
        var socket: OutboundStream?
        var isClosed: Bool = false
        let account: AccountID

        init(of account: AccountID) { self.account = account }

        func write(_ bytes: [UInt8]) { socket?.write(bytes) }
        func setReading(_ isReading: Bool) { socket?.isPaused = !isReading }

        func close() {
            isClosed = true
            socket.take()?.close()
        }
    }

    private struct Attempt {
        let dial: BrokerDial
        let permit: NetworkPermit
        let stream: Stream
        let handler: (BrokerStreamEvent) -> Void
    }

    /// So many streams have buffers that grow with their traffic. An account gets half of what the others leave.
    private static let maximumWideStreams: Int = 16

    /// Has the CAs of `endpoints.authorities` or of the system; nil if there are none.
    var trusted: TLSContext?
    private let side: SideWork
    private let eventLoop: any EventLoop
    private let proxy: ProxySettings
    private let listeners: OwnListeners
    private let unsentBuffers: SharedBuffers
    private var wideStreams: [Stream] = []
    /// The attempts that wait behind the one whose TLS context is being made. Hundreds at once would occupy the threads of all accounts.
    private var attempts: [AccountID: [Attempt]] = [:]

    init(_ configuration: NodeConfiguration, shard: any EventLoop, on eventLoop: any EventLoop, log: Logger) {
        (side, self.eventLoop, proxy) = (SideWork(eventLoop: shard), eventLoop, configuration.proxy)
        listeners = OwnListeners(configuration, log: log)
        // More than the ledger lets rules and pipes have in flight, so only a broker that breaks the protocol reaches it.
        unsentBuffers = SharedBuffers(limit: configuration.memory.scaled(256 << 20) + (16 << 20))
    }

    func dial(_ dial: BrokerDial, under permit: NetworkPermit, handler: @escaping (BrokerStreamEvent) -> Void)
        -> any BrokerStream
    {
        let stream: Stream = Stream(of: dial.account)
        let isFirst: Bool = attempts[dial.account] == nil
        attempts[dial.account, default: []].append(
            Attempt(dial: dial, permit: permit, stream: stream, handler: handler)
        )
        if isFirst { prepareNext(of: dial.account) }
        return stream
    }

    private func prepareNext(of account: AccountID) {
        attempts[account]?.removeAll(where: \.stream.isClosed)
        guard attempts[account]?.isEmpty == false, let attempt = attempts[account]?.removeFirst() else {
            attempts[account] = nil
            return
        }
        side.run { [trusted, dial = attempt.dial, permit = attempt.permit] in
            Self.context(for: dial, under: permit, else: trusted)
        } then: { [self] result in
            defer { prepareNext(of: account) }
            guard !attempt.stream.isClosed else { return }
            switch result {
            case .failure(let problem): attempt.handler(.closed(problem))
            case .success(let tls): connect(attempt, tls: tls)
            }
        }
    }

    private func connect(_ attempt: Attempt, tls: TLSContext) {
        var route: StreamRoute = route(of: attempt.dial, tls: tls, under: attempt.permit)
        wideStreams.removeAll(where: \.isClosed)
        let own: Int = wideStreams.count { $0.account == attempt.dial.account }
        route.isNarrow = own >= Self.maximumWideStreams - wideStreams.count
        if !route.isNarrow { wideStreams.append(attempt.stream) }
        attempt.stream.socket = OutboundStream(route, shard: side.eventLoop, on: eventLoop) {
            [handler = attempt.handler, limit = attempt.permit.limitText] event in
            switch event {
            case .opened: handler(.opened)
            case .bytes(let bytes): handler(.received(bytes))
            case .closed(let failure): handler(.closed(BrokerProblem(failure, limit: limit)))
            }
        }
    }

    func checkCertificates(of dial: BrokerDial, completion: @escaping (String?) -> Void) {
        side.run {
            do throws(TLSError) {
                let authorities = dial.authorities.map(TLSContext.Authorities.text) ?? .parsed([])
                _ = try TLSContext.client(trusting: authorities, certificate: dial.certificate, key: dial.key)
                return nil
            } catch {
                return "\(error)"
            }
        } then: {
            completion($0)
        }
    }

    private func route(of dial: BrokerDial, tls: TLSContext, under permit: NetworkPermit) -> StreamRoute {
        let (server, usesTLS) = (NodeEndpoint(host: dial.url.host, port: dial.url.port), dial.url.isSecure)
        var route = StreamRoute(to: server, usesTLS: usesTLS, tls: tls, account: dial.account.number)
        route.maximumUnsentBytes = BrokerDial.maximumUnsentBytes
        route.unsentBuffers = unsentBuffers
        route.isAllowed = listeners.filter(for: permit)
        let selector: ProxySelector = permit.isNamed ? proxy.forConfiguredServers : proxy.forAccounts
        route.proxy = { server, usesTLS in
            var chosen: ProxyRoute? = selector(server, usesTLS)
            // Only the address tells whether the limits stop the connection.
            if !permit.limits.isEmpty { chosen?.sendsName = false }
            return chosen
        }
        return route
    }

    /// Reads a file and parses keys, which is too slow for the shard.
    private static func context(for dial: BrokerDial, under permit: NetworkPermit, else trusted: TLSContext?)
        -> Result<TLSContext, BrokerProblem>
    {
        let file: String? = permit.authorityFile
        var general: [X509Certificate]? = trusted?.authorities
        do throws(TLSError) {
            for pem: String in permit.authorities {
                general = try (general ?? []) + X509Certificate.parse(pem, name: "the CAs in networks")
            }
        } catch {
            return .failure(BrokerProblem(.settings, "\(error)"))
        }
        let directories: [String] = trusted?.authorityDirectories ?? []
        let known: TLSContext.Authorities? = general.map { .parsed($0, directories: directories) }
        let chosen: TLSContext.Authorities? =
            dial.url.isSecure
            ? dial.authorities.map { .text($0) } ?? file.map { .file($0) } ?? known
            : .parsed([])
        guard let chosen else {
            return .failure(BrokerProblem(.settings, "the node has no CAs to verify the broker with"))
        }
        do {
            return .success(try TLSContext.client(trusting: chosen, certificate: dial.certificate, key: dial.key))
        } catch {
            // Accounts read this, and are not told the paths of the node.
            let isOfOperator = dial.authorities == nil && file != nil
            let reason = isOfOperator ? "the CAs in mqtt.brokers, or the certificate, cannot be used" : "\(error)"
            return .failure(BrokerProblem(.settings, reason))
        }
    }
}

extension BrokerProblem {
    fileprivate init(_ failure: HTTPClientFailure, limit: String?) {
        switch failure.kind {
        case .addressNotAllowed:
            let advice: String = "\(failure.message); the operator can grant it in mqtt.brokers"
            self.init(.notAllowed, limit.map { "the broker \($0)" } ?? advice)
        case .handshake: self.init(.handshake, failure.message)
        case .timedOut, .overloaded: self.init(.timedOut, failure.message)
        case .reset, .broken, .closed: self.init(.closed, failure.message)
        default: self.init(.unreachable, failure.message)
        }
    }
}
