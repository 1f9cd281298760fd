import Delivery
import EventModel
import EventTransform
import Router
import SansIO
import ServiceKit

/// Builds the request of an API destination (spec: control §11.3).
struct EndpointRequest {
    /// A request without its body. That of a CloudEvent may lack the type of the body, and lacks its authorization.
    private struct Head {
        var request: HTTPClientRequest
        let form: RequestForm
    }

    private let destination: APIDestination
    private let credentials: ConnectionCredentials
    private let parameters: HTTPParameters
    private let target: RuleTarget
    private let hasInputForm: Bool
    /// Whether the target gets CloudEvents as their senders wrote them.
    private let wantsOriginal: Bool
    private let isStrict: Bool
    /// The head for all events; nil if it depends on the event, is large, or cannot be made.
    private var fixedHead: Head?
    /// Each target would keep a copy of its connection's parameters in the head, so they must be small.
    private static let maximumCachedBytes: Int = 8 << 10
    /// The limit for the content type that the sender of a CloudEvent has chosen.
    private static let maximumTypeBytes: Int = 1 << 10

    /// Prepares requests. The payload of a target with an input form is the data of a CloudEvent.
    init(
        destination: APIDestination,
        credentials: ConnectionCredentials,
        parameters: HTTPParameters,
        target: RuleTarget,
        isStrict: Bool
    ) {
        self.isStrict = isStrict
        self.destination = destination
        self.credentials = credentials
        self.parameters = parameters
        self.target = target
        hasInputForm = target.input != .event
        wantsOriginal = OriginalCloudEvents.areChosen(by: target.revision.target.definition)
        let shared = (credentials.query + credentials.headers).reduce(0) {
            $0 + $1.key.utf8.count + $1.value.utf8.count
        }
        if parameters.areFixed, target.subscriber?.parameters.members.isEmpty != false,
            shared <= Self.maximumCachedBytes
        {
            fixedHead = try? head(for: EventDocument([])).get()
        }
    }

    /// As EventBridge names itself, with Busbar's own name behind it.
    static let userAgent = "Amazon/EventBridge/ApiDestinations (Busbar)"

    /// Header fields that no parameter sets.
    private static let reserved: Set = [
        "connection", "content-length", "expect", "host", "keep-alive", "max-forwards", "proxy-authenticate",
        "proxy-connection", "range", "te", "trailer", "transfer-encoding", "upgrade", "user-agent", "via",
    ]

    /// The further header fields that AWS removes, and `strictCompatibility` therefore too.
    private static let removedByAWS: Set<String> = [
        "a-im", "accept-charset", "accept-datetime", "accept-encoding", "cache-control", "content-encoding",
        "content-md5", "date", "forwarded", "from", "http2-settings", "if-match", "if-modified-since", "if-none-match",
        "if-range", "if-unmodified-since", "origin", "pragma", "proxy-authorization", "referer", "warning",
    ]

    /// The request for a payload. Only a token is not in it.
    func make(_ payload: TargetPayload) -> Result<HTTPClientRequest, DeliveryFailure> {
        if let fixedHead { return fill(fixedHead, with: payload) }
        return head(for: target.document(of: payload), payload.subscribed).flatMap { fill($0, with: payload) }
    }

    private func fill(_ head: Head, with payload: TargetPayload) -> Result<HTTPClientRequest, DeliveryFailure> {
        var request = head.request
        // Most requests share all header fields. A change of these would copy them.
        let keepsFields = head.form == .plain && payload.traceHeader.isEmpty
        var headers = keepsFields ? [] : request.headers
        let body: ArraySlice<UInt8>
        do throws(DeliveryFailure) { body = try self.body(payload, head.form, &headers) } catch {
            return .failure(error)
        }
        if !keepsFields {
            if head.form != .plain { authorize(&headers) }
            payload.addTrace(to: &headers)
            request.headers = headers
        }
        // Servers and proxies refuse these methods with a body.
        if !["GET", "HEAD"].contains(destination.method) { request.content = body }
        return .success(request)
    }

    /// Adds the type of the body, unless a parameter has set one.
    private func add(type: String = "application/json; charset=utf-8", to headers: inout [HTTPField]) {
        if !headers.contains(where: { $0.name == "content-type" }) { headers.append(HTTPField("content-type", type)) }
    }

