import EventModel
import SansIO
import ServiceKit
import StorePorts

/// A log stream as it is stored. Its name in the table is `GROUP-ID:NAME`.
package struct LogStream: ResourceRecord {
    /// The times of a stream's events.
    package struct Span {
        package var first: Timestamp
        package var last: Timestamp
        package var ingested: Timestamp

        func joined(with other: Span?) -> Span {
            guard let other else { return self }
            return Span(
                first: min(first, other.first),
                last: max(last, other.last),
                ingested: max(ingested, other.ingested)
            )
        }

        func coversMinutes(of other: Span) -> Bool {
            first.minute <= other.first.minute && other.last.minute <= last.minute
        }
    }

    package static let kind: ResourceKey.Kind = ResourceKey.Kind("log-stream")
    package static let restoration: Restoration = .goesBack
    package static let pluralName: String = "log streams"
    package static let maximumPerRegion: Int = 100_000
    package static let maximumPerGroup: Int = 10_000

    /// Marks the stream's events among those of its group.
    let id: UInt64
    package let created: Timestamp
    /// Whether the node made the stream, which then ends when its events have expired.
    let isAutomatic: Bool
    /// It is stored before any event outside its minutes, so a reader can rely on these. Nil without events.
    package var span: Span?

    init(id: UInt64, created: Timestamp, isAutomatic: Bool) {
        (self.id, self.created, self.isAutomatic) = (id, created, isAutomatic)
    }

    package init?(_ object: JSONObject) {
        guard let id = object["id"]?.string.flatMap({ UInt64($0) }), let created = object.time("created") else {
            return nil
        }
        self.init(id: id, created: created, isAutomatic: object["automatic"]?.bool == true)
        if let first = object.time("first"), let last = object.time("last"), let ingested = object.time("ingested") {
            span = Span(first: first, last: last, ingested: ingested)
        }
    }

    package var object: JSONObject {
        var object: JSONObject = [
            "id": .string("\(id)"), "created": .integer(created.milliseconds), "automatic": .bool(isAutomatic),
        ]
        for (field, time) in [("first", span?.first), ("last", span?.last), ("ingested", span?.ingested)] {
            object[field] = time.map { .integer($0.milliseconds) }
        }
        return object
    }

    package static func isName(_ text: String) -> Bool {
        (1...512).contains(text.utf16.count)
            && !text.utf8.contains { $0 == UInt8(ascii: ":") || $0 == UInt8(ascii: "*") }
    }
}

/// A stream of a group. Neither need exist.
package struct StreamAddress: Hashable, Sendable {
    package let group: ResourceKey
    @TextKey package private(set) var name: String

    package init(_ group: ResourceKey, _ name: String) {
        self.group = group
        self.name = name
    }

    package var arn: String { "\(group.logsARN):log-stream:\(name)" }

    func key(in record: LogGroup) -> ResourceKey { group.sibling(LogStream.kind, "\(record.id):\(name)") }
}

/// Where a stream is in a list.
package struct StreamPlace: Comparable {
    package let time: Int64
    @TextKey package private(set) var name: String

    package init(time: Int64, name: String) {
        self.time = time
        self.name = name
    }

    package static func < (left: StreamPlace, right: StreamPlace) -> Bool {
        left.time != right.time ? left.time < right.time : left._name < right._name
    }
}
