import AdminAPI
import EventModel
import Logging
import NIOCore
import NIOPosix
import NodeRuntime
import NodeSettings
import NodeSupport
import Replication
import SansIO
import TLS
import Transport
import UnixSignals

/// A superseded node from start to stop. It has no store and no listener for peers, so it cannot acknowledge, deliver or renew
/// anything. It tells clients why, and passes the news to the other members of its cell.
package struct SupersededProcess: Service {
    private let configuration: NodeConfiguration
    private let record: Superseded
    private let log: Logger
    private let hangUps: UnixSignalsSequence

    /// Where a member takes the news.
    static let path: String = "/cell/superseded"
    private static let interval: Duration = .seconds(1)

    package static func run(_ given: NodeConfiguration, _ record: Superseded) async throws {
        // It would take a share of the connections from the other cells of its group, and refuse them.
        var configuration: NodeConfiguration = given
        configuration.listeners.removeAll(where: \.isShared)
        if configuration.webhooks.listener?.isShared == true { configuration.webhooks.listener = nil }
        let log = NodeProcess.logger(configuration, LogSettings(configuration))
        let hangUps = await UnixSignalsSequence(trapping: .sighup)
        let process = SupersededProcess(configuration: configuration, record: record, log: log, hangUps: hangUps)
        try await NodeProcess.run([process], log: log)
    }

    package func run(until shutdown: Shutdown) async throws {
        log.error(
            "the node is superseded",
            metadata: ["reason": "\(record.details)", "remedy": "\(Superseded.remedy)"]
        )
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 1, metricsDelegate: LoopRounds())
        let eventLoop = group.next()
        let gate = AdminGate(configuration, log: log)
        let (record, name, hasAdmin) = (record, configuration.node, configuration.admin != nil)
        let listeners = try await NodeListeners.open(configuration, peerCertificates: nil, group: group, gate: gate) {
            nil
        } handler: { purpose in
            let admin = SupersededEndpoints(record, node: name)
            switch purpose {
            case .api: return SupersededFront(record, fallback: hasAdmin ? nil : gate.protect(admin, audit: { nil }))
            case .monitoring: return MonitoringEndpoints(admin)
            case .admin, .peers, .enrollment: return admin
            }
        }
        listeners.report(to: log, configuration)
        ServiceManager.own.ready("superseded", log: log)
        ServiceManager.own.watch([eventLoop])
        let telling = Task { await tellMembers(on: eventLoop) }
        defer { telling.cancel() }
        await shutdown.cancelling {
            for await _ in hangUps {
                await ServiceManager.own.reloading { log.notice("a superseded node reloads nothing") }
            }
        }
        ServiceManager.own.stopping()
        await listeners.closeInCell(within: .seconds(1))
    }

    /// Goes on until each member has confirmed, so that one which was down learns it too.
    private func tellMembers(on eventLoop: any EventLoop) async {
        do {
            guard let configured = configuration.cellMembers, let domain = configuration.cluster?.trustDomain,
                let certificates = try configuration.openPeerCertificates(),
                let own = certificates.ownChain.first.flatMap({ NodeIdentity($0.identity, trustDomain: domain) })
            else { return }
            let identities = CellIdentities(own: own, trustDomain: domain)
            var left = try KnownMembers.applied(to: configured, in: configuration.dataDirectory).members
                .filter { $0.name != own.node }.compactMap { identities.address(of: $0.name, at: $0.endpoint) }
            let tls = try certificates.makeContext(
                role: .client,
                verification: .required,
                minimumVersion: .tls13,
                applicationProtocols: .http2
            )
            let links = try await eventLoop.submit {
                let links = PeerLinks(eventLoop: eventLoop, tls: tls, settings: .cell, seed: .random(in: .min ... .max))
                return NIOLoopBound(links, eventLoop: eventLoop)
            }.get()
            while !left.isEmpty {
                let replies = left.map { tell($0, through: links) }
                left = zip(left, try await EventLoopFuture.whenAllSucceed(replies, on: eventLoop).get())
                    .filter { !$1 }.map(\.0)
                try await Task.sleep(for: Self.interval)
            }
        } catch is CancellationError {
        } catch {
            log.warning("the other members cannot be told", metadata: ["error": "\(error)"])
        }
    }

    private func tell(_ member: PeerAddress, through links: NIOLoopBound<PeerLinks>) -> EventLoopFuture<Bool> {
        let confirmed = links.eventLoop.makePromise(of: Bool.self)
        links.eventLoop.execute { [body = record.successor.bytes] in
            links.value.exchange(body, path: Self.path, with: member, timeout: Self.interval * 2) {
                confirmed.succeed((try? $0.get().status) == 204)
            }
        }
        return confirmed.futureResult
    }
}

/// Refuses every call of the API, in the protocol of its service.
final class SupersededFront: HTTPRequestHandler {
    private let refusals: RelayRefusals = RelayRefusals(seed: .random(in: .min ... .max))
    private let reason: String
    private let fallback: (any HTTPRequestHandler)?

    /// `fallback` has the admin endpoints, if they have no listener of their own.
    init(_ record: Superseded, fallback: (any HTTPRequestHandler)?) {
        (reason, self.fallback) = (record.reason, fallback)
    }

    func handle(_ request: HTTPRequest, _ reply: any HTTPReply) {
        if let fallback, request.header("x-amz-target") == nil, AdminRoutes.route(of: request) != nil {
            return fallback.handle(request, reply)
        }
        // The client then resolves the name again for its retry.
        reply.carrier?.endSoon()
        reply.send(refusals.response(.superseded(reason), to: request, .api))
    }
}
