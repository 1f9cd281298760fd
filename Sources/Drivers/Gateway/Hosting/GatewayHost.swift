import Cluster
import EventModel
import SansIO

/// The API of a cell, as gateways use it.
package protocol HostedAPI: AnyObject {
    /// Whether this node may run requests now.
    var isServing: Bool { get }
    var legacyKeys: KeyList { get }
    /// With the accounts that this cell knows to exist. While an account moves, both cells list it for a time.
    var keysAndAccounts: KeyList { get }

    func hosting(of account: AccountID) -> AccountHosting

    /// Nil if the account has no such key.
    func proof(for challenge: KeyChallenge) -> [UInt8]?

    /// Authenticates and runs a request, like one from a listener. The reply's carrier is a ``GatewayClient``.
    ///
    /// `knownAccount` is set if the client's connection has carried a valid signature of that account.
    func run(relayed request: HTTPRequest, _ reply: any HTTPReply, knownAccount: AccountID?)
}

/// Accepts the channels of gateways, and runs the requests that they relay to this cell.
package final class GatewayHost: PeerChannelAcceptor, HTTPRequestHandler {
    package struct Statistics: Equatable, Sendable {
        package var requests: UInt64 = 0
        /// Attempts of nodes that may not relay to this cell.
        package var rejections: UInt64 = 0
    }

    package weak var api: (any HostedAPI)?
    /// Decodes large uploads.
    package var side: any SidePort = InlineWork()
    /// Finds the I/O loop of a channel.
    package var findLoop: (any PeerChannel) -> (any HostLoop)? = { _ in nil }
    package private(set) var statistics: Statistics = Statistics()

    private let trustDomain: String
    private let acceptsGateways: Bool
    private let releases: PeerReleases?
    private let clock: any ClockPort
    private var sessions: [HostSession] = []
    private var isDraining: Bool = false

    private static let maximumSessions: Int = 1_024
    private static let drainInterval: Duration = .milliseconds(20)

    package init(trustDomain: String, acceptsGateways: Bool = true, releases: PeerReleases? = nil, clock: any ClockPort)
    {
        self.releases = releases
        (self.trustDomain, self.acceptsGateways, self.clock) = (trustDomain, acceptsGateways, clock)
    }

    /// Responds to ``GatewayProtocol/preflightPath``.
    package func handle(_ request: HTTPRequest, _ reply: any HTTPReply) {
        reply.send(refusal(path: request.target, connection: request.connection) ?? HTTPResponse(status: 204))
    }

    package func refusal(path: String, connection: HTTPConnectionInfo) -> HTTPResponse? {
        guard acceptsGateways else { return reject("peers.acceptGateways is false") }
        guard let identity = connection.clientIdentity, GatewayProtocol.isGateway(identity, trustDomain: trustDomain)
        else {
            return reject("the certificate lacks the name \(GatewayProtocol.certificateName(trustDomain: trustDomain))")
        }
        if let node = NodeIdentity(identity, trustDomain: trustDomain), let refusal = releases?.refusal(of: node) {
            return reject(refusal)
        }
        return servingAPI == nil || sessions.count >= Self.maximumSessions ? HTTPResponse(status: 503) : nil
    }

    package func accepted(_ channel: any PeerChannel, path: String) {
        let session = HostSession(channel, clock: clock) { [weak self] in self?.servingAPI }
        session.side = side
        session.loop = findLoop(channel)
        session.onRequest = { [weak self] in self?.statistics.requests += 1 }
        session.onClose = { [weak self] closed in self?.sessions.removeAll { $0 === closed } }
        sessions.append(session)
    }

    /// Declines further requests, which their gateways then hold, and ends long polls. Completes when all requests have their
    /// responses, or after `limit`.
    package func drain(within limit: Duration, completion: @escaping () -> Void) {
        isDraining = true
        for session in sessions { session.endWaits() }
        guard limit > .zero, !sessions.allSatisfy(\.isIdle) else { return completion() }
        _ = clock.schedule(after: Self.drainInterval, for: .node) { [self] in
            drain(within: limit - Self.drainInterval, completion: completion)
        }
    }

    private var servingAPI: (any HostedAPI)? {
        guard !isDraining, let api, api.isServing else { return nil }
        return api
    }

    private func reject(_ reason: String) -> HTTPResponse {
        statistics.rejections += 1
        return HTTPResponse(status: 403, body: Array(reason.utf8))
    }
}
