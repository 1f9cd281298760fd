import EventModel
import EventTransform
import SansIO
import SigV4

/// How a webhook source authenticates requests and turns them into events.
package struct SourceDefinition: Sendable {
    package enum Kind: String, CaseIterable, Sendable {
        case github, stripe, slack, shopify, standard, hmac, bearer, basic, s3, aws
    }

    enum Payload {
        case json(JSONPayload)
        case bucketNotification
        case envelope
    }

    package let kind: Kind
    /// The settings as they were given, which is also their stored form.
    package let settings: JSONObject
    /// The values that `source` can have in its events; at least one.
    package let sources: [String]
    private let authentication: Authentication
    private let payload: Payload
    private let keptHeaders: KeptHeaders?

    /// Validates the settings of a source. One that the kind does not use is an error.
    package init(_ kind: Kind, name: String, settings: JSONObject) throws(InvalidSetting) {
        var reader = SettingsReader(settings, kind: kind)
        self.kind = kind
        self.settings = settings
        sources = try reader.sources(name: name)
        payload = try reader.payload()
        authentication = try reader.authentication(for: payload)
        keptHeaders = try reader.keptHeaders(for: payload, authentication)
        try reader.finish()
        guard case .json(let json) = payload else { return }
        let credential = RequestField.header(authentication.header)
        if json.typeField == credential || json.typeField == .header("authorization") {
            throw InvalidSetting("DetailTypeFrom must not name a header with credentials: events would reveal them.")
        }
        if kind != .hmac, json.idField == credential {
            throw InvalidSetting("IdFrom must not name the header with the secret: all requests would be duplicates.")
        }
    }

    /// The settings with which the kind `hmac` accepts the same signatures; nil for a kind that every release has.
    package var settingsAsHMAC: JSONObject? {
        guard var result = SettingsReader.presets[kind] else { return nil }
        result["Sources"] = .array(sources.map(JSONValue.string))
        if settings["DetailType"] != nil { result["DetailTypeFrom"] = nil }
        for member in settings.members { result[member.key] = member.value }
        return result
    }

    /// The settings after an update. They are not validated yet.
    package func settings(with changes: JSONObject, resetting resets: [String]) throws(InvalidSetting) -> JSONObject {
        for name in resets + changes.members.map(\.key) where !SettingsReader.names.contains(name) {
            throw InvalidSetting("There is no setting \(name.prefix(64)).")
        }
        var result = settings
        for name in SettingsReader.names {
            let isReset = resets.contains(name)
            guard !isReset || changes[name] == nil else { throw InvalidSetting("\(name) is both set and reset.") }
            result[name] = isReset ? nil : changes[name] ?? settings[name]
        }
        return result
    }

    /// The values that `detail-type` can have; nil if the sender chooses freely.
    package var detailTypes: [String]? {
        switch payload {
        case .json(let json): json.typeField == nil ? [json.detailType] : nil
        case .bucketNotification: Set(ObjectChange.named.values.map(\.detailType)).sorted()
        case .envelope: nil
        }
    }

    /// No kind accepts more bytes.
    package static let bodyLimit: Int = 1 << 20

    package var maximumBodyBytes: Int { kind == .s3 ? BucketNotification.maximumBytes : Self.bodyLimit }

    package var deliversServiceEvents: Bool { kind == .s3 || kind == .aws }

    /// Whether the sender takes the body of a success for an instruction. Slack does for the forms of modals and commands.
    package func needsEmptyResponse(to request: HTTPRequest) -> Bool {
        kind == .slack && !FormPayload.beginsLikeJSON(request.body)
    }

    /// Whether repeated deliveries are recognized.
    package var deduplicates: Bool { if case .json(let json) = payload { json.idField != nil } else { true } }

    /// Whether another definition of this kind reads delivery ids from the same place.
    package func hasSameDeliveryIDs(as other: SourceDefinition) -> Bool {
        guard case .json(let own) = payload, case .json(let others) = other.payload else { return true }
        return own.idField == others.idField
    }

    /// A secret in the form that senders of this kind expect.
    package func secret(from random: [UInt8]) -> String {
        let prefix = kind == .standard || kind == .stripe ? StandardWebhooks.secretPrefix : ""
        return prefix + (authentication.hasBase64Secret ? Base64.encode(random) : Hexadecimal.text(random))
    }

    /// Derives what ``verify(_:keys:now:digest:)`` needs from a secret.
    package func key(of secret: String, digest: any SigV4Digest) throws(InvalidSetting) -> [UInt8] {
        guard let key = authentication.key(of: secret, digest: digest) else {
            throw InvalidSetting(authentication.secretRule)
        }
        return key
    }

    /// Checks that a request proves one of the keys, and is recent. The body is not parsed.
    package func verify(_ request: HTTPRequest, keys: [[UInt8]], now: Timestamp, digest: any SigV4Digest)
        throws(WebhookRefusal)
    {
        try authentication.verify(request, keys: keys, now: now, digest: digest)
    }

    /// The text that an authentic request asks to have returned, in place of bringing an event.
    package func challenge(in request: HTTPRequest) -> String? {
        guard kind == .slack else { return nil }
        let field = { (name: String) in try? RequestField.body([name]).value(in: request, json: request.body) }
        return field("type")?.utf8.elementsEqual("url_verification".utf8) == true ? field("challenge") : nil
    }

    /// The events of an authentic request. A bucket notification can have none or several.
    package func events(of request: HTTPRequest, at path: SourcePath) throws(WebhookRefusal) -> [InboundEvent] {
        var request = request
        // Senders on Windows write a byte-order mark, which RFC 8259 lets a parser ignore.
        if request.body.starts(with: "\u{FEFF}".utf8) { request.body.removeFirst(3) }
        switch payload {
        case .json(let json): return [try json.event(of: request, source: sources[0], keeping: keptHeaders)]
        case .bucketNotification: return try BucketNotification.events(in: request.body, for: path)
        case .envelope:
            let event = try ForwardedEnvelope(request.body).event()
            guard sources.contains(where: { $0.utf8.elementsEqual(event.source.utf8) }) else {
                let allowed = sources.joined(separator: ", ")
                throw WebhookRefusal(.denied, "This source accepts events of \(allowed), not of \(event.source).")
            }
            return [event]
        }
    }
}
