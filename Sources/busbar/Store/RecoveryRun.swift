import AdminAPI
import ArgumentParser
import Backups
import EmbeddedStore
import Enrollment
import EventModel
import Foundation
import NodeSettings
import NodeSupport
import Offsite
import SansIO
import TLS

/// The configuration, the data directory and the systemd unit of a cell that `busbar recover` brings to this machine.
final class RecoveryRun: RecoveryMachine {
    private let files: RecoverySteps
    private let bucket: BucketOptions
    private let directory: RecoveryDirectory
    private var stop: PlannedStop?

    private static let startLimit: Duration = .seconds(120)
    private static let followUpLimit: Duration = .seconds(20)

    private var layout: JoinLayout { files.layout }
    private var unit: String { "busbar@\(layout.instance)" }
    private var startCommand: [String] { ["systemctl", "enable", "--now", unit] }

    init(_ source: RecoverySource, layout: JoinLayout, address: String?, bucket: BucketOptions) {
        files = RecoverySteps(source, layout: layout, address: address, isolatedAs: nil)
        self.bucket = bucket
        directory = RecoveryDirectory(path: layout.data)
    }

    var steps: any RecoveryStepPort { files }
    var dataName: String { layout.data }

    var startAdvice: String {
        "Start the node with `\(startCommand.joined(separator: " "))`, or `busbar serve --config \(layout.configuration)`."
    }

    func exclusively(_ work: () throws -> Void) throws {
        let lock: FileHandle = try layout.lockFolder(against: "another `busbar recover` or `busbar init` is running")
        try withExtendedLifetime(lock, work)
    }

    func storedProgress() throws -> RecoveryProgress? { try RecoveryProgress(in: layout.data) }

    func save(_ progress: RecoveryProgress) throws { try progress.write(in: layout.data) }

    func content() throws -> RecoveryContent { try directory.content(for: files.source.name) }

    func marker() throws -> Unpromoted? { try Unpromoted(in: layout.data) }

    func isSuperseded() throws -> Bool { try Superseded(in: layout.data) != nil }

    func requireStopped() throws { try directory.requireStopped() }

    func requireFreePorts(for setup: RecoverySetup) throws {
        let planned: RecoveryKit = try files.plannedFiles(setup)
        // The kernel lets only the user of the other cells share their ports.
        let hasOthers: Bool = try planned.groupCells().contains {
            $0 != planned.cell && RecoveryKit.exists("\(layout.folder)/\($0).yaml")
        }
        let listeners: [NodeConfiguration.Listener] = try planned.reading().configuration.allListeners
        let problems: [String] = AddressCheck.takenPorts(of: listeners.filter { !$0.isShared || !hasOthers })
        guard let taken: String = problems.first(where: { $0.contains(String(cString: strerror(EADDRINUSE))) }) else {
            return
        }
        throw RecoveryFailure("the node \(taken). Nothing was changed; stop the process that has the port")
    }

    func displacedFiles(by setup: RecoverySetup) throws -> [String] { try files.plannedFiles(setup).displacedFiles }

    func hasAddress(_ ipAddress: String) -> Bool { !AddressCheck.lacks(ipAddress) }

    func stopNode() throws {
        guard ChildCommand.succeeds(["systemctl", "stop", unit]) else {
            throw RecoveryFailure("`systemctl stop \(unit)` failed; stop the node, and run this command again")
        }
    }

    func endFollower() throws { if try marker() != nil { try directory.endFollower() } }

    func setAside() throws -> String? { try StoreSwap(data: layout.data).setEverythingAside() }

    func beginSwitch(_ request: SwitchRequest) { stop = PlannedStop(request) }

    func sustainSwitch() { stop?.keepAsking() }

    func endSwitch() { stop = nil }

    func hasBucket() throws -> Bool {
        try bucket.isGiven || StoredSettings(storeIn: layout.data).offsite(for: files.promotion(in: nil).node) != nil
    }

    func promote(id: UInt64) throws -> CellPromotion.Outcome? {
        var promotion: NodePromotion = try files.promotion(in: files.backup())
        promotion.id = id
        promotion.options = bucket
        return try RecoveryThread.wait(for: promotion.run)
    }

    func promoteWithoutBucket() throws -> CellPromotion.Outcome { try files.promotion(in: nil).runWithoutBucket() }