    private func authorize(_ headers: inout [HTTPField]) {
        if case .header(let field) = credentials.authorization { headers.replace(with: field) }
    }

    private func head(for event: @autoclosure () -> EventDocument, _ record: SubscribedRecord? = nil) -> Result<
        Head, DeliveryFailure
    > {
        let values: HTTPParameters.Resolved
        do throws(DeliveryFailure) {
            if let record {
                values = try HTTPParameters.resolved(ofSubscriber: record.parameters)
            } else {
                values = try parameters.resolved(for: event(), work: target.events.newWork())
            }
        } catch { return .failure(error) }
        guard let base = url(with: values.path) else {
            let text = "The values of the target do not fill the path of \(destination.endpoint)."
            return .failure(.permanent("INVALID_PARAMETER", text))
        }
        let query = Self.merged(values.query, credentials.query) { $0 }
        let written = Self.merged(values.headers, credentials.headers) { $0.lowercased() }
        var headers = written.map { HTTPField.written($0.key, $0.value) }
        headers.removeAll { Self.isReserved($0.name) || !Self.isFieldValue($0.value) }
        if isStrict { headers.removeAll { Self.removedByAWS.contains($0.name) } }
        headers.append(HTTPField("user-agent", Self.userAgent))
        if wantsOriginal {
            headers.removeAll { $0.name == OriginalCloudEvents.header }
            if RequestForm(headers) == .plain, !headers.contains(where: { $0.name == "ce-specversion" }) {
                headers.replace(with: HTTPField("content-type", CloudEvent.mediaType))
            }
        }
        let form = RequestForm(headers)
        if form == .plain {
            add(to: &headers)
            authorize(&headers)
        }
        let address = URLEncoding.adding(query, to: base)
        guard var request = HTTPClientRequest(method: destination.method, url: address, headers: headers)
        else {
            let text = "\(destination.endpoint) is no URL that begins with https:// or http://."
            return .failure(.permanent("INVALID_PARAMETER", text))
        }
        request.needsFields = false
        request.spell([credentials.keyName].compactMap { $0 } + written.map(\.key))
        return .success(Head(request: request, form: form))
    }

    /// The body in the form that the header fields choose.
    private func body(
        _ payload: TargetPayload,
        _ form: RequestForm,
        _ headers: inout [HTTPField]
    ) throws(DeliveryFailure) -> ArraySlice<UInt8> {
        // Pipes and subscribers have no envelope from which a CloudEvent could be made.
        guard form != .plain, payload.piped == nil, payload.subscribed == nil else {
            if form != .plain { add(to: &headers) }
            return adding(credentials.body, to: payload.body)
        }
        let data = hasInputForm ? Array(payload.body) : nil
        let input = form == .structured ? data.flatMap { try? JSONValue(parsing: $0) } : nil
        // The input is a CloudEvent already (spec: control §11.3).
        if ["specversion", "id", "source", "type"].allSatisfy({ input?.object?[$0] != nil }) {
            return adding(credentials.body, to: payload.body)
        }
        let envelope: EnvelopeParts = EnvelopeParts(payload, of: target)
        let metadata: [UInt8] = envelope.metadata
        guard var event = CloudEvent(envelope: metadata, data: data ?? envelope.detail) else {
            throw .unreadable
        }
        var original: CloudEventData?
        if let kept = payload.cloudAttributes {
            let hasOriginalData: Bool = !hasInputForm && credentials.body.isEmpty
            event.restore(kept, hasOriginalData: hasOriginalData)
            if wantsOriginal {
                original = event.restoreOrigin(kept, metadata: metadata, hasOriginalData: hasOriginalData)
            }
        }
        event.data = event.data.map { Array(adding(credentials.body, to: $0[...])) }
        guard form == .binary else {
            // Several lines of a template are no JSON value.
            if let data, input == nil { event.holdText(data) }
            return (original.map(event.structuredBody(with:)) ?? event.structured)[...]
        }
        try addAttributes(of: event, to: &headers)
        guard let original else {
            add(to: &headers)
            return (event.data ?? [])[...]
        }
        let type: String? = event["datacontenttype"] ?? original.impliedType
        guard let body: [UInt8] = original.body(contentType: type), Self.isFieldValue(type ?? ""),
            (type ?? "").utf8.count <= Self.maximumTypeBytes
        else {
            let text = "The CloudEvent has an invalid data_base64 or datacontenttype; use the structured form."
            throw .permanent("INVALID_PARAMETER", text)
        }
        if let type { add(type: type, to: &headers) }
        return body[...]
    }

