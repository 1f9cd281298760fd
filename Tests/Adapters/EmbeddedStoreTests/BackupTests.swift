import EventModel
import Glibc
import SansIO
import Testing

@testable import EmbeddedStore
@testable import StorePorts

/// What a backup refuses, what it leaves behind, and how it is restored.
@Suite("BackupTests")
struct BackupTests {
    private let place = TestDirectory()
    private var backup: String { place.path + "/b" }

    private func makeBackup(of test: StoreUnderTest, at path: String? = nil) throws -> BackupManifest {
        try test.shard.wait { test.embedded?.backUp(to: path ?? backup, as: .sample, completion: $0) }
    }

    /// What making a backup fails with; nothing may be left of it.
    private func failure(_ test: StoreUnderTest, at path: String? = nil) throws -> String {
        let before = TestDirectory.entries(place.path).map(\.name)
        let error = #expect(throws: StoreError.self) { _ = try makeBackup(of: test, at: path) }
        #expect(TestDirectory.entries(place.path).map(\.name) == before)
        #expect(!TestDirectory.entries(test.directory.path).map(\.name).contains("backup"))
        return try #require(error).message
    }

    @Test func aBackupIsRestoredToANewDirectory() throws {
        let test = try StoreUnderTest()
        let events = try test.append([.sample(1, targets: [1, 2]), .sample(2, targets: [2])])
        try test.park([.sample(events[0], 1, due: 5)])
        try test.send(QueueSend(queue: 4, messages: [.sample(1)], durable: true))
        try TestFile.write(test.directory.path + "/identities.json", [1, 2, 3])
        let manifest = try test.shard.wait {
            test.embedded?.backUp(to: backup, as: .sample, including: ["identities.json"], completion: $0)
        }
        let found = try Backup(at: backup)
        #expect(found.manifest == manifest)
        #expect(manifest.origin == .sample)
        try found.verify()
        let data = place.path + "/data"
        try found.restore(to: data)
        #expect(try TestFile.read(data + "/identities.json") == [1, 2, 3])
        var configuration = EmbeddedStoreConfiguration(directory: data, minimumFreeBytes: 0)
        configuration.journalSegmentBytes = 1 << 18
        let shard = TestShard()
        let store = try EmbeddedStore.open(configuration: configuration, files: .system, executor: shard.executor)
        var records: [RecoveredRecord] = []
        #expect(try shard.wait { store.recover(visit: { records += $0 }, completion: $0) } == [])
        #expect(records.map(\.targets) == [[2], [2]])
        let parked = try shard.wait {
            store.due(target: 1, from: nil, now: .at(9), limit: 9, within: .nodeWithoutLimit, completion: $0)
        }
        #expect(parked.map(\.ref.event) == [events[0]])
        #expect(try shard.wait { store.counts(queue: 4, now: .at(9), completion: $0) }.visible == 1)
        #expect(store.nextSequence() > events[1])
    }

    @Test func aNewStoreCanBeBackedUp() throws {
        _ = try makeBackup(of: try StoreUnderTest())
        let copy = TestDirectory()
        try Backup(at: backup).restore(to: copy.path)
        #expect(try StoreUnderTest(directory: copy).recover().records.isEmpty)
    }

    @Test func unsuitablePlacesAreRefused() throws {
        let test = try StoreUnderTest()
        mkdir(place.path + "/full", 0o700)
        try TestFile.write(place.path + "/full/x", [1])
        #expect(try failure(test, at: place.path + "/full").contains("is not empty"))
        #expect(try failure(test, at: place.path + "/full/x").contains("is no directory"))
        #expect(try failure(test, at: place.path + "/none/b").contains("No such file or directory"))
        #expect(try failure(test, at: "b").contains("no absolute path"))
        #expect(try failure(test, at: test.directory.path + "/b").contains("is in the data directory"))
        symlink(test.directory.path, place.path + "/link")
        #expect(try failure(test, at: place.path + "/link/b").contains("is in the data directory"))
        mkdir(backup, 0o700)
        _ = try makeBackup(of: test)
        #expect(try failure(test).contains("is not empty"))
    }

