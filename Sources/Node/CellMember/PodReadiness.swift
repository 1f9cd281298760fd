import AdminAPI
import NIOCore
import NodeSupport
import SansIO
import TLS
import Transport

/// Answers `/readyz` for a pod with several cells, on its gateway (decision 79). Belongs to the shard.
///
/// The pod is ready when it has caught up in each cell. A cell that has no leader in any pod does not count, because it would take
/// all gateways out of the Service.
final class PodReadiness {
    /// What the members have said in one round.
    struct Survey {
        /// This pod's members by their monitoring ports, if they have responded.
        var own: [UInt16: QuorumView] = [:]
        /// The ports of the cells that have a leader, as far as any pod knows.
        var led: Set<UInt16> = []
    }

    /// Turns surveys into verdicts.
    struct Judge {
        private let layout: PodLayout
        /// Since when each cell is seen without a leader, as the uptime in milliseconds.
        private var leaderless: [UInt16: Int64] = [:]

        /// Longer than an election, and shorter than the period of the probe.
        private static let patienceMilliseconds: Int64 = 4_000

        init(_ layout: PodLayout) { self.layout = layout }

        /// Why the pod is not ready; nil if it is. `ownReason` is why its gateway's member would not be.
        mutating func reason(_ survey: Survey, ownReason: String?, now: Int64) -> String? {
            for port in [layout.ownPort] + layout.otherPorts {
                leaderless[port] = survey.led.contains(port) ? nil : leaderless[port] ?? now
            }
            let down: [UInt16] = leaderless.filter { now - $0.value >= Self.patienceMilliseconds }.map(\.key)
            if let ownReason {
                // A gateway that has caught up once knows the routes to the other cells.
                let relays: Bool = survey.own[layout.ownPort].map { $0.behind == nil } ?? false
                let isUseful: Bool = layout.otherPorts.contains { survey.own[$0]?.isCurrent == true }
                guard down.contains(layout.ownPort), relays, isUseful else { return ownReason }
            }
            for port in layout.otherPorts where !down.contains(port) && survey.own[port]?.isCurrent != true {
                guard let view = survey.own[port] else { return "the member at port \(port) does not respond" }
                return "\(view.node): \(view.behind ?? "it knows no leader")"
            }
            return nil
        }
    }

    private let layout: PodLayout
    private let shard: any EventLoop
    private let tls: TLSContext
    private var judge: Judge
    /// Probes that come during a survey share it.
    private var waiting: [(Survey) -> Void] = []

    /// Two rounds fit into the timeout of the probe.
    private static let timeout: Duration = .seconds(2)

    init(_ layout: PodLayout, tls: TLSContext, on shard: any EventLoop) {
        self.layout = layout
        self.tls = tls
        self.shard = shard
        judge = Judge(layout)
    }

    /// Returns the reply to which this member gives its own readiness.
    func reply(to base: any HTTPReply, own: QuorumView) -> any HTTPReply {
        OwnReply { [self] response in
            let text: String = String(decoding: response.body.prefix { $0 != UInt8(ascii: "\n") }, as: UTF8.self)
            waiting.append { [self] survey in
                let now: Int64 = Uptime.system().milliseconds
                let reason: String? = judge.reason(survey, ownReason: response.status == 200 ? nil : text, now: now)
                base.send(AdminResponse.text(reason == nil ? 200 : 503, (reason ?? "ok") + "\n"))
            }
            if waiting.count == 1 { survey(own: own) }
        }
    }

    private func survey(own: QuorumView) {
        // A client that stayed would pause after a refused connection, and hide a member that is back.
        let client: HTTPSClient = HTTPSClient(eventLoop: shard, tls: tls, seed: 0)
        var survey: Survey = Survey(own: [layout.ownPort: own])
        ask(layout.otherPorts.map { NodeEndpoint(host: "127.0.0.1", port: $0) }, client) { place, response in
            survey.own[place.port] = Self.view(in: response)
        } then: { [self] in
            survey.led = Set(survey.own.filter { $0.value.leader != nil }.keys)
            let doubtful: [UInt16] = ([layout.ownPort] + layout.otherPorts).filter { !survey.led.contains($0) }
            let places: [NodeEndpoint] = doubtful.flatMap { port in
                layout.hosts.map { NodeEndpoint(host: $0, port: port) }
            }
            ask(places, client) { place, response in
                // A member whose page cannot be read may lead.
                if Self.view(in: response).map({ $0.leader != nil }) ?? true { survey.led.insert(place.port) }
            } then: { [self] in
                client.close(within: .zero).assumeIsolated().whenComplete { _ in withExtendedLifetime(client) {} }
                let answered: [(Survey) -> Void] = waiting
                waiting = []
                for answer in answered { answer(survey) }
            }
        }
    }

    private static func view(in response: HTTPResponse) -> QuorumView? {
        guard response.status == 200 else { return nil }
        do { return try QuorumView(response: response) } catch { return nil }
    }

    /// Gives `take` the responses that come in time.
    private func ask(
        _ places: [NodeEndpoint],
        _ client: HTTPSClient,
        take: @escaping (NodeEndpoint, HTTPResponse) -> Void,
        then next: @escaping () -> Void
    ) {
        var left: Int = places.count
        guard left > 0 else { return next() }
        for place in places {
            let url: String = "http://\(place)\(AdminRoutes.shared.quorum.stem)"
            guard let request = HTTPClientRequest(method: "GET", url: url) else {
                preconditionFailure("the layout has checked \(place)")
            }
            client.send(request, timeout: Self.timeout, maximumResponseBytes: 1 << 16) { result in
                if case .success(let response) = result { take(place, response) }
                left -= 1
                if left == 0 { next() }
            }
        }
    }
}

extension QuorumView {
    fileprivate var isCurrent: Bool { leader != nil && behind == nil }
}

/// Passes the first response to a function.
private final class OwnReply: HTTPReply {
    var onCancel: (() -> Void)?
    var onClientEnd: (() -> Void)?
    private var take: ((HTTPResponse) -> Void)?

    init(_ take: @escaping (HTTPResponse) -> Void) { self.take = take }

    func send(_ response: HTTPResponse) { take.take()?(response) }
}
