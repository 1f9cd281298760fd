import EventModel
import SansIO

/// Converts a notification of MinIO, Ceph RGW or classic S3 into the events of `aws.s3` (spec: webhooks §3).
enum BucketNotification {
    static let source: String = "aws.s3"
    /// The body is parsed as a tree. A record has about 1 KB, and stores send one at a time.
    static let maximumBytes: Int = 128 << 10

    static func events(in body: [UInt8], for path: SourcePath) throws(WebhookRefusal) -> [InboundEvent] {
        let root: JSONObject?
        do { root = try JSONValue(parsing: body, maximumDepth: 32).object } catch { throw WebhookRefusal(error) }
        if root?["Event"]?.string?.utf8.elementsEqual("s3:TestEvent".utf8) == true { return [] }
        guard let records = root?["Records"]?.array else {
            throw .malformed("The body is not a bucket notification: it has no list Records.")
        }
        var events: [InboundEvent] = []
        for value in records {
            let record = Record(value: value)
            if let change = try record.change() { events.append(try record.event(change, for: path)) }
        }
        return events
    }
}

private struct Record {
    let value: JSONValue

    /// S3 reports the MD5 of no bytes for a delete marker.
    private static let markerETag: String = "d41d8cd98f00b204e9800998ecf8427e"

    private var isCeph: Bool { self["eventSource"] == "ceph:s3" }

    /// A number, or a string that is not empty.
    private subscript(path: String...) -> String? {
        switch path.reduce(Optional(value), { $0?.object?[$1] }) {
        case .string(let text)?, .number(let text)?: text.isEmpty ? nil : text
        default: nil
        }
    }

    /// Only the fields that are compared count. The key and the metadata of an object are payload.
    private var hasExcessMarks: Bool {
        let compared: [String?] = [
            self["eventName"], self["eventSource"], self["source", "userAgent"], self["s3", "object", "eTag"],
        ]
        return compared.contains { CombiningMarks.exceedLimit(in: $0 ?? "") }
    }

    func change() throws(WebhookRefusal) -> ObjectChange? {
        guard !hasExcessMarks else { throw .malformed("A record has \(CombiningMarks.excess).") }
        guard let given = self["eventName"] else { throw .malformed("A record has no eventName.") }
        let name = String(given.dropFirst(given.hasPrefix("s3:") ? 3 : 0))
        // The start of a multipart upload.
        if isCeph, name == "ObjectCreated:Post", self["s3", "object", "eTag"] == nil { return nil }
        // MinIO also reports expirations that have failed.
        guard self["responseElements", "error"] == nil else { return nil }
        let change = ObjectChange.named[name]
        // MinIO reports an expiration as a deletion by this client.
        if case .deleted(let isMarker, _)? = change, self["source", "userAgent"]?.hasPrefix("Internal: [ILM") == true {
            return .deleted(isMarker: isMarker, byLifecycle: true)
        }
        return change
    }

    func event(_ change: ObjectChange, for path: SourcePath) throws(WebhookRefusal) -> InboundEvent {
        guard let bucket = self["s3", "bucket", "name"], let key = self["s3", "object", "key"] else {
            throw .malformed("A record has no s3.bucket.name or no s3.object.key.")
        }
        let requestID = self["responseElements", "x-amz-request-id"]
        let principal = self["userIdentity", "principalId"] ?? path.account.description
        var detail: JSONObject = [
            "version": "0", "bucket": .object(["name": .string(bucket)]), "object": .object(try object(key, change)),
            "request-id": .string(requestID ?? ""),
            "requester": .string(change.isAutomatic ? "s3.amazonaws.com" : principal),
        ]
        if !change.isAutomatic { detail["source-ip-address"] = address.map(JSONValue.string) }
        for (name, text) in particulars(of: change) { detail[name] = text.map(JSONValue.string) }

        // One request can change many objects, and no single field is unique in all stores.
        let marks = [requestID, self["s3", "object", "sequencer"], self["eventId"], self["eventTime"]]
        let identity = marks + [self["eventName"], self["s3", "object", "versionId"], bucket, key]
        return InboundEvent(
            source: BucketNotification.source,
            detailType: change.detailType,
            detail: JSONValue.object(detail).bytes,
            deliveryID: marks.allSatisfy { $0 == nil }
                ? nil : Array(identity.map { $0 ?? "" }.joined(separator: "\n").utf8),
            resources: ["arn:\(ARN.partition(of: path.region)):s3:::\(bucket)"],
            time: self["eventTime"].flatMap(Timestamp.init(eventTime:))
        )
    }

