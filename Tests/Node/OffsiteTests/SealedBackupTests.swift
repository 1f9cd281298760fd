import EmbeddedStore
import Foundation
import SansIO
import StorePorts
import TLS
import Testing

@testable import Backups
@testable import Offsite
@testable import RootKeys

/// Backups in directories of a real store whose kit is replaced.
@Suite final class SealedBackupTests {
    private let folder = NSTemporaryDirectory() + "busbar-sealed-" + UUID().uuidString
    private let turns = BlockingTurns()
    private let tools = BackupTools.system
    private let store: EmbeddedStore
    private let keyring: BackupKeyring
    private let old: RecipientKey
    private let new: RecipientKey
    /// It stands for all that the store key opens.
    private let marked = Array("readable with the store key".utf8)
    /// Files of no, exactly one, and several pieces.
    private let sizes = [0, 1 << 20, (2 << 20) + 1]

    init() throws {
        (old, new) = (try #require(tools.sealer.makeKey()), try #require(tools.sealer.makeKey()))
        try FileManager.default.createDirectory(atPath: folder + "/data", withIntermediateDirectories: true)
        var configuration = EmbeddedStoreConfiguration(directory: folder + "/data")
        (configuration.minimumFreeBytes, configuration.journalSegmentBytes) = (0, 1 << 16)
        store = try EmbeddedStore.open(configuration: configuration, changes: nil, executor: turns.add)
        keyring = BackupKeyring(store: store, cipher: OpenSSLCipher())
        _ = try turns.wait { store.recover(visit: { _ in }, completion: $0) }
        try turns.wait { keyring.add(recipient: old.publicKey, completion: $0) }
        try turns.wait { store.configure([ConfigurationChange(key: Escrow.row, value: marked)], completion: $0) }
        let record = IntakeRecord(acceptedAt: Timestamp(milliseconds: 1), event: marked, targets: [1])
        _ = try turns.wait { store.append([record], settling: [], completion: $0) }
    }

    deinit {
        _ = try? turns.wait { done in store.close { done(.success(())) } }
        try? FileManager.default.removeItem(atPath: folder)
    }

    private func replaceKit() throws {
        try turns.wait { keyring.replace(recipientsBy: new.publicKey, now: Timestamp(milliseconds: 5), completion: $0) }
    }

    private func backUp(_ name: String, rootKey: String, others: [String] = []) throws -> Backup {
        let row = ConfigurationChange(key: WrappedStoreKey.row, value: UploadScene.wrapped(by: rootKey)?.encoded)
        try turns.wait { store.configure([row], completion: $0) }
        let sealer = DirectorySealer(keys: keyring.shared) {
            UploadScene.wrapped(by: rootKey, secret: $0)?.encoded ?? []
        }
        let origin = BackupManifest.Origin(cell: "hub", node: "hub-1", version: "1")
        _ = try turns.wait { done in
            store.backUp(
                to: "\(folder)/\(name)",
                as: origin,
                including: others,
                sealing: { try sealer.seal(for: $0) },
                completion: done
            )
        }
        return try Backup(at: "\(folder)/\(name)")
    }

    private func key(of backup: Backup, kit: RecipientKey? = nil, rootKey: String? = nil) throws -> DirectoryKey? {
        try DirectoryKey.open(try #require(try backup.envelopes()), kit: kit, tools: tools) { bytes in
            let wrapped = try WrappedStoreKey(decoding: bytes)
            return wrapped.rootKey == rootKey ? Data(base64Encoded: wrapped.ciphertext).map { Array($0) } : nil
        }
    }

    private func open(_ backup: Backup) throws -> Backup {
        let key = try #require(try key(of: backup, kit: new))
        return try backup.opened(with: BackupSeal(key: key.key, envelopes: [], cipher: tools.cipher))
    }

    /// The folders and files at the top of a backup in which some bytes occur.
    private func places(of bytes: [UInt8], in backup: Backup) throws -> Set<String> {
        let paths = try (backup.manifest.files.map(\.path) + [BackupManifest.name]).filter {
            try Data(contentsOf: URL(fileURLWithPath: "\(backup.path)/\($0)")).range(of: Data(bytes)) != nil
        }
        return Set(paths.map { String($0.prefix { $0 != "/" }) })
    }

    @Test func theHolderOfAReplacedKitAndAnEarlierBackupReadsNoLaterOne() throws {
        let earlier = try backUp("earlier", rootKey: "first")
        #expect(try earlier.envelopes() == nil && places(of: marked, in: earlier) == ["rocksdb", "journal"])
        try replaceKit()
        let beforeRotation = try backUp("before", rootKey: "first")
        try turns.wait { keyring.admitRootKey(completion: $0) }
        let (later, remote) = (try backUp("later", rootKey: "second"), try backUp("remote", rootKey: "vault"))
        let secret = try #require(keyring.keys.generations.last?.secret)
        for backup in [beforeRotation, later, remote] {
            try backup.verify()
            for rootKey in ["first", "vault"] { #expect(try key(of: backup, kit: old, rootKey: rootKey) == nil) }
            for bytes in [marked, secret, new.publicKey] { #expect(try places(of: bytes, in: backup) == []) }
            #expect(try key(of: backup, kit: new)?.rows.first?.value == marked)
            #expect(throws: StoreError.self) { try backup.restore(to: folder + "/refused") }
        }
        #expect(try key(of: later, rootKey: "second")?.key == key(of: later, kit: new)?.key)
    }

    @Test func aSealedBackupRestoresWholeOrNotAtAll() throws {
        try replaceKit()
        let contents = sizes.map { Data(repeating: 7, count: $0) }
        for content in contents { try content.write(to: URL(fileURLWithPath: "\(folder)/data/\(content.count)")) }
        let backup = try backUp("sealed", rootKey: "first", others: sizes.map { "\($0)" })
        try open(backup).verify()
        try open(backup).restore(to: folder + "/copy")
        #expect(try sizes.map { try Data(contentsOf: URL(fileURLWithPath: "\(folder)/copy/\($0)")) } == contents)
        #expect(try ReadOnlyRows.configuration(Escrow.row, in: folder + "/copy")?.value == marked)

        let file = URL(fileURLWithPath: "\(backup.path)/sealed/\(sizes[2])")
        let (whole, piece) = (try Data(contentsOf: file), (1 << 20) + 40)
        var swapped = Data(whole[piece..<2 * piece])
        swapped.append(whole[..<piece])
        swapped.append(whole[(2 * piece)...])
        for damaged in [Data(whole[..<piece]), Data(whole.dropLast()), Data(whole.dropLast(2)), swapped] {
            try damaged.write(to: file)
            #expect(throws: StoreError.self) { try backup.verify() }
            #expect(throws: StoreError.self) { try self.open(backup).restore(to: folder + "/damaged") }
            #expect(
                try FileManager.default.contentsOfDirectory(atPath: folder + "/damaged").contains("rocksdb") == false
            )
        }
    }
}
