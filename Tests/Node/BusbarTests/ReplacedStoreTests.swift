import EmbeddedStore
import Foundation
import Offsite
import SansIO
import StorePorts
import TestSupport
import Testing

@testable import RootKeys
@testable import busbar

@Suite struct ReplacedStoreTests {
    private let folder: String
    private var data: String { folder + "/data" }

    init() throws { folder = try TemporaryFolders.make("busbar-replaced").path }

    private func store(at path: String, keyID: String?, created: String = "1") throws -> StandbyStore {
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
        var configuration = EmbeddedStoreConfiguration(directory: path)
        (configuration.minimumFreeBytes, configuration.journalSegmentBytes) = (0, 1 << 20)
        let store = try StandbyStore.open(configuration: configuration)
        // Each store has wrapped its key with another root key.
        let key = keyID.map { WrappedStoreKey(keyID: $0, holder: "file", rootKey: path, ciphertext: path, time: "t") }
        try store.overwrite([
            ConfigurationChange(key: WrappedStoreKey.row, value: key?.encoded),
            ConfigurationChange(key: "meta/epoch", value: Array(created.utf8)),
        ])
        try store.persist()
        return store
    }

    private func write(_ text: String, to paths: [String], in directory: String) throws {
        for url in paths.map({ URL(fileURLWithPath: "\(directory)/\($0)") }) {
            try FileManager.default.createDirectory(
                at: url.deletingLastPathComponent(),
                withIntermediateDirectories: true
            )
            try text.write(to: url, atomically: false, encoding: .utf8)
        }
    }

    private func texts(_ paths: [String], in directory: String) -> [String?] {
        paths.map { try? String(contentsOfFile: "\(directory)/\($0)", encoding: .utf8) }
    }

    @Test(arguments: ["own", nil]) func aFormerStoreIsKnownByItsContentUnderAnyName(keyID: String?) throws {
        for name in ["data", "before-upgrade", "data/former", "backup"] {
            try store(at: "\(folder)/\(name)", keyID: keyID).close()
        }
        try FileManager.default.removeItem(atPath: folder + "/backup/lock")
        try store(at: data + ".former", keyID: "other", created: keyID == nil ? "2" : "1").close()
        let running = try store(at: folder + "/running", keyID: keyID)
        defer { running.close() }
        let found = FormerStores(of: data, identity: try StoreIdentity(in: data))
        #expect(found.inside == [data + "/former"] && found.beside == [folder + "/before-upgrade"])
    }

    /// A file in the way stops the moves at each of the store's parts in turn.
    @Test(arguments: ["rocksdb", "journal", "cell", "etc/identities.json"])
    func anInterruptedSwapKeepsTheNodeFromStartingAndIsFinished(obstacle: String) throws {
        let (parts, own) = (["rocksdb/CURRENT", "journal/1", "etc/identities.json"], ["node.pem", "etc/sealing.key"])
        let swap = StoreSwap(data: data)
        try write("old", to: parts + own + ["cell/member"], in: data)
        try write("new", to: parts, in: swap.staging)
        try write("", to: ["former/\(obstacle)/in-the-way"], in: data)
        let moves = #"["rocksdb","journal","etc/identities.json"]"#
        let record = #"{"folder":"former","leaving":\#(moves.replacing("]", with: #","cell"]"#)),"arriving":\#(moves)}"#
        try write(record, to: ["setting-aside.json"], in: data)
        #expect(throws: RestoreFailure.self) { try swap.finish() }
        #expect(throws: RestoreFailure.self) { try swap.requireFinished() }
        try FileManager.default.removeItem(atPath: "\(data)/former/\(obstacle)")
        #expect(try swap.finish() == data + "/former")
        try swap.requireFinished()
        #expect(texts(parts + own, in: data) == ["new", "new", "new", "old", "old"])
        #expect(texts(parts + ["cell/member"], in: data + "/former") == ["old", "old", "old", "old"])
    }

    @Test func aFailedPreparationChangesNothing() throws {
        let swap = StoreSwap(data: data)
        try write("old", to: ["rocksdb/CURRENT", "etc/sealing.key"], in: data)
        #expect(throws: RestoreFailure.self) {
            try swap.replaceStore {
                try write("new", to: ["rocksdb/CURRENT"], in: swap.staging)
                throw RestoreFailure("declined")
            }
        }
        #expect(try FileManager.default.contentsOfDirectory(atPath: data).sorted() == ["etc", "rocksdb"])
        let paths = ["rocksdb/CURRENT", "etc/identities.json"]
        #expect(try swap.replaceStore { try write("new", to: paths, in: swap.staging) } == data + "/former")
        #expect(
            texts(paths + ["etc/sealing.key", "former/rocksdb/CURRENT"], in: data) == ["new", "new", "old", "old"]
        )
    }

    @Test func aStoreThatIsOpenIsNotSetAside() throws {
        let running = try store(at: data, keyID: nil)
        defer { running.close() }
        #expect(throws: RestoreFailure.self) { try StoreSwap(data: data).exclusively {} }
    }
}
