import EmbeddedStore
import Foundation
import NodeSettings
import SansIO
import StorePorts
import Synchronization
import TLS
import TestSupport
import Testing

@testable import Encryption
@testable import Offsite
@testable import RootKeys

/// A real store whose checkpoints and changes a test uploads step by step, in virtual time, and a place to restore it.
final class RestoreRig {
    private final class Clock: Sendable { let seconds = Mutex(0) }

    static let key = StoreKey(bytes: Array(0..<32))
    static let url = "s3://backups/hub"

    let bucket = MemoryBucket(pageSize: 2)
    let repository: Repository
    let folder: String
    let reader = OfflineReader(storeKey: RestoreRig.key.bytes, cipher: OpenSSLCipher())
    let wrapped = WrappedStoreKey(keyID: "id", holder: "file", rootKey: "first", ciphertext: "c", time: "t")
    var said: [String] = []
    private(set) var store: EmbeddedStore?
    let turns = BlockingTurns()
    private var source: StoreSource?
    private var point = RecoveryPoint(incarnation: .first, stream: 0, index: 0, time: .zero)
    private let clock = Clock()

    var data: String { folder + "/copy" }
    var now: Timestamp { Self.time(clock.seconds.withLock { $0 }) }

    init() throws {
        repository = try Repository(bucket: bucket, key: Self.key)
        folder = try TemporaryFolders.make("restore").path
        try repository.put(wrapped, of: .first, now: now)
        try restart()
    }

    deinit { stop() }

    static func time(_ seconds: Int) -> Timestamp { Timestamp(milliseconds: 1_700_000_000_000) + .seconds(seconds) }

    func configuration(_ directory: String) -> EmbeddedStoreConfiguration {
        var store = EmbeddedStoreConfiguration(directory: directory)
        (store.minimumFreeBytes, store.journalSegmentBytes) = (0, 1 << 20)
        return store
    }

    private func stop() {
        guard let store else { return }
        _ = try? turns.wait { done in store.close { done(.success(())) } }
        (self.store, source) = (nil, nil)
    }

    /// Begins a new stream with a checkpoint, as a single node does at each start.
    func restart() throws {
        stop()
        clock.seconds.withLock { $0 += 10 }
        let opened = try EmbeddedStore.open(configuration: configuration(folder + "/original"), executor: turns.add)
        _ = try turns.wait { opened.recover(visit: { _ in }, completion: $0) }
        let feed = StoreFeed(of: opened) { [clock] in Self.time(clock.seconds.withLock { $0 }) }
        let source = StoreSource(feed, origin: .init(cell: "hub", node: "hub-1", version: "test"))
        (store, self.source) = (opened, source)
        let checkpoint = try source.checkpoint()
        point = RecoveryPoint(incarnation: .first, stream: checkpoint.stream, index: checkpoint.start, time: now)
        let files = try CheckpointContent.all(in: checkpoint.files.folder)
        let uploaded = try repository.upload(files, at: point, end: checkpoint.files.place.end)
        checkpoint.files.release()
        try upload()
        try repository.commit(uploaded)
    }

    /// Ten seconds later, writes rows and an event, and uploads them. Returns the name of the object.
    @discardableResult
    func write(_ rows: [String: String?] = [:], event: String = "event") throws -> String {
        clock.seconds.withLock { $0 += 10 }
        let store = try #require(store)
        let cipher = ValueCipher(OpenSSLCipher(), storeKey: Self.key.bytes)
        let changes = try rows.map { key, text in
            var value = text.map { Array($0.utf8) }
            if let plaintext = value, !PlaintextRows.contains(key) {
                value = try cipher.encrypt(plaintext, at: .configuration(key), under: DataKeyID(row: key))
            }
            return ConfigurationChange(key: key, value: value)
        }
        if !changes.isEmpty { try turns.wait { store.configure(changes, completion: $0) } }
        let record = IntakeRecord(acceptedAt: now, event: Array(event.utf8), targets: [1])
        _ = try turns.wait { store.append([record], settling: [], completion: $0) }
        return try upload()
    }

    @discardableResult
    private func upload() throws -> String {
        let run = try #require(try source?.changes(of: point.stream, after: point.index, bytes: 1 << 24))
        let changes = zip(run.first..., run.changes).map { StoredChange(index: $0, bytes: $1) }
        let batch = ChangeBatch(stream: point.stream, after: point.index, last: run.last, time: now, changes: changes)
        let before = Set(bucket.objects.keys)
        try repository.put(batch, of: .first, writer: 1)
        point.index = run.last
        return try #require(Set(bucket.objects.keys).subtracting(before).first)
    }

    func restore(url: String = RestoreRig.url, into directory: String? = nil) throws
        -> OffsiteRestore
    {
        let store = configuration(directory ?? data)
        return try OffsiteRestore(repository, url: url, store: store, reader: reader) {
            [unowned self] in said.append($0)
        }
    }

    /// The time at which the copy could be promoted.
    func published() throws -> Timestamp? { try Unpromoted(in: data)?.point?.time }

    /// What a node would find in the copy. It opens a copy of that, so that the restore can go on.
    func contents() throws -> (events: [String], rows: [String: String]) {
        let (path, turns) = (folder + "/opened", BlockingTurns())
        try FileManager.default.copyItem(atPath: data, toPath: path)
        defer { try? FileManager.default.removeItem(atPath: path) }
        let opened = try EmbeddedStore.open(configuration: configuration(path), executor: turns.add)
        defer { _ = try? turns.wait { done in opened.close { done(.success(())) } } }
        var events: [String] = []
        let losses = try turns.wait {
            opened.recover(visit: { events += $0.map { String(decoding: $0.event, as: UTF8.self) } }, completion: $0)
        }
        #expect(losses == [])
        let rows = try turns.wait { opened.configuration(prefix: "", within: .nodeWithoutLimit, completion: $0) }.map {
            row in
            let value = try #require(reader.open(row.value, at: .configuration(row.key)))
            return (row.key, String(decoding: value, as: UTF8.self))
        }
        return (events, Dictionary(uniqueKeysWithValues: rows))
    }

    func failure(_ body: () throws -> some Any) -> String {
        do { _ = try body() } catch { return "\(error)" }
        return "no failure"
    }
}
