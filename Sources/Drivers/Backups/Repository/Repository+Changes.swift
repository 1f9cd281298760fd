import SansIO

/// Consecutive changes of a stream. Without any, it is a heartbeat, which says that nothing has changed up to its time.
package struct ChangeBatch: Equatable, Sendable {
    package var stream: UInt64
    /// It covers the indexes in `after < index <= last`. Those that are not among the changes change no store.
    package var after: UInt64
    package var last: UInt64
    /// All changes that were acknowledged before this time are at or before `last`.
    package var time: Timestamp
    package var changes: [StoredChange]

    package init(stream: UInt64, after: UInt64, last: UInt64, time: Timestamp, changes: [StoredChange]) {
        (self.stream, self.after, self.last, self.time, self.changes) = (stream, after, last, time, changes)
    }

    var isOrdered: Bool {
        let indexes = [after] + changes.map(\.index)
        return zip(indexes, indexes.dropFirst()).allSatisfy { $0 < $1 } && indexes.allSatisfy { $0 <= last }
    }

    var encoded: [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(changes.reduce(0) { $0 + 12 + $1.bytes.count })
        for change in changes {
            bytes.appendInteger(change.index)
            bytes.appendInteger(UInt32(clamping: change.bytes.count))
            bytes += change.bytes
        }
        return bytes
    }

    init?(_ bytes: [UInt8], named name: ChangesName) {
        self.init(stream: name.stream, after: name.after, last: name.last, time: name.time, changes: [])
        var reader = ByteReader(bytes)
        while reader.remaining > 0 {
            guard let index = reader.integer(UInt64.self), let count = reader.integer(UInt32.self),
                let range = reader.range(Int(count))
            else { return nil }
            changes.append(StoredChange(index: index, bytes: Array(bytes[range])))
        }
        guard isOrdered else { return nil }
    }
}

/// How far the bucket continues the newest checkpoint of an incarnation.
package struct RepositoryTail: Equatable, Sendable {
    package var checkpoint: CheckpointName
    /// The size of the checkpoint's files.
    package var checkpointBytes: Int
    /// The end of the changes that follow it without a gap. It can be restored if its index has reached the checkpoint's `end`.
    package var point: RecoveryPoint
    /// The stored size of these changes, without heartbeats.
    package var changeBytes: Int
}

extension Repository {
    /// Uploads a batch of any size, and returns the stored bytes. `writer` is a random number of this process.
    @discardableResult
    package func put(_ batch: ChangeBatch, of incarnation: Incarnation, writer: UInt64) throws -> Int {
        guard batch.isOrdered, batch.last < .max else { throw RepositoryFailure("the changes are out of order") }
        var name = ChangesName(
            incarnation: incarnation,
            stream: batch.stream,
            last: batch.last,
            time: batch.time,
            after: batch.after,
            // A batch that is repeated under a new key has other bytes, so it needs another name.
            writer: writer ^ sealer.generation
        )
        let (content, size) = (batch.encoded, ObjectSealer.contentBytes)
        // A part that is not full is the last one, even if it has to be empty.
        return try (0...content.count / size).reversed().reduce(0) { stored, part in
            name.part = UInt64(part)
            return stored + (try write(Array(content.dropFirst(part * size).prefix(size)), as: name.text))
        }
    }

    func batch(_ name: ChangesName) throws -> ChangeBatch {
        var (content, next): ([UInt8], ChangesName) = ([], name)
        repeat {
            content += try read(next.text) { $0 }
            next.part += 1
        } while content.count == Int(next.part) * ObjectSealer.contentBytes
        guard let batch = ChangeBatch(content, named: name) else { throw RepositoryDamage(name.text, .altered) }
        return batch
    }

    /// The objects of a stream beyond a point, with all their parts, in the order of their last changes.
    func changes(beyond point: RecoveryPoint, skipsArchived: Bool = false) throws -> [(name: ChangesName, size: Int)] {
        let prefix = ChangesName.prefix(point.incarnation, point.stream)
        return try bucket.list(prefix: prefix, after: prefix + ObjectName.text([point.index, point.time.field]) + "-g")
            .filter { !(skipsArchived && $0.isArchived) }
            .compactMap { entry in ChangesName(entry.name, of: point.incarnation).map { ($0, entry.size) } }
    }

    /// How far the names of objects continue a point without a gap.
    func reach(from start: RecoveryPoint, skipsArchived: Bool = false) throws -> (point: RecoveryPoint, bytes: Int) {
        var (point, bytes) = (start, 0)
        for (name, size) in try changes(beyond: start, skipsArchived: skipsArchived) {
            if name.after < name.last { bytes += size }
            guard name.part == 0, name.after <= point.index else { continue }
            point.advance(to: name.time, isAfterChanges: name.last > point.index && point.index > start.index)
            point.index = name.last
        }
        return (point, bytes)
    }

    /// Where a new leader continues. Nil if it needs a checkpoint, because there is none or an object of the newest is missing or archived.
    package func tail(of incarnation: Incarnation) throws -> RepositoryTail? {
        guard let newest = try checkpoints(of: incarnation).last,
            case .success(let manifest) = try Self.attempt({ try manifest(newest) }),
            Set(try wholePieces(of: incarnation)).isSuperset(of: manifest.pieces)
        else { return nil }
        let (point, bytes) = try reach(from: newest.point, skipsArchived: true)
        return RepositoryTail(checkpoint: newest, checkpointBytes: manifest.byteCount, point: point, changeBytes: bytes)
    }

    /// The first object of each stream, at the cost of one page for each.
    func streams(of incarnation: Incarnation) throws -> [ChangesName] {
        var found: [ChangesName] = []
        var (after, continuation): (String?, String?)
        var seen: Set<String> = []
        while true {
            let page = try bucket.page(
                prefix: ChangesName.folder(incarnation),
                after: after,
                continuation: continuation
            )
            let before = found.count
            for text in page.entries.map(\.name).sorted() where text > after ?? "" {
                guard let name = ChangesName(text, of: incarnation), name.stream != found.last?.stream else { continue }
                found.append(name)
            }
            guard let next = page.continuation else { return found }
            if found.count > before, let last = found.last {
                (after, continuation, seen) = (ChangesName.prefix(incarnation, last.stream) + "g", nil, [])
            } else {
                guard seen.insert(next).inserted else { throw BucketFailure("the listing of changes repeats a page") }
                continuation = next
            }
        }
    }
}
