import AccessPolicy
import AccountMigration
import AdminAPI
import Assembly
import Authorization
import Backups
import Cluster
import EmbeddedStore
import Enrollment
import EventModel
import Foundation
import Logging
import NIOCore
import NodeCluster
import NodeSettings
import NodeSupport
import Replication
import Router
import SansIO
import ServiceKit
import TLS

extension NodeCore {
    /// Puts the stored guardrails in force, before the node serves or delivers. The fleet of a node with peers has loaded them.
    func openGuardrails(log: Logger) -> EventLoopFuture<Void> {
        let keeper: GuardrailKeeper =
            fleet?.plane.guardrails
            ?? GuardrailKeeper(
                certificates: OpenSSLCertificates(),
                store: store,
                side: side,
                clock: router.clock,
                log: TrustLog(log)
            )
        if fleet == nil { keeper.hosted = { [weak router] in router?.declaredPlace(of: $0) ?? .unknown } }
        keeper.onChange = { [weak keeper, weak decider = router.decider, gate = cluster?.forwarder.gate] in
            gate?.guardrailsChanged()
            if let keeper { decider?.enforce(keeper.book.guardrails, places: keeper) }
        }
        keeper.onChange()
        let prerequisites: GuardrailPrerequisites = GuardrailPrerequisites(keeper)
        router.durableServices.add(prerequisites)
        parts.moves.require(CellRequirement(prerequisitesOf: prerequisites))
        GuardrailEndpoints(keeper, node: parts).serve(admin.routes)
        let loaded: EventLoopPromise<Void> = shard.makePromise()
        let finish: ((any Error)?) -> Void = { error in
            if let error { loaded.fail(error) } else { loaded.succeed(()) }
        }
        if fleet == nil { keeper.load(completion: finish) } else { adoptFirstGuardrails(keeper, completion: finish) }
        return loaded.futureResult
    }

    /// Learns the changes that a stopped cell or edge has missed, before it serves or delivers.
    func catchUpWithGuardrails() -> EventLoopFuture<Void> {
        // A member that has followed a leader has what that one had, and a failover must be quick.
        let isFailover: Bool = (board?.status.changesOfActive ?? 0) > 0
        guard let fleet, !isFailover, !Isolation.isOn else { return shard.makeSucceededVoidFuture() }
        let done: EventLoopPromise<Void> = shard.makePromise()
        side.run { [data = configuration.dataDirectory] in
            // `recover` and `cell go-alone` leave this record. One that cannot be read is reported when the kits start.
            do { return try RecoveryProgress(in: data) != nil } catch { return true }
        } then: { hasGoneBack in
            fleet.plane.guardrails.catchUp(hasGoneBack: hasGoneBack) { done.succeed(()) }
        }
        return done.futureResult
    }

    /// Moves the guardrails that `busbar join` has brought into the store.
    private func adoptFirstGuardrails(_ keeper: GuardrailKeeper, completion: @escaping ((any Error)?) -> Void) {
        let path: String = "\(configuration.dataDirectory)/\(EdgeInstaller.guardrailsFile)"
        guard FileManager.default.fileExists(atPath: path) else { return completion(nil) }
        let statements: [RegistryStatement]
        do {
            statements = try RecordCoding.decode([RegistryStatement].self, from: Array(TextFile.read(path).utf8))
        } catch {
            return completion(JoinFailure("the guardrails in \(path) cannot be read: \(error). Enroll the edge again"))
        }
        keeper.adopt(statements) { error in
            if let error { return completion(error) }
            do { try FileManager.default.removeItem(atPath: path) } catch { return completion(error) }
            completion(nil)
        }
    }
}
