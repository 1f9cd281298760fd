import AWSWire
import EventModel
import Router
import SansIO

/// Reads the entries of PutEvents from a JSON body without a tree of their members, which would take longer than the entries.
///
/// It knows only valid entries with the usual members. All others are read with ``ConstraintChecker``, which tells what is wrong.
struct EntryReader {
    private let body: [UInt8]
    private var reader: JSONReader
    /// The bus of the latest entry that names one. It is ASCII, so an equal text of its length has its bytes.
    private var validBus: String?

    /// The entries in a body, at most `limit`; nil if its members must be read.
    static func entries(in body: [UInt8], limit: Int) -> [PutEventsEntry]? {
        var reader = EntryReader(body: body, reader: JSONReader(body))
        return try? reader.readBody(limit: limit)
    }

    private mutating func readBody(limit: Int) throws(JSONError) -> [PutEventsEntry]? {
        guard try reader.next().kind == .objectStart, case let key = try reader.next(), isNamed(key, "Entries"),
            try reader.next().kind == .arrayStart
        else { return nil }
        var entries: [PutEventsEntry] = []
        entries.reserveCapacity(limit)
        var token = try reader.next()
        while token.kind == .objectStart {
            guard entries.count < limit else { return nil }
            // An entry is filled where it stays, because a copy of it takes long.
            entries.append(PutEventsEntry(source: "", detailType: "", detail: []))
            guard try readMembers(of: &entries[entries.count - 1]) else { return nil }
            token = try reader.next()
        }
        guard token.kind == .arrayEnd, !entries.isEmpty, try reader.next().kind == .objectEnd,
            try reader.next().kind == .end
        else { return nil }
        return entries
    }

    /// Reads the members of an entry. Of members with the same name, the last one counts. Returns false if the body's members must
    /// be read.
    private mutating func readMembers(of entry: inout PutEventsEntry) throws(JSONError) -> Bool {
        while true {
            let key = try reader.next()
            guard key.kind == .key else { return true }
            let value = try reader.next()
            if isNamed(key, "Resources"), value.kind == .arrayStart {
                guard let resources = try readResources() else { return false }
                entry.resources = resources
                continue
            }
            guard value.kind == .string else { return false }
            if isNamed(key, "Detail") {
                entry.detail = JSONStrings.utf8(body, value)
                continue
            }
            let text = JSONStrings.text(body, value)
            if CombiningMarks.exceedLimit(in: text) { return false }
            if isNamed(key, "Source") {
                entry.source = text
            } else if isNamed(key, "DetailType") {
                entry.detailType = text
            } else if isNamed(key, "EventBusName") {
                let isKnown = validBus.map { $0.utf8.count == text.utf8.count && $0 == text } ?? false
                guard isKnown || 1...1_600 ~= text.utf8.count && TextPattern.ownBusNameOrARN.matches(text) else {
                    return false
                }
                if !isKnown { validBus = text }
                entry.bus = validBus
            } else if isNamed(key, "TraceHeader") {
                guard 1...500 ~= text.utf8.count else { return false }
                entry.traceHeader = text
            } else {
                return false
            }
        }
    }

    /// Whether a key is a name, written without escapes. A string of the key would take longer.
    private func isNamed(_ key: JSONToken, _ name: StaticString) -> Bool {
        guard key.range.count == name.utf8CodeUnitCount else { return false }
        for index in 0..<name.utf8CodeUnitCount where body[key.start + index] != name.utf8Start[index] { return false }
        return true
    }

    private mutating func readResources() throws(JSONError) -> [String]? {
        var resources: [String] = []
        while true {
            let value = try reader.next()
            if value.kind == .arrayEnd { return resources }
            guard value.kind == .string, value.range.count <= 2_048,
                resources.count < ConstraintChecker.defaultListLength.upperBound
            else { return nil }
            let text: String = JSONStrings.text(body, value)
            if CombiningMarks.exceedLimit(in: text) { return nil }
            resources.append(text)
        }
    }
}
