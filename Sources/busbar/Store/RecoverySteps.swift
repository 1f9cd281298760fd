import Backups
import EmbeddedStore
import EventModel
import Foundation
import Membership
import NodeSettings
import NodeSupport
import Offsite
import SansIO
import ServiceKit
import StorePorts
import TLS

/// The files and the store of a cell that is being recovered or rehearsed.
final class RecoverySteps: RecoveryStepPort {
    let source: RecoverySource
    let layout: JoinLayout
    let address: String?
    /// The node of a rehearsal.
    private let isolated: IsolatedNode?

    var certificates: any CertificatePort { OpenSSLCertificates() }
    var configurationName: String { config }
    private var config: String { layout.configuration }
    private var isRehearsal: Bool { isolated != nil }

    init(_ source: RecoverySource, layout: JoinLayout, address: String?, isolatedAs node: IsolatedNode?) {
        self.source = source
        self.layout = layout
        self.address = address
        isolated = node
    }

    /// The files for this machine, in memory.
    func plannedFiles(_ setup: RecoverySetup) throws -> RecoveryKit {
        var files: RecoveryKit = source.files
        let kit: RecoveryKit = source.kit
        try files.relocate(to: layout, trusting: kit)
        try files.standAlone()
        if !setup.cells.isEmpty { try files.setGroup(setup.cells, without: setup.removed) }
        if let seed: NodeEndpoint = setup.seed { try files.addSeed(seed) }
        if let address {
            if try files.setting(["peers", "port"]) != nil { _ = try files.move(to: address, now: .system) }
            if !isRehearsal { try files.rebindListeners(to: address) }
        }
        if let issuer: NodeEndpoint = setup.issuer { try files.addIssuer(issuer) }
        guard case .bucket(let backup) = source.place, !isRehearsal else { return files }
        var bucket: BucketSettings = backup.settings
        if let roots: String = bucket.roots {
            bucket.roots = bucketRoots
            files.files.removeAll { $0.path == bucketRoots }
            files.files.append(
                RecoveryKit.File(
                    bucketRoots,
                    Data(try kit.withFiles { try TextFile.read(roots, limit: .document) }.utf8)
                )
            )
        }
        try files.useCredentials(of: bucket)
        return files
    }

    func install(_ setup: RecoverySetup) throws {
        var files: RecoveryKit = try plannedFiles(setup)
        if let isolated {
            try files.isolate(adminToken: isolated.token, freePort: isolated.reservePort)
            try IsolatedNode.mark(layout.data)
            _ = try files.overwrite(asCaller: true)
            return
        }
        for line in try files.overwrite(asCaller: false) { print(line) }
        try source.kit.record(beside: layout)
        print("Wrote \(config) and its files.")
    }

    func listCells(of setup: RecoverySetup) throws {
        try changeFiles { try $0.setGroup(setup.cells, without: setup.removed) }
    }

    private var bucketRoots: String { layout.beside("recovered-bucket.pem") }

    /// The opened bucket for the installed configuration; nil for a directory.
    func backup() throws -> OffsiteBackup? {
        guard case .bucket(let opened) = source.place else { return nil }
        return try OffsiteBackup(opened, config: config, roots: opened.settings.roots.map { _ in bucketRoots })
    }

    func installed() throws -> RecoveryKit { try RecoveryKit.installed(at: config) }

    /// The installed configuration, which may name a certificate that is yet to be replaced.
    func node() throws -> NodeConfiguration { try installed().reading().configuration }

    func restore(until time: Timestamp?, homesElsewhere: [AccountID: String]) throws -> RestoredTimes {
        let node: NodeConfiguration = try node()
        let from: RestorePipeline.Source = try backup().map { .bucket($0) } ?? .directory(source.name, log: nil)
        var pipeline = RestorePipeline(from, into: layout.data, node: node, consent: source.consent)
        pipeline.config = config
        pipeline.kit = source.kit
        pipeline.readsBucket = source.hasBucket && !isRehearsal
        pipeline.bucket = source.options
        pipeline.until = time
        pipeline.homesElsewhere = homesElsewhere
        let report: RestoreReport = try pipeline.run()
        // Only the caller may be able to read a directory's backup.
        if case .directory = source.place {
            try RecoveryDirectory(path: layout.data).giveToOwner()
            if try source.files.omittedIdentityFile() != nil { try writeIdentityFile(of: node) }
        }
        if !isRehearsal { for line in report.lines { print(line) } }
        return RestoredTimes(data: report.time, access: report.accessTime)
    }

    /// Takes it from the store, as the restore from a bucket does.
    private func writeIdentityFile(of node: NodeConfiguration) throws {
        let owner: DataOwner = try DataOwner(of: layout.data)
        defer { owner.end() }
        let store: StandbyStore = try StandbyStore.open(configuration: node.store)
        defer { store.close() }
        let warn: (String) -> Void = { StandardStreams.say("warning: \($0)") }
        try NodeAdaptation(node, wrapped: nil, opens: { _ in true }, warn: warn).updateIdentityFile(from: store)
    }

    func acquaintances() throws -> Acquaintances {
        let node: NodeConfiguration = try node()
        let owner: DataOwner = try DataOwner(of: layout.data)
        defer { owner.end() }
        let store: StandbyStore = try StandbyStore.open(configuration: node.store)
        defer { store.close() }
        let own: CellIdentity? = node.cluster.map { CellIdentity(authority: $0.trustDomain, cell: node.cell) }
        let isOfDirectory: Bool = if case .directory = source.place { true } else { false }
        let lacksEnrollments: Bool = isOfDirectory && node.cluster?.enrollment != nil
        return try Acquaintances(in: store, own: own, lacksEnrollments: lacksEnrollments)
    }

    /// Changes the installed files.
    func changeFiles(_ change: (inout RecoveryKit) throws -> Void) throws {
        var files: RecoveryKit = try installed()
        let former: RecoveryKit = files
        try change(&files)
        // The others may differ on disk, where a rotation has replaced their secrets.
        files.files.removeAll(where: former.files.contains)
        try files.update(asCaller: isRehearsal)
    }

    func resolve(_ host: String) -> String? { CellFounding.ipAddress(of: host) }

    func nodeAuthority() throws -> Certificate? { try installed().nodeAuthority() }

    func issue(as name: String) throws { try changeFiles { try $0.issue(as: name, now: .system) } }

    func promotion(in backup: OffsiteBackup?) throws -> NodePromotion {
        let environment: [String: String] = TenantFiles.environment(ProcessInfo.processInfo.environment, beside: config)
        let node: NodeConfiguration = try LoadedConfiguration(config, environment: environment).configuration
        var promotion: NodePromotion = NodePromotion(node, backup: backup, config: config)
        promotion.kit = source.kit
        promotion.gains = source.consent
        return promotion
    }

    func obstacles() throws -> [String] {
        do {
            let promotion: NodePromotion = try promotion(in: nil)
            return try promotion.obstacles() + uploadObstacles(of: promotion)
        } catch let invalid as ConfigurationFile.Invalid {
            return invalid.problems
        }
    }

    /// Why the promotion could not make the source the node's offsite backup.
    private func uploadObstacles(of promotion: NodePromotion) throws -> [String] {
        guard case .bucket(let backup) = source.place else { return [] }
        let settings: StoredSettings = try promotion.storedSettings()
        do {
            _ = try source.kit.withFiles {
                try settings.relocating(to: backup.settings, for: promotion.node, now: .system)
            }
            return []
        } catch {
            return ["it could not upload to \(backup.url): \(error)"]
        }
    }
}
