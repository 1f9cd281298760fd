import CScan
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
        // An escape takes at most six bytes, and the names of the members take less than 100.
        let capacity = 100 + id.utf8.count + origin.members.count + 6 * texts
        withUnsafeTemporaryAllocation(of: UInt8.self, capacity: capacity) { buffer in
            var front = Front(buffer: buffer)
            front.append(static: "{\"version\":\"0\",\"id\":\"")
            id.utf8.span.withUnsafeBufferPointer { front.append($0) }
            front.append(static: "\",\"detail-type\":\"")
            front.append(escaping: detailType)
            front.append(static: "\",\"source\":\"")
            front.append(escaping: source)
            front.append(static: "\"")
            origin.members.withUnsafeBufferPointer { front.append($0) }
            front.append(static: ",\"resources\":[")
            for index in resources.indices {
                front.append(static: index > 0 ? ",\"" : "\"")
                front.append(escaping: resources[index])
                front.append(static: "\"")
            }
            front.append(static: "],\"detail\":")
            output.reserveCapacity(head.count + front.count + detail.count + 1)
            if !head.isEmpty { output.append(contentsOf: head) }
            output.append(contentsOf: UnsafeBufferPointer(rebasing: buffer[..<front.count]))
        }
        if isCompact { output.append(contentsOf: detail) } else { try JSONCompaction.appendObject(detail, to: &output) }
        output.append(UInt8(ascii: "}"))
        return output
    }
}

/// Collects the members before the detail. An array would take a hundred instructions for each piece.
private struct Front {
    let buffer: UnsafeMutableBufferPointer<UInt8>
    var count: Int = 0

    @inline(__always) mutating func append(_ bytes: UnsafeBufferPointer<UInt8>) {
        precondition(bytes.count <= buffer.count - count, "the envelope is larger than its estimate")
        guard let source = bytes.baseAddress else { return }
        buffer.baseAddress?.advanced(by: count).initialize(from: source, count: bytes.count)
        count += bytes.count
    }

    @inline(__always) mutating func append(static text: StaticString) {
        append(UnsafeBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount))
    }

    mutating func append(escaping text: String) {
        text.utf8.span.withUnsafeBufferPointer { bytes in
            precondition(6 * bytes.count <= buffer.count - count, "the envelope is larger than its estimate")
            count += cscan_escape(bytes.baseAddress, bytes.count, buffer.baseAddress?.advanced(by: count))
        }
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
