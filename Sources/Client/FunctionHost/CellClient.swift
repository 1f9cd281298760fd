import NIOCore
import SansIO
import TLS
import Transport
import WorkerProtocol

/// Sends requests for one URL to a member of its cell that reaches the leader.
///
/// The candidates are the addresses of the URL's host and the listeners that the cell names. Whichever is dialled must show a
/// certificate for the URL's host.
final class CellClient {
    private struct Exchange {
        let request: HTTPClientRequest
        let timeout: Duration
        /// Whether a cell names its members in the response.
        let expectsHints: Bool
        let completion: HTTPSClient.Completion
        /// Where the request went; nil until the first member is chosen.
        var sent: (member: NodeEndpoint, token: HTTPExchangeToken)?
    }

    /// Called when the cell responds again, or through another member.
    var onRecovery: () -> Void = {}

    private let url: String
    private let scheme: HTTPClientRequest.Scheme
    /// The host and port of the URL.
    private let origin: NodeEndpoint
    private let tls: TLSContext
    private let settings: HTTPSClientSettings
    private let eventLoop: any EventLoop
    private let clock: EventLoopClock
    private var selector: MemberSelector<NodeEndpoint>?
    private var clients: [NodeEndpoint: HTTPSClient] = [:]
    /// The addresses of the host if it has several, else the origin.
    private var resolved: [NodeEndpoint]
    private var hints: MemberHints?
    private var exchanges: [UInt64: Exchange] = [:]
    private var lastNumber: UInt64 = 0
    private var isResolving: Bool = false
    private var hasStarted: Bool = false

    private static let maximumAddresses: Int = 16
    private static let pingTimeout: Duration = .seconds(4)
    /// As many pings can be open at one member.
    private static let pingConnections: Int = 10
    /// How long the first requests wait for a choice. Then they go to the origin, so that their errors tell what is wrong.
    private static let startPatience: Duration = .seconds(2)

    /// Creates a client; nil if the URL is invalid.
    init?(url: String, tls: TLSContext, settings: HTTPSClientSettings, eventLoop: any EventLoop) {
        guard let request = HTTPClientRequest(method: "GET", url: url) else { return nil }
        origin = NodeEndpoint(host: request.host, port: request.port)
        var settings = settings
        // A host that bypasses the proxy does so at all of its addresses.
        if settings.proxy?(origin, request.scheme == .https) == nil { settings.proxy = nil }
        settings.connectionsPerHost += Self.pingConnections
        (self.url, self.tls, self.settings, self.eventLoop) = (url, tls, settings, eventLoop)
        scheme = request.scheme
        resolved = [origin]
        clock = EventLoopClock(eventLoop: eventLoop)
        selector = MemberSelector(origin, clock: clock) { [weak self] in self?.ping($0, completion: $1) }
        selector?.onSearch = { [weak self] in self?.resolve() }
        selector?.onRecovery = { [weak self] in self?.recover() }
        _ = clock.schedule(after: Self.startPatience, for: .node) { [weak self] in self?.start() }
        resolve()
    }

    /// Sends a request once. It fails early if its member is left.
    func send(
        _ request: HTTPClientRequest,
        timeout: Duration,
        expectsHints: Bool = true,
        completion: @escaping HTTPSClient.Completion
    ) -> HTTPExchangeToken {
        lastNumber += 1
        exchanges[lastNumber] = Exchange(
            request: request,
            timeout: timeout,
            expectsHints: expectsHints,
            completion: completion
        )
        if hasStarted { dispatch(lastNumber) }
        return HTTPExchangeToken(number: lastNumber)
    }

    func cancel(_ token: HTTPExchangeToken) {
        guard let sent = exchanges.removeValue(forKey: token.number)?.sent else { return }
        clients[sent.member]?.cancel(sent.token)
    }

    /// Closes all connections. Open requests fail.
    func close() -> EventLoopFuture<Void> {
        selector = nil
        return .andAllComplete(clients.values.map { $0.close(within: .zero) }, on: eventLoop)
    }

    private func start() {
        guard !hasStarted else { return }
        hasStarted = true
        for number in exchanges.keys.sorted() { dispatch(number) }
    }

    private func dispatch(_ number: UInt64) {
        guard let exchange = exchanges[number], let member = selector?.current else { return }
        let token = client(for: member).send(
            exchange.request,
            timeout: exchange.timeout,
            maximumResponseBytes: settings.maximumResponseBytes
        ) { [self] result in
            exchanges[number] = nil
            learn(from: try? result.get(), expectsHints: exchange.expectsHints)
            exchange.completion(result)
        }
        exchanges[number]?.sent = (member, token)
    }

    private func learn(from response: HTTPResponse?, expectsHints: Bool) {
        guard let selector else { return }
        guard let response, response.status < 500 else { return selector.search() }
        guard response.status == 200, expectsHints else { return }
        let told = MemberHints(response.headers)
        // Lone nodes would count each ping as a refused call.
        selector.isMonitoring = told != nil
        guard let told, told != hints else { return }
        hints = told
        updateCandidates()
    }

    private func recover() {
        start()
        for (number, exchange) in exchanges.sorted(by: { $0.key < $1.key }) where exchanges[number] != nil {
            guard let member = exchange.sent?.member, member != selector?.current else { continue }
            cancel(HTTPExchangeToken(number: number))
            let text = "\(member) does not respond, so another member of the cell is used"
            exchange.completion(.failure(HTTPClientFailure(.reset, text, mayHaveArrived: true)))
        }
        onRecovery()
    }

    private func ping(_ member: NodeEndpoint, completion: @escaping (Bool) -> Void) {
        let target = url + MemberHints.pingPath + (hints?.cell ?? "")
        guard let request = HTTPClientRequest(method: "GET", url: target) else {
            preconditionFailure("the URL and the hints were checked")
        }
        let (client, isConfigured) = (client(for: member), member == origin || resolved.contains(member))
        client.reconnectSoon()
        client.send(request, timeout: Self.pingTimeout, maximumResponseBytes: 64 << 10) { result in
            guard let status = try? result.get().status else { return completion(false) }
            // A lone node refuses the ping. A hinted address must know the cell: in this network, it may be somebody else's.
            completion(isConfigured ? status < 500 : status == 204)
        }
    }

    private func resolve() {
        // A proxy resolves the name itself, and may refuse addresses.
        guard settings.proxy == nil else { return start() }
        guard !isResolving else { return }
        isResolving = true
        HTTPSClient.addresses(of: origin.host, on: eventLoop).assumeIsolated().whenSuccess { [self] addresses in
            let found = addresses.prefix(Self.maximumAddresses).map { NodeEndpoint(host: $0, port: origin.port) }
            if !found.isEmpty { resolved = found.count > 1 ? found : [origin] }
            updateCandidates()
            // Connections to a name with several addresses may end at different members, and a ping would test only one.
            if resolved == [origin] { start() } else if selector?.current == origin { selector?.search() }
            isResolving = false
        }
    }

    private func updateCandidates() {
        guard let selector else { return }
        selector.candidates = resolved + (hints?.endpoints(for: scheme) ?? []).filter { !resolved.contains($0) }
        for member in clients.keys where member != selector.current && !selector.candidates.contains(member) {
            _ = clients.removeValue(forKey: member)?.close(within: .zero)
        }
    }

    private func client(for member: NodeEndpoint) -> HTTPSClient {
        if let client = clients[member] { return client }
        let client = HTTPSClient(eventLoop: eventLoop, tls: tls, settings: settings, seed: .random(in: .min ... .max))
        if member != origin { client.connectTo = member }
        clients[member] = client
        return client
    }
}