    @Test func aFullDiskLeavesNothing() throws {
        let injector = FaultInjector()
        let test = try StoreUnderTest(files: injector.files)
        _ = try test.append([.sample(1, targets: [1])])
        injector.set { $0.freeBytes = 1000 }
        #expect(try failure(test).contains("1000 are free"))
        injector.set { $0.freeBytes = 1 << 40 }
        injector.set {
            $0.writeError = ENOSPC; $0.writePath = "/CURRENT"
        }
        #expect(try failure(test).contains("No space left on device"))
        injector.set { $0.writeError = 0 }
        _ = try makeBackup(of: test)
        #expect(try test.append([.sample(2, targets: [1])]).count == 1)
    }

    @Test func onlyOneBackupIsMadeAtATime() throws {
        let test = try StoreUnderTest()
        var first: Result<BackupManifest, StoreError>?
        test.embedded?.backUp(to: backup, as: .sample) { first = $0 }
        #expect(try errorCode { _ = try makeBackup(of: test, at: place.path + "/other") } == .conflict)
        test.shard.run { first != nil }
        _ = try #require(first).get()
        _ = try makeBackup(of: test, at: place.path + "/other")
    }

    /// The copying thread is stopped at its first write until the store closes.
    @Test func closingEndsABackup() throws {
        let isClosing = Monitor(false)
        var files = FileOperations.system
        files.write = { file, bytes, offset in
            if TestFile.path(of: file).contains(".partial/") {
                isClosing.lock()
                while !isClosing.guarded.pointee { isClosing.wait(until: nil) }
                isClosing.unlock()
            }
            return FileOperations.system.write(file, bytes, offset)
        }
        let test = try StoreUnderTest(files: files)
        _ = try test.append([.sample(1, targets: [1])])
        var outcome: Result<BackupManifest, StoreError>?
        test.embedded?.backUp(to: backup, as: .sample) { outcome = $0 }
        var isClosed = false
        test.store.close { isClosed = true }
        isClosing.withLock { $0 = true }
        isClosing.signal()
        test.shard.run { isClosed }
        #expect(outcome == .failure(StoreError(.closed, "")))
        #expect(TestDirectory.entries(place.path).isEmpty)
    }
    /// A process that ends during a backup leaves the unfinished copy and its links to the files of RocksDB.
    @Test func theNextOpeningRemovesAnUnfinishedBackup() throws {
        let test = try StoreUnderTest()
        test.close()
        for (name, isLeft) in [("b.partial", false), ("mine", true)] {
            let partial = "\(place.path)/\(name)"
            mkdir(partial, 0o700)
            mkdir(partial + "/journal", 0o700)
            try TestFile.write(partial + "/journal/000001.segment", [1])
            try BackupStaging(of: test.directory.path).prepare(for: partial)
            try test.reopen()
            #expect((access(partial, F_OK) == 0) == isLeft)
            #expect(!TestDirectory.entries(test.directory.path).map(\.name).contains("backup"))
            test.close()
        }
    }

    /// The store can give back the space of a removed file as soon as the file is copied.
    @Test func aCopiedFileIsNotKept() throws {
        let directory = TestDirectory()
        let staged = directory.path + "/backup/rocksdb"
        let kept = Monitor<[String]?>(nil)
        var files = FileOperations.system
        files.write = { file, bytes, offset in
            if TestFile.path(of: file).hasSuffix(".partial/format") {
                kept.withLock { $0 = TestDirectory.entries(staged).map(\.name) }
            }
            return FileOperations.system.write(file, bytes, offset)
        }
        let test = try StoreUnderTest(directory: directory, files: files)
        try test.park([.sample(1, 1, due: 5)])
        _ = try makeBackup(of: test)
        #expect(kept.withLock { $0 } == [])
    }

