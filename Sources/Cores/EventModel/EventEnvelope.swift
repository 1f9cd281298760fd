import SansIO

/// Writes the event as EventBridge delivers it: compact, keys in the recorded order (spec: patterns §1.1, §1.3).
public struct EventEnvelope: Sendable {
    /// The event's id, shared by every rule, target and hop.
    public var id: String
    /// The entry's `DetailType`.
    public var detailType: String
    /// The entry's `Source`.
    public var source: String
    /// Who put the event, when and where.
    public var origin: EventOrigin
    /// The entry's `Resources`.
    public var resources: [String]

    /// Creates an envelope.
    public init(id: String, detailType: String, source: String, origin: EventOrigin, resources: [String]) {
        self.id = id
        self.detailType = detailType
        self.source = source
        self.origin = origin
        self.resources = resources
    }

    /// Creates an envelope with an origin of its own.
    public init(
        id: String,
        detailType: String,
        source: String,
        account: AccountID,
        time: Timestamp,
        region: String,
        resources: [String]
    ) {
        let origin = EventOrigin(account: account, time: time, region: region)
        self.init(id: id, detailType: detailType, source: source, origin: origin, resources: resources)
    }

    /// The envelope around `detail`, the text of a JSON object.
    ///
    /// - Parameters:
    ///   - detail: the JSON text; white space between its tokens is dropped.
    ///   - head: what is to stand before the event.
    /// - Returns: the head and the whole event as JSON text.
    /// - Throws: ``JSONError`` when `detail` is not a JSON object.
    public func bytes(detail: [UInt8], after head: [UInt8] = []) throws(JSONError) -> [UInt8] {
        try bytes(detail: detail, isCompact: false, after: head)
    }

    /// The same, but a detail that is known to be a compact JSON object is not checked again.
    package func bytes(detail: [UInt8], isCompact: Bool, after head: [UInt8]) throws(JSONError) -> [UInt8] {
        var output: [UInt8] = []
        let texts = resources.reduce(source.utf8.count + detailType.utf8.count) { $0 + $1.utf8.count + 3 }
        output.reserveCapacity(head.count + detail.count + 224 + texts)
        output.append(contentsOf: head)
        output.append(static: "{\"version\":\"0\",\"id\":\"")
        output.append(contentsOf: id.utf8)
        output.append(static: "\",\"detail-type\":")
        JSONStrings.append(detailType.utf8, to: &output)
        output.append(static: ",\"source\":")
        JSONStrings.append(source.utf8, to: &output)
        output.append(contentsOf: origin.members)
        output.append(static: ",\"resources\":[")
        for (index, resource) in resources.enumerated() {
            if index > 0 { output.append(UInt8(ascii: ",")) }
            JSONStrings.append(resource.utf8, to: &output)
        }
        output.append(static: "],\"detail\":")
        if isCompact { output.append(contentsOf: detail) } else { try JSONCompaction.appendObject(detail, to: &output) }
        output.append(UInt8(ascii: "}"))
        return output
    }
}

/// Who put an event, when and where. The events of a call share it, so that this is written only once.
public struct EventOrigin: Sendable {
    /// The members `account`, `time` and `region` of the event as JSON text, with a comma before each.
    fileprivate let members: [UInt8]

    /// Creates an origin.
    ///
    /// - Parameters:
    ///   - account: the account of the caller.
    ///   - time: the event's time; written in whole seconds.
    ///   - region: the region that took the event in.
    public init(account: AccountID, time: Timestamp, region: String) {
        var output: [UInt8] = []
        output.reserveCapacity(96)
        output.append(static: ",\"account\":\"")
        output.appendDigits(Int(account.number), atLeast: 12)
        output.append(static: "\",\"time\":\"")
        CivilTime(time).appendISO8601(to: &output)
        output.append(static: "\",\"region\":\"")
        output.append(contentsOf: region.utf8)
        output.append(UInt8(ascii: "\""))
        members = output
    }
}

extension [UInt8] {
    /// Appends a literal in one piece.
    fileprivate mutating func append(static text: StaticString) {
        text.withUTF8Buffer { append(contentsOf: $0) }
    }
}