    func beginAddressChange() throws {
        guard let host: String = files.address?.canonicalHost,
            let ipAddress: String = CellFounding.ipAddress(of: host)?.canonicalHost,
            try files.installed().hasListenerCertificate
        else { return }
        var original: RecoveryKit = files.source.files
        let former: [String] = try original.setHost(host).former.map(\.canonicalHost)
        guard !former.contains(host) else { return }
        // Names stay, because clients may follow them to this machine.
        let lost: [String] = former.filter { $0.isAddress && $0 != ipAddress }.sorted()
        var pending: PendingAddress = PendingAddress(host: host, ipAddress: ipAddress, former: lost, others: [])
        // The node has never run with another configuration, so it needs no restart.
        pending.isLoaded = true
        try pending.write(in: layout.data)
    }

    func startNode(named name: String) throws {
        _ = StandardStreams.flush()
        guard ChildCommand.succeeds(startCommand) else {
            throw RecoveryFailure("\(unit) has not started. The recovery is complete; see `journalctl -u \(unit)`")
        }
        let client: AdminClient = try AdminOptions.parse(["--config", layout.configuration]).client(nil)
        let deadline: ContinuousClock.Instant = .now + Self.startLimit
        while try client.ifAvailable(\.kits) == nil {
            guard .now < deadline else {
                throw RecoveryFailure("\(name) does not serve yet; `busbar doctor` shows why")
            }
            Thread.sleep(forTimeInterval: 0.2)
        }
        print("\(name) serves \(files.source.cell).")
        for line in try KitCommand.awaitPending(at: client, within: Self.followUpLimit) {
            StandardStreams.say("note: the node is still \(line)")
        }
    }

    func completeAddressChange(isServing: Bool) throws -> String? {
        guard let pending: PendingAddress = try PendingAddress.read(in: layout.data),
            pending.host == files.address?.canonicalHost
        else { return nil }
        let arguments: [String] = [pending.host, "--config", layout.configuration]
        if isServing {
            do {
                let limit: [String] = ["--timeout", "\(Self.followUpLimit.components.seconds)"]
                try RecoveryThread.wait { try await SetAddressCommand.parse(arguments + limit).run() }
                return nil
            } catch {
                StandardStreams.say("warning: the node has no certificate for its address yet: \(error)")
            }
        }
        return "TLS clients refuse this node at \(pending.host), because its certificate is that of the lost machine. "
            + "When the node and the issuing cell serve, run `busbar cell set-address \(arguments.joined(separator: " "))`. "
            + "Then send clients here, and add members with `busbar cell invite`."
    }
}

/// The enrollment with the kit's recovery credential.
extension RecoveryRun {
    private var unenrollable: RecoveryFailure {
        RecoveryFailure("the node cannot enroll with this kit and \(layout.configuration)")
    }

    func makeKeys() throws -> NodeKeys { try NodeKeys() }

    func registrar() throws -> Registrar {
        let node: NodeConfiguration = try files.node()
        guard let found: Registrar = node.cluster?.peers.registrar ?? node.cluster?.uplink?.registrar else {
            throw unenrollable
        }
        return found
    }

    func enroll(_ order: RecoveryOrder, keys: NodeKeys, at listeners: [NodeEndpoint]) throws {
        guard let secret: KitSecret = files.source.kit.secret else { throw unenrollable }
        let client: JoinClient = try joinClient(for: order.role)
        let issuer: String = try registrar().cell
        let apiKey: String? = try order.role == .node && files.installed().hasListenerCertificate ? keys.api : nil
        let credentials: NodeCredentialSet = try RecoveryThread.wait {
            try await client.recover(
                order,
                key: secret.credentialKey,
                peerKey: keys.peer,
                apiKey: apiKey,
                at: listeners,
                registrar: issuer
            )
        }
        try files.changeFiles { try $0.take(credentials, for: keys, as: order.node) }
    }

    func followRoots(for role: AuthorityKind, at listeners: [NodeEndpoint]) throws -> Bool {
        guard let authority: Certificate = try files.installed().peerAuthority() else { return false }
        let client: JoinClient = try joinClient(for: role)
        let found: String? = try RecoveryThread.wait {
            try await client.roots(for: role, signedBy: authority, at: listeners)
        }
        guard let found else { return false }
        try files.changeFiles { try $0.add(roots: found) }
        return true
    }

    private func joinClient(for role: AuthorityKind) throws -> JoinClient {
        let node: NodeConfiguration = try files.node()
        guard let authorities: [String] = node.cluster?.peers.certificateFiles.authorityFiles else {
            throw unenrollable
        }
        let roots: CertificateFiles =
            CertificateFiles(certificateChainFile: nil, privateKeyFile: nil, authorityFiles: authorities)
        return try JoinClient(trusting: CertificateStore(files: roots), proxy: role == .edge ? node.proxy : nil)
    }
}