    /// Somebody may keep copies in the data directory, under the name that a backup uses there for a while.
    @Test func aDirectoryOfSomebodyElseStays() throws {
        let test = try StoreUnderTest()
        test.close()
        let own = test.directory.path + "/backup"
        mkdir(own, 0o700)
        try TestFile.write(own + "/monday", [1])
        try test.reopen()
        let error = #expect(throws: StoreError.self) { _ = try makeBackup(of: test) }
        #expect(try #require(error).message.contains("cannot create \(own): File exists"))
        #expect(try TestFile.read(own + "/monday") == [1])
        #expect(TestDirectory.entries(place.path).isEmpty)
        rename(own, test.directory.path + "/copies")
        _ = try makeBackup(of: test)
    }

    @Test func aDirectoryInUseIsNotRestoredTo() throws {
        let test = try StoreUnderTest()
        _ = try makeBackup(of: test)
        let found = try Backup(at: backup)
        let refusal = { (path: String) throws -> String in
            try #require(#expect(throws: StoreError.self) { try found.restore(to: path) }).message
        }
        #expect(try refusal(test.directory.path).contains("is in use by process \(getpid())"))
        test.close()
        #expect(try refusal(test.directory.path).contains("already has changes, format, journal, rocksdb, sequence"))
        #expect(try refusal(place.path + "/none/data").contains("No such file or directory"))
        let other = TestDirectory()
        try TestFile.write(other.path + "/gossip.keys", [1])
        try found.restore(to: other.path)
        #expect(try TestFile.read(other.path + "/gossip.keys") == [1])
    }

    @Test(arguments: ["rocksdb/CURRENT", "format", "sequence"]) func damageIsFound(name: String) throws {
        let test = try StoreUnderTest()
        _ = try test.append([.sample(1, targets: [1])])
        _ = try makeBackup(of: test)
        try TestFile.damage("\(backup)/\(name)", at: 3, count: 2)
        let found = try Backup(at: backup)
        #expect(throws: StoreError(.corrupt, "")) { try found.verify() }
        let other = TestDirectory()
        #expect(throws: StoreError(.corrupt, "")) { try found.restore(to: other.path) }
        #expect(TestDirectory.entries(other.path).map(\.name) == ["lock"])
        unlink("\(backup)/\(name)")
        #expect(throws: StoreError(.failed, "")) { try found.verify() }
    }

    /// A restoration that ended between its last steps, as after a power failure.
    @Test func aPartOfABackupIsNeverOpened() throws {
        let test = try StoreUnderTest()
        _ = try test.append([.sample(1, targets: [1])])
        _ = try makeBackup(of: test)
        let other = TestDirectory()
        try Backup(at: backup).restore(to: other.path)
        for name in ["sequence", "journal", "format", "changes"] {
            rename("\(other.path)/\(name)", "\(place.path)/\(name)")
            #expect(throws: StoreError(.corrupt, "")) { _ = try StoreUnderTest(directory: other) }
            // What the opening created instead.
            for (made, _) in TestDirectory.entries(other.path) where made != "rocksdb" {
                if access("\(place.path)/\(made)", F_OK) == 0 { DirectoryEntry.removeTree("\(other.path)/\(made)") }
            }
        }
    }

    @Test func aManifestIsReadAsItWasWritten() throws {
        let file = BackupManifest.File(path: "journal/000001.segment", byteCount: 1 << 40, checksum: 0x00AB_CDEF)
        let manifest = BackupManifest(origin: .sample, time: .at(0), files: [file])
        #expect(try BackupManifest(manifest.json.bytes) == manifest)
        #expect(manifest.time == "1970-01-01T00:00:00Z")
        let text = manifest.json.text
        for (part, other) in [
            (#""format":1"#, #""format":3"#), ("journal/", "../"), ("journal/", "/etc/"), (#""node""#, #""nodes""#),
            ("00abcdef", "sum"), ("}]}", ""), (#""bytes":"#, #""bytes":-"#),
        ] {
            #expect(text.contains(part))
            #expect(throws: StoreError(.corrupt, "")) {
                try BackupManifest(Array(text.replacing(part, with: other).utf8))
            }
        }
        #expect(throws: StoreError(.failed, "")) { try Backup(at: place.path) }
    }
}
