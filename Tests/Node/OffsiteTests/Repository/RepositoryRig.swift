import Foundation
import SansIO
import StorePorts
import TLS
import TestSupport
import Testing

@testable import Backups
@testable import Offsite
@testable import RootKeys

/// A writer with one mark and one change in each second, and a reader that reports what it gets.
final class RepositoryRig {
    struct Outcome {
        var files: [String: [UInt8]]
        var changes: [StoredChange]
        var chain: RecoveryChain
    }

    static let key = StoreKey(bytes: Array(0..<32))
    static let start = Timestamp(milliseconds: 1_700_000_000_000)

    let bucket: MemoryBucket
    let repository: Repository
    let folder: String
    var point = RecoveryPoint(incarnation: .first, stream: 1, index: 0, time: start)
    var wrapped = RepositoryRig.wrapped(by: "first")

    init(pageSize: Int = 3) throws {
        bucket = MemoryBucket(pageSize: pageSize)
        repository = try Repository(bucket: bucket, key: Self.key)
        folder = try TemporaryFolders.make("repository").path + "/checkpoint"
        try repository.put(wrapped, of: .first, now: Self.start)
    }

    static func wrapped(by rootKey: String) -> WrappedStoreKey {
        WrappedStoreKey(keyID: "id", holder: "file", rootKey: rootKey, ciphertext: "c", time: "t")
    }

    static func contents(_ files: [String: [UInt8]]) -> [CheckpointContent] {
        files.sorted { $0.key < $1.key }.map { path, bytes in
            CheckpointContent(path: path, byteCount: bytes.count) { Array(bytes[$0]) }
        }
    }

    func time(_ second: Int) -> Timestamp { Self.start + .seconds(second) }

    /// Advances the store without an upload.
    @discardableResult
    func work(_ seconds: Int) -> ChangeBatch {
        var batch = ChangeBatch(stream: point.stream, after: point.index, last: 0, time: point.time, changes: [])
        for _ in 0..<seconds {
            point.time = point.time + .seconds(1)
            let text = "secret \(point.incarnation.epoch) \(point.stream) \(point.index + 2)"
            for bytes in [StoreMark(time: point.time, format: 8).entry, Array(text.utf8)] {
                point.index += 1
                batch.changes.append(StoredChange(index: point.index, bytes: bytes))
            }
        }
        (batch.last, batch.time) = (point.index, point.time)
        return batch
    }

    /// Returns the name of the object.
    @discardableResult
    func upload(_ batch: ChangeBatch, writer: UInt64 = 1) throws -> String {
        try repository.put(batch, of: point.incarnation, writer: writer)
        return ChangesName(
            incarnation: point.incarnation,
            stream: batch.stream,
            last: batch.last,
            time: batch.time,
            after: batch.after,
            writer: writer
        ).text
    }

    @discardableResult
    func run(_ seconds: Int) throws -> String { try upload(work(seconds)) }

    @discardableResult
    func idle(_ seconds: Int) throws -> String {
        point.time = point.time + .seconds(seconds)
        return try run(0)
    }

    func files(at point: RecoveryPoint) -> [String: [UInt8]] {
        ["state": Array(point.text.utf8), "rocksdb/shared": Array("secret table".utf8), "journal/empty": []]
    }

    @discardableResult
    func checkpoint(_ files: [String: [UInt8]]? = nil, ahead: UInt64 = 0) throws -> UploadedCheckpoint {
        let contents = Self.contents(files ?? self.files(at: point))
        let uploaded = try repository.upload(contents, at: point, end: point.index + ahead)
        try repository.commit(uploaded)
        return uploaded
    }

    func restart() { (point.stream, point.index, point.time) = (point.stream + 1, 0, point.time + .seconds(1)) }

    func promote(_ incarnation: Incarnation, from branch: RecoveryPoint) throws {
        restart()
        point.incarnation = incarnation
        try repository.put(
            IncarnationRecord(incarnation: incarnation, branch: branch, time: point.time, succession: [7])
        )
        try repository.put(wrapped, of: incarnation, now: point.time)
    }

    @discardableResult
    func prune(before second: Int) throws -> Int {
        try repository.prune(point.incarnation, before: time(second), key: wrapped.encoded)
    }

    func restore(until: Timestamp? = nil) throws -> Outcome {
        let chain = try repository.restore(until: until, to: folder)
        var changes: [StoredChange] = []
        while let more = try chain.next() { changes += more }
        try chain.confirmEnd()
        let files = try CheckpointContent.all(in: folder).map { ($0.path, try $0.read(0..<$0.byteCount)) }
        return Outcome(files: Dictionary(uniqueKeysWithValues: files), changes: changes, chain: chain)
    }

    /// Restores, and checks that the files and changes are exactly those up to the point that it returns.
    func reached(until: Timestamp? = nil) throws -> RecoveryPoint {
        let outcome = try restore(until: until)
        let (name, end) = (try #require(outcome.chain.checkpoint), outcome.chain.point)
        #expect(outcome.files == files(at: name.point))
        #expect(outcome.changes.map(\.index) == Array(name.after + 1..<end.index + 1))
        for change in outcome.changes where change.index % 2 == 0 {
            #expect(change.bytes == Array("secret \(end.incarnation.epoch) \(end.stream) \(change.index)".utf8))
        }
        return end
    }

    func damage(until: Timestamp? = nil) throws -> RepositoryDamage {
        try #require(throws: RepositoryDamage.self) { _ = try restore(until: until) }
    }

    func names(_ part: String) -> [String] { bucket.objects.keys.filter { $0.contains(part) }.sorted() }

    func spoil(_ name: String, _ fault: RepositoryDamage.Fault) throws {
        var bytes = try #require(bucket.objects[name])
        if fault == .truncated { bytes.removeLast() } else { bytes[bytes.count / 2] ^= 1 }
        bucket.objects[name] = fault == .missing ? nil : bytes
    }
}

extension Repository {
    func put(_ key: WrappedStoreKey, of incarnation: Incarnation, now: Timestamp) throws {
        try put(wrappedKey: key.encoded, of: incarnation, now: now)
    }
}
