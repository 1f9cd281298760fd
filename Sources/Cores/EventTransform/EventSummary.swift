import EventModel
import SansIO

/// The value of `<aws.events.event>`: the envelope without its detail (spec: patterns §4.4).
enum EventSummary {
    struct Field {
        /// The member of the envelope.
        var path: String
        /// The member of the summary.
        var name: StaticString
    }

    static let fields = [
        Field(path: "id", name: "\"id\":"),
        Field(path: "account", name: "\"account\":"),
        Field(path: "detail-type", name: "\"detailType\":"),
        Field(path: "time", name: "\"time\":"),
        Field(path: "source", name: "\"source\":"),
        Field(path: "region", name: "\"region\":"),
        Field(path: "resources", name: "\"resources\":"),
        Field(path: "version", name: "\"version\":"),
    ]

    /// Appends the summary. Leaves out members that the envelope does not have. Copies a time unchanged if it does not have
    /// the envelope's form.
    static func append(_ collector: PathCollector, _ slots: [Int], of event: [UInt8], to output: inout BoundedOutput) {
        output.append("{")
        var needsComma = false
        for (field, slot) in zip(fields, slots) {
            guard case .value(_, let range) = collector.selection(slot: slot, of: event) else { continue }
            if needsComma { output.append(",") }
            needsComma = true
            output.append(field.name)
            if field.path == "time", let time = milliseconds(event[range]) {
                output.append(Array(String(time).utf8))
            } else {
                output.appendCompact(event, range)
            }
        }
        output.append("}")
    }

    /// The milliseconds since the epoch of an RFC 3339 time with its quotes (spec: patterns §1.1).
    static func milliseconds(_ quoted: ArraySlice<UInt8>) -> Int? {
        Timestamp(rfc3339: quoted.dropFirst().dropLast()).map { Int($0.milliseconds) }
    }
}
