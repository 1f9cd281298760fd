import Glibc
import StorePorts
import Testing

@testable import EmbeddedStore

/// What a checkpoint for a bucket costs on the local disk.
@Suite("LinkedCheckpointTests")
struct LinkedCheckpointTests {
    private let disk = FaultInjector()
    private let test: StoreUnderTest
    private let reader: SourceUnderTest
    private var refs: [DeliveryRef] = []

    /// A store with a table and three journal segments.
    init() throws {
        test = try StoreUnderTest(files: disk.files) { configuration in
            configuration.minimumFreeBytes = 64 << 20
        }
        reader = try SourceUnderTest(test)
        for number in 0..<3 {
            let sequences = try test.append([.sample(number, targets: [1], byteCount: 200_000)])
            refs += sequences.map { DeliveryRef(event: $0, target: 1) }
        }
        try test.configure([ConfigurationChange(key: "a", value: [1])])
        try test.rocks().flush()
    }

    private var leftovers: [String] {
        TestDirectory.entries(CheckpointLinks.parent(in: test.directory.path)).map(\.name)
    }

    @Test func onlyTheLastSegmentIsCopied() throws {
        let files = try reader.checkpoint().files
        func links(_ suffix: String) -> [Int] {
            files.manifest.files.filter { $0.path.hasSuffix(suffix) }.map { file in
                var facts = stat()
                return stat("\(files.folder)/\(file.path)", &facts) == 0 ? Int(facts.st_nlink) : 0
            }
        }
        #expect(links(".segment").sorted() == [1, 2, 2])
        #expect(Set(links(".sst")) == [2])
        files.release()
        #expect(leftovers == [] && test.embedded?.journal.shared.withLock { $0.linked } == [])
    }

    @Test func aBackupCanBeMadeMeanwhile() throws {
        let place = TestDirectory()
        var manifest: BackupManifest?
        let checkpoint = try reader.source.checkpoint { _, _ in
            manifest = try? test.shard.wait {
                test.embedded?.backUp(to: place.path + "/b", as: .sample, completion: $0)
            }
        }
        #expect(manifest != nil && manifest?.log == nil)
        test.store.resolve(refs)
        for number in 0..<6 {
            let sequences = try test.append([.sample(number, targets: [1], byteCount: 200_000)])
            test.store.resolve(sequences.map { DeliveryRef(event: $0, target: 1) })
            try test.configure([ConfigurationChange(key: "a", value: [2])])
        }
        try Backup(at: checkpoint.files.folder).verify()
    }

    @Test func linksAreGivenUpBeforeTheDiskIsFull() throws {
        disk.set { $0.freeBytes = 100 << 20 }
        let files = try reader.checkpoint().files
        test.store.resolve(refs)
        #expect(
            try eventually {
                _ = try test.backlogs()
                return leftovers.isEmpty
            }
        )
        #expect(try errorCode { try files.check() } == .full)
        _ = try test.append([.sample(1, targets: [1])])
    }

    @Test func aFullDiskHasNoCheckpoint() throws {
        let files = try reader.checkpoint().files
        disk.set { $0.freeBytes = 63 << 20 }
        #expect(eventually { leftovers.isEmpty })
        #expect(try errorCode { try files.check() } == .full)
        #expect(try errorCode { _ = try reader.checkpoint() } == .full)
        disk.set { $0.freeBytes = (64 << 20) + 1_000 }
        #expect(try errorCode { _ = try reader.checkpoint() } == .full)
        files.release()
        #expect(leftovers == [] && test.embedded?.journal.shared.withLock { $0.linked } == [])
    }

    @Test func linksDoNotOutlastAPurge() throws {
        let files = try reader.checkpoint().files
        try test.configure([PurgeRequest(number: 7, includesPayloads: true).change])
        #expect(eventually { leftovers.isEmpty })
        #expect(try errorCode { try files.check() } == .conflict)
    }

    @Test func aCorruptTableGivesNoCheckpoint() throws {
        let rocks = test.directory.path + "/rocksdb"
        for (name, _) in TestDirectory.entries(rocks) where name.hasSuffix(".sst") {
            try TestFile.damage("\(rocks)/\(name)", at: 2, count: 8)
        }
        #expect(try errorCode { _ = try reader.checkpoint() } == .corrupt)
        #expect(leftovers == [])
    }

    @Test func linksEndWithTheStoreOrAtTheNextStart() throws {
        let files = try reader.checkpoint().files
        let crashed = try test.crash()
        #expect(access(CheckpointLinks.parent(in: crashed.directory.path), F_OK) != 0)
        test.close()
        #expect(try errorCode { try files.check() } == .closed)
        #expect(eventually { leftovers.isEmpty })
        #expect(try errorCode { _ = try reader.checkpoint() } == .closed)
    }
}
