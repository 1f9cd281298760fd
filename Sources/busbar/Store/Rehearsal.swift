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

/// The temporary directory in which one cell is rehearsed, and its isolated node (decision 75).
final class Rehearsal: RehearsalMachine {
    private let scratch: RehearsalDirectory
    private let files: RecoverySteps
    private let node: IsolatedNode

    var steps: any RecoveryStepPort { files }
    private var layout: JoinLayout { files.layout }

    /// The bucket of `source` must be open only for reading.
    init(_ source: RecoverySource, address: String?, scratch parent: String?) throws {
        scratch = try RehearsalDirectory(in: parent)
        let layout: JoinLayout = JoinLayout(
            configuration: "\(scratch.path)/etc/\(source.kit.layout.instance).yaml",
            data: "\(scratch.path)/data",
            certificate: nil,
            key: nil,
            roots: nil
        )
        node = try IsolatedNode(layout, log: "\(scratch.path)/node.log")
        files = RecoverySteps(source, layout: layout, address: address, isolatedAs: node)
    }

    func remove() { scratch.remove() }

    func verifyStore() throws {
        let catalog: DecryptingCatalog = DecryptingCatalog(configuration: layout.configuration, backup: nil)
        if let finding = try StoreRepair(of: layout.data, catalog: catalog, now: .system).report.findings.first {
            throw RestoreFailure("the restored store is corrupt: \(finding.file): \(finding.detail)")
        }
    }

    func standIn(as name: String) throws { try files.changeFiles { try $0.standIn(as: name, now: .system) } }

    func renew(id: UInt64) throws {
        var promotion: NodePromotion = try files.promotion(in: nil)
        promotion.id = id
        try promotion.rehearse()
    }

    func serve() throws -> [String] {
        let configuration: NodeConfiguration = try files.node()
        let key: StoreKey? = try WrappedStoreKey.read(in: layout.data).map {
            try RootKeyCheck.open($0, with: layout.configuration)
        }
        let rows: Int = try OffsiteRestore.rehearseStart(of: configuration.store, reader: key.map(OffsiteBackup.reader))
        var standIn: FileHandle?
        defer { withExtendedLifetime(standIn) {} }
        if let holder: RootKeySource = configuration.encryption?.rootKey, holder.kind != RootKeySource.file("").kind {
            standIn = try replaceKeyHolder(of: key, in: configuration)
        }
        let accounts: Int = try node.serve(adminPort: configuration.admin?.port ?? 0)
        return [
            "The store opens, its checksums are right, and its \(rows) configuration rows can be read.",
            "The recovered node has served in isolation. Accounts: \(accounts)",
        ]
    }

    /// The node cannot reach Vault or KMS, which have just opened the store. It gets a root key that is only in this process's memory.
    private func replaceKeyHolder(of key: StoreKey?, in configuration: NodeConfiguration) throws -> FileHandle {
        let text: [UInt8] = Array(try SealingKey.generate().utf8)
        let descriptor: Int32 = busbar_memory_file(text, text.count)
        guard descriptor >= 0 else { throw RecoveryFailure("no key can be made: \(String(cString: strerror(errno)))") }
        let handle: FileHandle = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
        let file: String = "/proc/\(getpid())/fd/\(descriptor)"
        try files.changeFiles { try $0.setRootKey(file: file) }
        guard let key else { return handle }
        let wrapped: WrappedStoreKey = try RootKeyRing(EncryptionSettings(rootKey: .file(file)), proxy: ProxySettings())
            .wrap(key)
        let store: StandbyStore = try StandbyStore.open(configuration: configuration.store)
        defer { store.close() }
        try store.overwrite([ConfigurationChange(key: WrappedStoreKey.row, value: wrapped.encoded)])
        try store.persist()
        return handle
    }
}
