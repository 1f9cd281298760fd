import AWSWire
import EventModel
import Router
import SansIO
import ServiceKit

/// Turns the entries of one call into those of a log.
struct EntryComposer {
    /// Why an entry fails alone.
    struct Refusal: Error {
        var code: String = "ValidationError"
        let message: String
    }

    private let call: APICall
    private let context: RouterContext
    private let isContentBased: Bool
    private let traceHeader: String

    init(_ call: APICall, isContentBased: Bool, context: RouterContext) {
        (self.call, self.context, self.isContentBased) = (call, context, isContentBased)
        traceHeader = TraceHeader(call).ofEvent(nil) ?? ""
    }

    func compose(_ given: PublishRequest.Entry, at index: Int) throws(Refusal) -> PublishedEntry {
        var entry: PublishedEntry
        switch given.content {
        case .classic(let classic): entry = try envelope(of: classic)
        case .raw(let base64, let type, let metadata):
            entry = PublishedEntry(data: try Self.data(base64, contentType: type)[...], contentType: type)
            entry.metadata = metadata
        }
        entry.group = given.group
        entry.deduplicationID = given.deduplicationID
        entry.traceHeader = traceHeader
        if let token = call.token, !isContentBased, given.deduplicationID == nil {
            entry.repetitionKey = withUnsafeBytes(of: token.part(from: index).key.littleEndian) { Array($0) }
            entry.isFirstAttempt = token.attempt == 1 || token.attempt == CallToken.attemptNumberedZero
        }
        return entry
    }

    private func envelope(of given: PutEventsEntry) throws(Refusal) -> PublishedEntry {
        guard !given.source.utf8.starts(with: "aws.".utf8) else {
            throw Refusal(message: "Source must not begin with the reserved prefix aws.")
        }
        func bytes(id: String, time: Timestamp) throws(Refusal) -> [UInt8] {
            let envelope: EventEnvelope = EventEnvelope(
                id: id,
                detailType: given.detailType,
                source: given.source,
                origin: EventOrigin(account: call.caller.account, time: time, region: call.region),
                resources: given.resources
            )
            do throws(JSONError) { return try envelope.bytes(detail: given.detail) } catch {
                throw Refusal(code: "MalformedDetail", message: "Detail is malformed.")
            }
        }
        let data: [UInt8] = try bytes(
            id: EventID.make(using: &context.generator),
            time: given.time ?? context.clock.wall
        )
        guard data.count <= Quotas.maximumEventBytes else {
            throw Refusal(message: "The event is longer than \(Quotas.maximumEventBytes) bytes as JSON text.")
        }
        var entry: PublishedEntry = PublishedEntry(data: data[...], contentType: PublishedEntry.envelopeType)
        entry.kind = (given.source, given.detailType)
        if isContentBased { entry.comparedContent = try bytes(id: "", time: given.time ?? .zero) }
        return entry
    }

    /// JSON as it is, and all other bytes as a string with their Base64.
    private static func data(_ base64: String, contentType: String) throws(Refusal) -> [UInt8] {
        let type: String = contentType.prefix { $0 != ";" && $0 != " " }.lowercased()
        // Subscribers trust the account and the source in an envelope, and policies have seen neither.
        guard type != PublishedEntry.envelopeType else {
            throw Refusal(message: "The content type \(type) is reserved for PutEvents.")
        }
        guard !type.contains("avro"), !type.contains("protobuf") else {
            throw Refusal(message: "Busbar decodes neither Avro nor Protobuf. Use application/octet-stream.")
        }
        guard let bytes = Base64.decode(base64.utf8.span) else { throw Refusal(message: "Data is no byte string.") }
        guard RetainedDocument.isJSON(contentType: type) else { return JSONValue.string(base64).bytes }
        var reader: JSONReader = JSONReader(bytes, maximumDepth: Quotas.maximumDetailDepth)
        do throws(JSONError) {
            while try reader.next().kind != .end {}
        } catch {
            throw Refusal(message: "Data is not valid JSON, as its content type says.")
        }
        return bytes
    }
}
