import SansIO

/// A name is a folder and numbers of 16 hexadecimal digits, so names sort as their numbers do. No folder with objects has
/// subfolders, because some stores list those out of order.
enum ObjectName {
    static func text(_ fields: [UInt64]) -> String { fields.map { Hexadecimal.text($0) }.joined(separator: "-") }

    /// Nil for any name that ``text(_:)`` would not have made, such as that of a file which a sync tool has left.
    static func fields(of name: String, in folder: String, count: Int) -> [UInt64]? {
        guard name.utf8.starts(with: folder.utf8) else { return nil }
        let rest = String(decoding: name.utf8.dropFirst(folder.utf8.count), as: UTF8.self)
        let fields = rest.split(separator: "-").compactMap { UInt64($0, radix: 16) }
        return fields.count == count && text(fields) == rest ? fields : nil
    }

    static func folder(_ kind: String, of incarnation: Incarnation) -> String {
        "\(text([incarnation.epoch, incarnation.id]))/\(kind)/"
    }
}

extension Timestamp {
    /// The end of the year 9999.
    private static let lastField: Int64 = 253_402_300_799_999

    var field: UInt64 { UInt64(min(max(milliseconds, 0), Self.lastField)) }

    init?(field: UInt64) {
        guard field <= UInt64(Self.lastField) else { return nil }
        self.init(milliseconds: Int64(field))
    }
}

/// The name of a checkpoint's manifest.
package struct CheckpointName: Hashable, Sendable {
    package let incarnation: Incarnation
    /// Orders the checkpoints of an incarnation, whatever the clocks of its nodes say.
    package let number: UInt64
    package let time: Timestamp
    package let stream: UInt64
    /// The checkpoint has all changes up to this one.
    package let after: UInt64
    /// The last change that it may have in part. It is consistent only after the changes up to here were repeated.
    package let end: UInt64

    package var text: String { Self.folder(incarnation) + ObjectName.text([number, time.field, stream, after, end]) }

    package var point: RecoveryPoint {
        RecoveryPoint(incarnation: incarnation, stream: stream, index: after, time: time)
    }

    /// Whether a child's branch can be reached from here. What the parent has written later belongs to another history.
    func precedes(_ branch: RecoveryPoint) -> Bool {
        time <= branch.time && (stream != branch.stream || end <= branch.index)
    }

    static func folder(_ incarnation: Incarnation) -> String { ObjectName.folder("checkpoints", of: incarnation) }
}

extension CheckpointName {
    init?(_ name: String, of owner: Incarnation) {
        guard let fields = ObjectName.fields(of: name, in: Self.folder(owner), count: 5),
            let time = Timestamp(field: fields[1]), fields[3] <= fields[4], fields[4] < .max
        else { return nil }
        self.init(
            incarnation: owner,
            number: fields[0],
            time: time,
            stream: fields[2],
            after: fields[3],
            end: fields[4]
        )
    }
}

/// The name of the changes in `after < index <= last`. Without any, it is a heartbeat.
///
/// `last` comes first, so one listing finds all that continue a place, even if the objects of two leaders overlap.
struct ChangesName: Equatable, Sendable {
    var incarnation: Incarnation
    var stream: UInt64
    var last: UInt64
    var time: Timestamp
    var after: UInt64
    var writer: UInt64
    /// Large batches continue in further objects. Part 0 is written last.
    var part: UInt64 = 0

    var text: String { Self.folder(incarnation) + ObjectName.text([stream, last, time.field, after, writer, part]) }

    static func folder(_ incarnation: Incarnation) -> String { ObjectName.folder("changes", of: incarnation) }

    static func prefix(_ incarnation: Incarnation, _ stream: UInt64) -> String {
        folder(incarnation) + Hexadecimal.text(stream) + "-"
    }

    /// Whether both are heartbeats at the same place.
    func isOutdated(by later: ChangesName) -> Bool {
        after == last && (later.stream, later.after, later.last) == (stream, last, last)
    }

    /// Whether it has later changes than a point of its stream, or the same at a later time.
    func isBeyond(_ point: RecoveryPoint) -> Bool { (last, time) > (point.index, point.time) }
}

extension ChangesName {
    init?(_ name: String, of owner: Incarnation) {
        guard let fields = ObjectName.fields(of: name, in: Self.folder(owner), count: 6),
            let time = Timestamp(field: fields[2]), fields[3] <= fields[1], fields[1] < .max
        else { return nil }
        (incarnation, stream, last, self.time) = (owner, fields[0], fields[1], time)
        (after, writer, part) = (fields[3], fields[4], fields[5])
    }
}

/// The name of a piece of a checkpoint's file.
struct PieceName: Hashable, Sendable {
    /// A keyed hash of the content, in two numbers.
    var hash: [UInt64]
    /// The number of the checkpoint for which it was uploaded. It protects the pieces of an unfinished one from pruning.
    var number: UInt64
    /// The size of the object, so a listing shows a truncated one.
    var storedBytes: UInt64

    var fields: [UInt64] { hash + [number, storedBytes] }

    func text(_ incarnation: Incarnation) -> String { Self.folder(incarnation) + ObjectName.text(fields) }

    static func folder(_ incarnation: Incarnation) -> String { ObjectName.folder("files", of: incarnation) }
}

extension PieceName {
    init(fields: [UInt64]) { self.init(hash: Array(fields[..<2]), number: fields[2], storedBytes: fields[3]) }

    init?(_ name: String, of owner: Incarnation) {
        guard let fields = ObjectName.fields(of: name, in: Self.folder(owner), count: 4) else { return nil }
        self.init(fields: fields)
    }
}

/// The name of the store key, as a root key has wrapped it.
struct KeyName: Equatable, Sendable {
    static let folder: String = "keys/"

    var incarnation: Incarnation
    /// Identifies the store key, and so the store.
    var store: UInt64
    var time: Timestamp
    /// A hash of the content.
    var digest: UInt64

    var text: String { Self.folder + ObjectName.text([incarnation.epoch, incarnation.id, store, time.field, digest]) }
}

extension KeyName {
    init?(_ name: String) {
        guard let fields = ObjectName.fields(of: name, in: Self.folder, count: 5),
            let time = Timestamp(field: fields[3])
        else { return nil }
        let owner = Incarnation(epoch: fields[0], id: fields[1])
        self.init(incarnation: owner, store: fields[2], time: time, digest: fields[4])
    }
}