    private func object(_ key: String, _ change: ObjectChange) throws(WebhookRefusal) -> JSONObject {
        let decoded = isCeph ? Array(key.utf8) : PercentEncoding.decode(Array(key.utf8)[...], plusIsSpace: true)
        var object: JSONObject = ["key": .string(String(decoding: decoded, as: UTF8.self))]
        if change.hasSize {
            // MinIO omits the size of an empty object.
            guard let size = UInt64(self["s3", "object", "size"] ?? "0") else {
                throw .malformed("The s3.object.size of a record is not a number of bytes.")
            }
            object["size"] = .integer(size)
        }
        var etag = self["s3", "object", "eTag"]?.filter { $0 != "\"" }
        if case .deleted(let isMarker, _) = change { etag = isMarker ? Self.markerETag : nil }
        object["etag"] = etag.map(JSONValue.string)
        object["version-id"] = self["s3", "object", "versionId"].map(JSONValue.string)
        switch change {
        case .created, .deleted: object["sequencer"] = sequencer.map(JSONValue.string)
        default: break
        }
        return object
    }

    /// Handlers compare sequencers as text. Ceph's is a time: seconds and nanoseconds as little-endian 32-bit words.
    private var sequencer: String? {
        let given = self["s3", "object", "sequencer"]
        guard isCeph, let given, given.utf8.count == 16, let bytes = Hexadecimal.bytes(given) else { return given }
        return Hexadecimal.text(Array(bytes[..<4].reversed()) + bytes[4...].reversed()).uppercased()
    }

    private func particulars(of change: ObjectChange) -> [(String, String?)] {
        switch change {
        case .created(let reason): [("reason", reason)]
        case .deleted(let isMarker, let byLifecycle):
            [
                ("reason", byLifecycle ? "Lifecycle Expiration" : "DeleteObject"),
                ("deletion-type", isMarker ? "Delete Marker Created" : "Permanently Deleted"),
            ]
        case .restoreInitiated, .restoreCompleted:
            [
                ("restore-expiry-time", self["glacierEventData", "restoreEventData", "lifecycleRestorationExpiryTime"]),
                ("source-storage-class", self["glacierEventData", "restoreEventData", "lifecycleRestoreStorageClass"]),
            ]
        case .storageClassChanged:
            [
                (
                    "destination-storage-class",
                    self["lifecycleEventData", "transitionEventData", "destinationStorageClass"]
                )
            ]
        case .accessTierChanged:
            [("destination-access-tier", self["intelligentTieringEventData", "destinationAccessTier"])]
        case .tagsAdded, .tagsDeleted, .aclUpdated, .restoreExpired: []
        }
    }

    /// The client's IP address without brackets and port. Handlers parse it, so anything else is omitted.
    private var address: String? {
        var text = Array((self["requestParameters", "sourceIPAddress"] ?? "").utf8)
        if text.first == UInt8(ascii: "[") {
            text = Array(text.dropFirst().prefix { $0 != UInt8(ascii: "]") })
        } else if text.count(where: { $0 == UInt8(ascii: ":") }) == 1 {
            text = Array(text.prefix { $0 != UInt8(ascii: ":") })
        }
        let (v4, v6) = (IPAddressText.v4(text.span, text.indices), IPAddressText.v6(text.span, text.indices))
        return v4 == nil && v6 == nil ? nil : String(decoding: text, as: UTF8.self)
    }
}
