import AdminAPI
import EventModel
import Foundation
import NIOCore
import NodeSettings
import NodeSupport
import Replication
import TLS
import Transport

extension RunningNode {
    /// How long the others may take to answer.
    private static let patience = Duration.seconds(5)

    /// What a configuration file would make of this node; nil if it remains what it is. Reads files.
    package func plan(for reading: ConfigurationFile.Reading) -> CellChange.Plan? {
        guard let change = CellChange(from: configuration, to: reading) else { return nil }
        let (ports, environment) = (listeners.ports(configuration), ProcessInfo.processInfo.environment)
        let obstacle = change.obstacle(in: reading, after: configuration, ports: ports, environment: environment)
        return CellChange.Plan(change: change, configuration: reading.configuration, obstacle: obstacle)
    }

    /// Has the node become something else after a reload, unless something is in the way.
    package func decide(_ plan: CellChange.Plan, file: String, _ report: inout ReloadReport) async {
        var reason = report.refused.isEmpty ? plan.obstacle : "first correct what is refused"
        if reason == nil { reason = await obstacle(to: plan.change, plan.configuration) }
        if let reason {
            report.refused.append(.init(file: file, reason: plan.change.refusal(reason)))
        } else {
            report.applied.append("cell.members: \(plan.change)")
            // The new image reads everything.
            report.needsRestart = []
            report.change = plan.change
        }
    }

    /// Why the other members do not let this node change; nil if they do.
    private func obstacle(to change: CellChange, _ configuration: NodeConfiguration) async -> String? {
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
