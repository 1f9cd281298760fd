import AWSWire
import Authorization
import EventModel
import Router
import SansIO

/// The fields of PutEvents or PutRawEvents beside the bus (spec: retained-buses §4).
struct PublishRequest {
    /// An entry as the client has sent it.
    struct Entry {
        enum Content {
            case classic(PutEventsEntry)
            /// The wire has turned the byte string into Base64.
            case raw(base64: String, contentType: String, metadata: JSONObject)
        }

        let content: Content
        var group: String?
        var deduplicationID: String?
    }

    static let maximumEntries: Int = 100
    static let maximumBytes: Int = 1 << 20
    static let classicKeys: [String] = ["events:source", "events:detail-type"] + commonKeys
    static let rawKeys: [String] = ["events:Metadata/"] + commonKeys
    private static let commonKeys: [String] = ["events:SystemMetadata/ContentType", "events:eventBusInvocation"]

    private(set) var entries: [Entry] = []
    let isContentBased: Bool

    init(_ input: inout ConstraintChecker, isRaw: Bool) throws(AWSError) {
        isContentBased = input.isContentBased()
        let elements: [JSONValue] =
            input.list("Entries", required: true, length: 1...Self.maximumEntries) { _ in "..." } ?? []
        var found: [Entry] = []
        input.objects(elements[...], of: "Entries") { found.append(isRaw ? Entry(raw: &$0) : Entry(classic: &$0)) }
        entries = found
        let hasRegistry: Bool = isRaw && input.object("SchemaRegistryConfiguration") != nil
        try input.finish()
        guard !hasRegistry else {
            throw .validation("Busbar has no schema registries. Publish JSON, or bytes as application/octet-stream.")
        }
        guard entries.reduce(0, { $0 + $1.size }) <= Self.maximumBytes else {
            throw .validation(
                "Total size of the entries in the request is over the limit of \(Self.maximumBytes) bytes."
            )
        }
    }
}

extension PublishRequest.Entry {
    fileprivate init(classic input: inout ConstraintChecker) {
        let entry: PutEventsEntry = PutEventsEntry(
            source: input.string("Source", required: true, length: 1...256) ?? "",
            detailType: input.string("DetailType", required: true, length: 1...128) ?? "",
            detail: Array((input.string("Detail") ?? "{}").utf8),
            resources: input.strings("Resources", length: 0...100, element: 0...2_048) ?? [],
            time: input.time("Time")
        )
        var names: (String?, String?) = (nil, nil)
        input.object("SystemMetadata") { names = Self.names(in: &$0) }
        self.init(content: .classic(entry), group: names.0, deduplicationID: names.1)
    }

    fileprivate init(raw input: inout ConstraintChecker) {
        let data: String = input.string("Data", required: true) ?? ""
        let values: ClosedRange<Int> = 1...PublishRequest.maximumBytes
        let metadata: JSONObject =
            input.textMap("Metadata", count: 100, keys: 1...128, keyPattern: .metadataKey, values: values) ?? [:]
        var type: String = ""
        var names: (String?, String?) = (nil, nil)
        input.object("SystemMetadata", required: true) { input in
            type = input.string("ContentType", required: true, length: 1...256, pattern: .contentType) ?? ""
            names = Self.names(in: &input)
        }
        let content: Content = .raw(base64: data, contentType: type, metadata: metadata)
        self.init(content: content, group: names.0, deduplicationID: names.1)
    }

    private static func names(in input: inout ConstraintChecker) -> (group: String?, deduplicationID: String?) {
        (
            input.string("EventGroupId", length: 1...128),
            input.string("DeduplicationId", length: 1...128, pattern: .notBlank)
        )
    }

    /// The bytes that count for the limit of a call.
    var size: Int {
        switch content {
        case .classic(let entry): return entry.size
        case .raw(let base64, _, let metadata):
            let bytes: Int = base64.utf8.count / 4 * 3 - base64.utf8.suffix(2).count { $0 == UInt8(ascii: "=") }
            return metadata.members.reduce(max(0, bytes)) {
                $0 + $1.key.utf8.count + ($1.value.string?.utf8.count ?? 0)
            }
        }
    }

    /// Whether its ``conditions`` are certainly those of another entry.
    func hasConditions(of other: Self) -> Bool {
        switch (content, other.content) {
        case (.classic(let own), .classic(let other)):
            TextKey(own.source) == TextKey(other.source) && TextKey(own.detailType) == TextKey(other.detailType)
        case (.raw(_, let type, let metadata), .raw(_, let otherType, let otherMetadata)):
            TextKey(type) == TextKey(otherType) && metadata.members.isEmpty && otherMetadata.members.isEmpty
        default: false
        }
    }

    /// How policies see the entry.
    var conditions: ConditionValues {
        let direct: ConditionValues = [("events:eventBusInvocation", ["false"])]
        switch content {
        case .classic(let entry):
            return direct + [
                ("events:SystemMetadata/ContentType", [PublishedEntry.envelopeType]), ("events:source", [entry.source]),
                ("events:detail-type", [entry.detailType]),
            ]
        case .raw(_, let type, let metadata):
            return direct + [("events:SystemMetadata/ContentType", [type])]
                + metadata.members.map { ("events:Metadata/\($0.key)", [$0.value.string ?? ""]) }
        }
    }
}
