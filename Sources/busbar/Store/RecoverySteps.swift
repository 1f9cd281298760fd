import ArgumentParser
import Backups
import EmbeddedStore
import Enrollment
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

/// Why a recovered node would not serve, in several lines.
struct RecoveryObstacles: MultilineError, CustomStringConvertible {
    let description: String

    init(_ title: String, _ reasons: [String], advice: [String] = []) {
        description = ([title] + reasons.map { "  - \($0)" } + advice).map { TerminalText.escaped($0) }.joined(
            separator: "\n"
        )
    }
}

/// Performs the steps that a recovery and a rehearsal share. `Recovery` decides which are taken (decision 75).
final class RecoverySteps {
    let source: RecoverySource
    let layout: JoinLayout
    var progress: RecoveryProgress
    /// An enrollment listener that the operator has named.
    var issuer: NodeEndpoint?
    /// Nil for a cell that is recovered without a group.
    var group: GroupPart?
    /// Nil until this run has restored.
    private(set) var report: RestoreReport?
    private(set) var acquaintances: Acquaintances?

    var config: String { layout.configuration }
    private var isRehearsal: Bool { progress.recovery.purpose == .rehearsal }

    init(_ source: RecoverySource, layout: JoinLayout, progress: RecoveryProgress) {
        self.source = source
        self.layout = layout
        self.progress = progress
    }

