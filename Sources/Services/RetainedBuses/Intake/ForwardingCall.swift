import EventModel
import Router
import SansIO

/// A ``Forwarding`` on its way to the cell of its bus.
///
/// Layout: the length of a JSON header, 32 bits; the header; the data of all entries. The response is a JSON list of verdicts.
struct ForwardingCall {
    static let method: String = "retained.forward"
    /// The bytes and the entries after which a call takes no further entry.
    static let limit: (bytes: Int, entries: Int) = (512 << 10, 256)

    let principal: RemotePrincipal
    let forwarding: Forwarding

    var encoded: [UInt8] {
        var header: JSONObject = principal.json
        header["bus"] = .string(forwarding.bus.description)
        header["isContentBased"] = .bool(forwarding.isContentBased)
        header["stopsAtDenial"] = .bool(forwarding.stopsAtDenial)
        header["entries"] = .array(forwarding.entries.map { .object(Self.fields(of: $0)) })
        let text: [UInt8] = JSONValue.object(header).bytes
        var bytes: [UInt8] = []
        bytes.appendInteger(UInt32(text.count))
        bytes += text
        for entry in forwarding.entries { bytes += entry.data }
        return bytes
    }

    init(principal: RemotePrincipal, forwarding: Forwarding) {
        (self.principal, self.forwarding) = (principal, forwarding)
    }

    /// Reads the call of an account; nil unless each entry has the data that it claims.
    init?(_ bytes: [UInt8], of account: AccountID) {
        var reader: ByteReader = ByteReader(bytes)
        guard let length = reader.integer(UInt32.self), let range = reader.range(Int(length)),
            let header = JSONObject(untrusted: Array(bytes[range]), payloads: ["entries"]),
            let bus = header["bus"]?.string.flatMap({ RetainedBusARN($0) }), let listed = header["entries"]?.array,
            listed.count <= Self.limit.entries
        else { return nil }
        var entries: [PublishedEntry] = []
        for element in listed {
            guard let fields = element.object, let count = fields["length"]?.integer, (1...bytes.count).contains(count),
                let data = reader.range(count), let entry = Self.entry(fields, data: bytes[data])
            else { return nil }
            entries.append(entry)
        }
        principal = RemotePrincipal(header, of: account)
        forwarding = Forwarding(
            bus: bus,
            entries: entries,
            isContentBased: header["isContentBased"]?.bool == true,
            stopsAtDenial: header["stopsAtDenial"]?.bool == true
        )
    }

    static func encode(_ verdicts: [ForwardingVerdict]) -> [UInt8] {
        JSONValue.array(verdicts.map { .array([.string($0.kind.rawValue), .string($0.text)]) }).bytes
    }

    /// Nil unless the response has so many verdicts.
    static func verdicts(in response: [UInt8], count: Int) -> [ForwardingVerdict]? {
        guard case .success(let value) = Result(catching: { try JSONValue(parsing: response) }) else { return nil }
        let verdicts: [ForwardingVerdict] = (value.array ?? []).compactMap { element in
            guard let parts = element.array?.compactMap(\.string), parts.count == 2,
                let kind = ForwardingVerdict.Kind(rawValue: parts[0])
            else { return nil }
            return ForwardingVerdict(kind, CombiningMarks.limited(parts[1]))
        }
        return verdicts.count == count ? verdicts : nil
    }

    private static func fields(of entry: PublishedEntry) -> JSONObject {
        var fields: JSONObject = [
            "length": .integer(entry.data.count), "type": .string(entry.contentType),
            "isEnvelope": .bool(entry.kind != nil), "metadata": .object(entry.metadata),
            "hops": .array(entry.hops.map(JSONValue.string)), "trace": .string(entry.traceHeader),
        ]
        fields["group"] = entry.group.map(JSONValue.string)
        fields["id"] = entry.deduplicationID.map(JSONValue.string)
        fields["key"] = entry.repetitionKey.map { .string(String(decoding: $0, as: UTF8.self)) }
        // What is compared begins with the data.
        fields["mark"] = entry.comparedContent.map {
            .string(String(decoding: $0.dropFirst(entry.data.count), as: UTF8.self))
        }
        return fields
    }

    private static func entry(_ fields: JSONObject, data: ArraySlice<UInt8>) -> PublishedEntry? {
        let type: String = fields["type"]?.string ?? ""
        var entry: PublishedEntry = PublishedEntry(data: data, contentType: type)
        if fields["isEnvelope"]?.bool == true {
            guard let classic = PublishedEntry(envelope: data) else { return nil }
            entry = classic
        } else {
            guard (1...256).contains(type.utf8.count), JSONReader.firstError(in: Array(data)) == nil,
                RetainedDocument.isJSON(contentType: type) || data.first == UInt8(ascii: "\"")
            else { return nil }
        }
        entry.metadata = fields["metadata"]?.object ?? [:]
        entry.hops = (fields["hops"]?.array ?? []).map { $0.string ?? "" }
        entry.traceHeader = fields["trace"]?.string ?? ""
        (entry.group, entry.deduplicationID) = (fields["group"]?.string, fields["id"]?.string)
        entry.repetitionKey = fields["key"]?.string.map { Array($0.utf8) }
        entry.comparedContent = fields["mark"]?.string.map { Array(data) + $0.utf8 }
        let isHop: (String) -> Bool = {
            $0.utf8.count <= 384 && (BusAddress(arn: $0) != nil || RetainedBusARN($0) != nil)
        }
        guard entry.hops.count <= StoredEvent.maximumHops, entry.hops.allSatisfy(isHop),
            entry.traceHeader.utf8.count <= 1_024
        else { return nil }
        return entry
    }
}
