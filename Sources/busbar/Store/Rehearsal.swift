import AdminAPI
import ArgumentParser
import Backups
import CProcess
import EmbeddedStore
import EventModel
import Foundation
import NodeSettings
import NodeSupport
import Offsite
import RootKeys
import SansIO
import StorePorts

/// Takes the steps of a recovery in a temporary directory, up to a node that serves in isolation (decision 75).
final class Rehearsal {
    private let scratch: RehearsalDirectory
    private let steps: RecoverySteps
    private let node: IsolatedNode
    /// The accounts that the isolated node has served.
    private var accounts: Int = 0
    private var rows: Int = 0

    private var layout: JoinLayout { steps.layout }

    /// The bucket of `source` must be open only for reading.
    init(_ source: RecoverySource, address: String?, until: String?, scratch parent: String?) throws {
        let request: RecoveryProgress.Request = RecoveryProgress.Request(
            source: source.name,
            purpose: .rehearsal,
            address: address,
            until: until
        )
        let progress: RecoveryProgress = try source.begin(request)
        scratch = try RehearsalDirectory(in: parent)
        let layout: JoinLayout = JoinLayout(
            configuration: "\(scratch.path)/etc/\(source.kit.layout.instance).yaml",
            data: "\(scratch.path)/data",
            certificate: nil,
            key: nil,
            roots: nil
        )
        steps = RecoverySteps(source, layout: layout, progress: progress)
        node = try IsolatedNode(layout, log: "\(scratch.path)/node.log")
    }

    func join(_ group: GroupPart) { steps.group = group }

    /// `config` is the configuration of a node that records the result; by default that of this machine's node of the cell.
    func run(reportingTo config: String?) throws {
        let start: ContinuousClock.Instant = .now
        defer { scratch.remove() }
        print(steps.source.summary)
        while let step: Recovery.Step = steps.progress.recovery.next {
            try perform(step)
            try steps.progress.recovery.finish(.done)
        }
        let seconds: Int64 = (ContinuousClock.now - start).components.seconds + 1
        let time: String = steps.report.map { CivilTime($0.time).iso8601 } ?? ""
        print("The rehearsal has restored the state of \(time) within \(seconds) s.")
        print("The store opens, its checksums are right, and its \(rows) configuration rows can be read.")
        print("The recovered node has served in isolation. Accounts: \(accounts)")
        for line in steps.progress.recovery.warnings + steps.lostPeers { print("Warning: \(line).") }
        print("The rehearsal has passed.")
        record(at: config)
    }

    private func perform(_ step: Recovery.Step) throws {
        switch step {
        case .install:
            var files: RecoveryKit = try steps.plannedFiles()
            try files.isolate(adminToken: node.token, freePort: node.reservePort)
            try IsolatedNode.mark(layout.data)
            _ = try files.overwrite(asCaller: true)
        case .restore:
            try steps.restore()
            try verifyStore()
        case .issue: try steps.issue()
        case .standIn: try steps.changeFiles { try $0.standIn(as: steps.progress.recovery.freshName, now: .system) }
        case .check: try steps.check()
        case .promote: try steps.promotion(in: nil).rehearse()
        case .serve: try serve()
        case .enroll, .stopOriginal: preconditionFailure("a rehearsal asks nobody")
        }
    }

    private func verifyStore() throws {
        let catalog: DecryptingCatalog = DecryptingCatalog(configuration: steps.config, backup: nil)
        if let finding = try StoreRepair(of: layout.data, catalog: catalog, now: .system).report.findings.first {
            throw RestoreFailure("the restored store is corrupt: \(finding.file): \(finding.detail)")
        }
    }

    private func serve() throws {
        let configuration: NodeConfiguration = try steps.node()
        let key: StoreKey? = try WrappedStoreKey.read(in: layout.data).map {
            try RootKeyCheck.open($0, with: steps.config)
        }
        rows = try OffsiteRestore.rehearseStart(of: configuration.store, reader: key.map(OffsiteBackup.reader))
        var standIn: FileHandle?
        defer { withExtendedLifetime(standIn) {} }
        if let holder: RootKeySource = configuration.encryption?.rootKey, holder.kind != RootKeySource.file("").kind {
            standIn = try replaceKeyHolder(of: key, in: configuration)
        }
        accounts = try node.serve(adminPort: configuration.admin?.port ?? 0)
    }

    /// The node cannot reach Vault or KMS, which have just opened the store. It gets a root key that is only in this process's memory.
    private func replaceKeyHolder(of key: StoreKey?, in configuration: NodeConfiguration) throws -> FileHandle {
        let text: [UInt8] = Array(try SealingKey.generate().utf8)
        let descriptor: Int32 = busbar_memory_file(text, text.count)
        guard descriptor >= 0 else { throw RecoveryFailure("no key can be made: \(String(cString: strerror(errno)))") }
        let handle: FileHandle = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
        let file: String = "/proc/\(getpid())/fd/\(descriptor)"
        try steps.changeFiles { try $0.setRootKey(file: file) }
        guard let key else { return handle }
        let wrapped: WrappedStoreKey = try RootKeyRing(EncryptionSettings(rootKey: .file(file)), proxy: ProxySettings())
            .wrap(key)
        let store: StandbyStore = try StandbyStore.open(configuration: configuration.store)
        defer { store.close() }
        try store.overwrite([ConfigurationChange(key: WrappedStoreKey.row, value: wrapped.encoded)])
        try store.persist()
        return handle
    }

    /// Tells a node of the cell on this machine. Any other machine has no credentials for the admin API.
    private func record(at config: String?) {
        let kit: RecoveryKit = steps.source.kit
        let now: String = CivilTime(Timestamp.system).iso8601
        let candidates: [String?] = [
            config, ProcessInfo.processInfo.environment["BUSBAR_CONFIG"], kit.configuration.path,
        ]
        var reason: String = ""
        for file in candidates.compactMap({ $0 }).filter(RecoveryKit.exists).prefix(1) {
            do {
                let input: RehearsalInput = try .with {
                    $0.time = now
                    $0.cell = kit.cell
                }
                try AdminOptions.parse(["--config", file]).client(nil).call(\.noteRehearsal, input)
                return print("`busbar doctor` now shows that.")
            } catch {
                reason = " This machine's node was not told: \(error)"
            }
        }
        print(
            "To let `busbar doctor` show that, run `busbar kit rehearsed \(now)` on a member of \(kit.cell).\(reason)"
        )
    }
}