    /// The files for this machine, in memory.
    func plannedFiles() throws -> RecoveryKit {
        var files: RecoveryKit = source.files
        let kit: RecoveryKit = source.kit
        try files.relocate(to: layout, trusting: kit)
        try files.standAlone()
        if let group { try files.setGroup(group.names) }
        if let seed: NodeEndpoint = group?.seed { try files.addSeed(seed) }
        if let address: String = progress.request.address {
            if try files.setting(["peers", "port"]) != nil { _ = try files.move(to: address, now: .system) }
            if !isRehearsal { try files.rebindListeners(to: address) }
        }
        if let issuer { try files.addIssuer(issuer) }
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

    private var bucketRoots: String { layout.beside("recovered-bucket.pem") }

    /// The opened bucket for the installed configuration; nil for a directory.
    func backup() throws -> OffsiteBackup? {
        guard case .bucket(let opened) = source.place else { return nil }
        return try OffsiteBackup(opened, config: config, roots: opened.settings.roots.map { _ in bucketRoots })
    }

    /// The installed configuration, which may name a certificate that is yet to be replaced.
    func node() throws -> NodeConfiguration { try RecoveryKit.installed(at: config).reading().configuration }

    func restore() throws {
        let node: NodeConfiguration = try node()
        let from: RestorePipeline.Source = try backup().map { .bucket($0) } ?? .directory(source.name, log: nil)
        var pipeline: RestorePipeline = RestorePipeline(from, into: layout.data, node: node)
        pipeline.config = config
        pipeline.kit = source.kit
        pipeline.until = progress.request.until.flatMap { Timestamp(rfc3339: $0) }
        report = try pipeline.run()
        progress.backupTime = report?.accessTime.milliseconds
        // Only the caller may be able to read a directory's backup.
        if case .directory = source.place {
            try RecoveryDirectory(path: layout.data).giveToOwner()
            if try source.files.omittedIdentityFile() != nil { try writeIdentityFile(of: node) }
        }
        try readAcquaintances()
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

    func readAcquaintances() throws {
        let node: NodeConfiguration = try node()
        let owner: DataOwner = try DataOwner(of: layout.data)
        defer { owner.end() }
        let store: StandbyStore = try StandbyStore.open(configuration: node.store)
        defer { store.close() }
        let own: CellIdentity? = node.cluster.map { CellIdentity(authority: $0.trustDomain, cell: node.cell) }
        let isOfDirectory: Bool = if case .directory = source.place { true } else { false }
        let lacksEnrollments: Bool = isOfDirectory && node.cluster?.enrollment != nil
        acquaintances = try Acquaintances(in: store, own: own, lacksEnrollments: lacksEnrollments)
    }

    /// Changes the installed files.
    func changeFiles(_ change: (inout RecoveryKit) throws -> Void) throws {
        var files: RecoveryKit = try RecoveryKit.installed(at: config)
        let former: RecoveryKit = files
        try change(&files)
        // The others may differ on disk, where a rotation has replaced their secrets.
        files.files.removeAll(where: former.files.contains)
        try files.update(asCaller: isRehearsal)
    }

    func issue() throws { try changeFiles { try $0.issue(as: progress.recovery.freshName, now: .system) } }

    /// Leaves the lost machine's address to `busbar cell set-address`, if the node has kept a certificate that names it.
    func beginAddressChange() throws {
        guard progress.recovery.subject.issuer == .nodeAuthority, !progress.recovery.isRenamed,
            let host: String = progress.request.address?.canonicalHost,
            let ipAddress: String = CellFounding.ipAddress(of: host)?.canonicalHost,
            try RecoveryKit.installed(at: config).hasListenerCertificate
        else { return }
        var files: RecoveryKit = source.files
        let former: [String] = try files.setHost(host).former.map(\.canonicalHost)
        guard !former.contains(host) else { return }
        // Names stay, because clients may follow them to this machine.
        let lost: [String] = former.filter { $0.isAddress && $0 != ipAddress }.sorted()
        var pending: PendingAddress = PendingAddress(host: host, ipAddress: ipAddress, former: lost, others: [])
        // The node has never run with another configuration, so it needs no restart.
        pending.isLoaded = true
        try pending.write(in: layout.data)
    }

    func promotion(in backup: OffsiteBackup?) throws -> NodePromotion {
        let environment: [String: String] = TenantFiles.environment(ProcessInfo.processInfo.environment, beside: config)
        let node: NodeConfiguration = try LoadedConfiguration(config, environment: environment).configuration
        var promotion: NodePromotion = NodePromotion(node, backup: backup, config: config)
        promotion.id = progress.recovery.incarnationID
        promotion.kit = source.kit
        return promotion
    }

    func check() throws {
        var obstacles: [String]
        do {
            let promotion: NodePromotion = try promotion(in: nil)
            obstacles = try promotion.obstacles() + uploadObstacles(of: promotion)
        } catch let invalid as ConfigurationFile.Invalid {
            obstacles = invalid.problems
        }
        if !source.hasEscrow, !isKitLater,
            let authority: Certificate = try RecoveryKit.installed(at: config).nodeAuthority(),
            try acquaintances?.hasReplaced(authority, using: OpenSSLCertificates()) == true
        {
            obstacles.append("the node CA was replaced after the kit was written; use a later kit")
        }
        guard !obstacles.isEmpty else { return }
        let recovery: Recovery = progress.recovery
        var advice: [String] = ["Nothing is superseded. Correct \(config) or its files, and run the command again."]
        if [.nodeAuthority, .edgeAuthority].contains(recovery.subject.issuer), !recovery.isRenamed {
            advice.append(
                "For a new certificate, invite \(recovery.node) again at the issuing cell, and run `busbar join` here."
            )
        }
        let title: String = "the recovered node would not serve:"
        throw RecoveryObstacles(title, recovery.warnings + obstacles, advice: isRehearsal ? [] : advice)
    }

    /// Whether the kit was written after the backup. If their CAs differ, the kit then has the later one.
    private var isKitLater: Bool {
        guard let written: Timestamp = Timestamp(rfc3339: source.kit.written), let time: Int64 = progress.backupTime
        else { return false }
        return written.milliseconds > time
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

    /// A line for each peer that would not find the cell at this machine's address.
    var lostPeers: [String] {
        guard let acquaintances else { return [] }
        let address: String? = progress.request.address
        let own: String? = address.flatMap(CellFounding.ipAddress)
        let resolving: [String] =
            own.map { ip in [ip] + acquaintances.announcedHosts.filter { CellFounding.ipAddress(of: $0) == ip } } ?? []
        let place: String = address.map { "at \($0)" } ?? "at a new address"
        return acquaintances.lostPeers(at: address, resolving: resolving).compactMap { peer in
            guard group?.companions.contains(peer.name) != true else { return nil }
            let remedy: String =
                peer.names.isEmpty ? "" : ". It does once \(peer.names.joined(separator: " or ")) points there"
            return "\(peer.name) would not find the cell \(place): \(peer.reason)\(remedy)"
        }
    }
}

/// The enrollment with the kit's recovery credential.
extension RecoverySteps {
    func enroll(followsRoots: Bool = true) async throws -> Recovery.Outcome {
        let files: RecoveryKit = try RecoveryKit.installed(at: config)
        let node: NodeConfiguration = try files.reading().configuration
        guard let secret: KitSecret = source.kit.secret, let cluster = node.cluster,
            let registrar = cluster.peers.registrar ?? cluster.uplink?.registrar
        else { throw RecoveryFailure("the node cannot enroll with this kit and \(config)") }
        let keys: NodeKeys = try progress.keys ?? NodeKeys()
        progress.keys = keys
        try progress.write(in: layout.data)
        let name: String = progress.recovery.freshName
        let isEdge: Bool = progress.recovery.subject.issuer == .edgeAuthority
        let address: String? = isEdge ? nil : progress.request.address
        var order: RecoveryOrder = RecoveryOrder(
            role: isEdge ? .edge : .node,
            cell: node.cell,
            node: name,
            hosts: [address].compactMap { $0 }
        )
        order.credential = source.credential
        order.formerCertificate = try source.files.peerCertificate()?.pem
        let learned: [NodeEndpoint] = (acquaintances?.hosts(of: registrar.cell) ?? []).flatMap { host in
            registrar.addresses.map { NodeEndpoint(host: host, port: $0.port) }
        }
        var seen: Set<NodeEndpoint> = []
        let endpoints: [NodeEndpoint] = ([issuer].compactMap { $0 } + learned + registrar.addresses)
            .filter { seen.insert($0).inserted }
        let roots: CertificateFiles = CertificateFiles(
            certificateChainFile: nil,
            privateKeyFile: nil,
            authorityFiles: cluster.peers.certificateFiles.authorityFiles
        )
        let client: JoinClient = try JoinClient(
            trusting: CertificateStore(files: roots),
            proxy: isEdge ? node.proxy : nil
        )
        let credentials: NodeCredentialSet
        do {
            credentials = try await client.recover(
                order,
                key: secret.credentialKey,
                peerKey: keys.peer,
                apiKey: try !isEdge && files.hasListenerCertificate ? keys.api : nil,
                at: endpoints,
                registrar: registrar.cell
            )
        } catch JoinError.refused(let reason) {
            return .issuerRefused(reason)
        } catch JoinError.unavailable(let reason) {
            return .issuerAway(reason)
        } catch JoinError.unverified(let reason, let listeners) {
            guard followsRoots, let authority = try files.peerAuthority(),
                let present = try await client.roots(for: order.role, signedBy: authority, at: listeners)
            else { return .issuerAway(reason) }
            try changeFiles { try $0.add(roots: present) }
            return try await enroll(followsRoots: false)
        }
        try changeFiles { try $0.take(credentials, for: keys, as: name) }
        progress.keys = nil
        return .done
    }
}
