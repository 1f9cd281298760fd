import EventModel
import NIOCore
import NodeSettings
import Replication
import TLS
import Transport

extension RunningNode {
    /// How long the others may take to answer.
    private static let patience = Duration.seconds(5)

    /// Why the other members do not let this node change; nil if they do.
    func obstacle(to change: CellChange, _ configuration: NodeConfiguration) async -> String? {
        guard change == .lone else {
            do {
                return try await obstacle(toCellOf: configuration)
            } catch {
                return "\(error)"
            }
        }
        let status = try? await eventLoop.submit { [core] in core.value.admin.cellStatus?() }.get()
        return status.flatMap { CellChange.obstacle($0) }
    }

    private func obstacle(toCellOf configuration: NodeConfiguration) async throws -> String? {
        guard let cell = configuration.cellMembers, let domain = configuration.cluster?.trustDomain,
            let certificates = try configuration.openPeerCertificates(),
            let own = certificates.ownChain.first.flatMap({ NodeIdentity($0.identity, trustDomain: domain) })
        else { return "a cell needs `cell.members`, `trustDomain` and `peers`" }
        let tls = try certificates.makeContext(
            role: .client,
            verification: .required,
            minimumVersion: .tls13,
            applicationProtocols: .http2
        )
        let identities = CellIdentities(own: own, trustDomain: domain)
        let answered = eventLoop.makePromise(of: [CellGreeting].self)
        eventLoop.execute { [eventLoop] in
            let links = PeerLinks(eventLoop: eventLoop, tls: tls, settings: .cell, seed: .random(in: .min ... .max))
            CellGreeting.ask(cell, identities, through: links, timeout: Self.patience) { greetings in
                _ = links.close(within: .zero)
                answered.succeed(greetings)
            }
        }
        return CellChange.obstacle(try await answered.futureResult.get(), own.node, in: cell)
    }
}