    /// Adds the attributes of the binary form that no parameter has set.
    private func addAttributes(of event: CloudEvent, to headers: inout [HTTPField]) throws(DeliveryFailure) {
        headers.removeAll { $0.name == "ce-specversion" }
        let given = Set(headers.map(\.name))
        let added = event.headers.filter { !given.contains($0.name) }
        guard added.reduce(0, { $0 + $1.name.utf8.count + $1.value.utf8.count + 32 }) <= HTTPParameters.maximumBytes
        else {
            let text = "The attributes of the CloudEvent are too large for HTTP headers; use the structured form."
            throw .permanent("INVALID_PARAMETER", text)
        }
        headers += added
    }

    /// The endpoint with the values of the target for each `*` in its path; nil if a value is missing.
    ///
    /// A `*` elsewhere stays: an event must not choose the host, which gets the secrets of the connection.
    private func url(with values: [String?]) -> String? {
        let endpoint = destination.endpoint
        let end = endpoint.firstIndex { $0 == "?" || $0 == "#" } ?? endpoint.endIndex
        guard let host = endpoint[..<end].firstRange(of: "://")?.upperBound,
            let start = endpoint[host..<end].firstIndex(of: "/")
        else { return endpoint }
        let parts = endpoint[start..<end].split(separator: "*", omittingEmptySubsequences: false)
        guard parts.count > 1 else { return endpoint }
        guard parts.count - 1 <= values.count else { return nil }
        var path = String(parts[0])
        for (part, value) in zip(parts.dropFirst(), values) {
            guard let text = value, !text.isEmpty, TextKey(text) != ".", TextKey(text) != ".." else { return nil }
            path += String(decoding: URLEncoding.encode(text), as: UTF8.self) + part
        }
        return "\(endpoint[..<start])\(path)\(endpoint[end...])"
    }

    /// The parameters of target and connection. For equal keys, the connection wins.
    private static func merged(
        _ target: [(key: String, value: String)],
        _ connection: [ConnectionCredentials.Parameter],
        _ normalized: (String) -> String
    ) -> [(key: String, value: String)] {
        let taken = Set(connection.map { TextKey(normalized($0.key)) })
        return target.filter { !taken.contains(TextKey(normalized($0.key))) } + connection.map { ($0.key, $0.value) }
    }

    private static func isReserved(_ name: String) -> Bool {
        reserved.contains(name) || name.hasPrefix("x-forwarded-") || name.hasPrefix("x-amzn-")
    }

    /// Whether a value can stand in a header. One from an event can contain anything.
    private static func isFieldValue(_ value: String) -> Bool {
        value.utf8.allSatisfy { $0 >= 0x20 && $0 != 0x7F || $0 == 0x09 }
    }

    /// Adds members to a body that is a JSON object; another body stays as it is.
    private func adding(
        _ members: [ConnectionCredentials.Parameter],
        to body: ArraySlice<UInt8>
    ) -> ArraySlice<UInt8> {
        guard !members.isEmpty, var object = (try? JSONValue(parsing: Array(body)))?.object else { return body }
        var added = JSONObject()
        for member in members { added[member.key] = .string(member.value) }
        let keys = Set(members.map { TextKey($0.key) })
        object.members.removeAll { keys.contains(TextKey($0.key)) }
        object.members += added.members
        return JSONValue.object(object).bytes[...]
    }
}

extension HTTPClientRequest {
    /// Keeps the spelling of the names that have capital letters.
    mutating func spell(_ names: [String]) {
        let capitalized: [String] = names.filter { $0.utf8.contains { (0x41...0x5A).contains($0) } }
        if !capitalized.isEmpty { spellings = capitalized }
    }
}

extension [HTTPField] {
    /// Adds a field in place of all with its name.
    mutating func replace(with field: HTTPField) {
        removeAll { $0.name == field.name }
        append(field)
    }
}

/// The requests that targets have prepared with the credentials of a connection, as long as their destinations are the same.
final class PreparedRequests {
    var byTarget: [ObjectIdentifier: (request: EndpointRequest, destination: ResourceRow<APIDestination>?)] = [:]
}
