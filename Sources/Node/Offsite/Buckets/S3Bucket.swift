import Checksums
import ClientCredentials
import NodeSettings
import SansIO
import TLS
import Transport
import XMLReader

/// A prefix in a bucket of Amazon S3 or of a compatible store. It follows no redirects, and makes each request once.
final class S3Bucket: Bucket {
    /// The URL of the bucket, without a final slash.
    let base: String
    /// Empty, or with a final slash.
    private let root: String
    private let region: String
    private let key: @Sendable () -> NodeConfiguration.Service.Credentials
    private let client: BlockingClient

    /// The slowest link on which a transfer still finishes.
    private static let bytesPerSecond: Int = 32 << 10
    /// The size of a response is not known in advance. Objects have about this many bytes at most.
    private static let expectedObjectBytes: Int = 8 << 20
    /// `GLACIER_IR` is none of them, because it is read like any other class.
    private static let archiveClasses: [String] = ["GLACIER", "DEEP_ARCHIVE"]

    init(bucket: String, prefix: String, settings: BucketSettings) throws(BucketFailure) {
        guard let credentials = settings.credentials else {
            throw BucketFailure("\(settings.url) needs an access key: set offsite.credentials")
        }
        let file = credentials.place.map { CredentialsFile($0, credentials) }
        // The configuration may have been read days ago.
        file?.look()
        key = { file?.credentials ?? credentials }
        base = Self.base(of: bucket, settings)
        (root, region) = (prefix.isEmpty ? "" : prefix + "/", settings.region)
        var limits = HTTPSClientSettings()
        limits.proxy = settings.proxy.forConfiguredServers
        limits.maximumResponseBytes = BucketLimits.maximumObjectBytes
        limits.maximumPendingBytes = 4 * BucketLimits.maximumObjectBytes
        limits.connectionsPerHost = 16
        // With HTTP/2, a small upload would wait behind a checkpoint on the same connection.
        limits.requestsPerConnection = 1
        do {
            client = BlockingClient(tls: try .forClient(of: [base], authority: settings.roots), settings: limits)
        } catch {
            throw BucketFailure("the CAs for \(base) cannot be loaded: \(error)")
        }
    }

    /// Other stores have the bucket in the path. So has Amazon S3 if its wildcard certificate would not cover the name.
    private static func base(of bucket: String, _ settings: BucketSettings) -> String {
        if let endpoint = settings.endpoint { return "\(endpoint)/\(bucket)" }
        let domains = [("cn-", "amazonaws.com.cn"), ("eusc-", "amazonaws.eu")]
        let domain = domains.first { settings.region.hasPrefix($0.0) }?.1 ?? "amazonaws.com"
        let isLabel = bucket.allSatisfy { $0.isLowercase || $0.isNumber || $0 == "-" }
        let host = "s3.\(settings.region).\(domain)"
        return isLabel ? "https://\(bucket).\(host)" : "https://\(host)/\(bucket)"
    }

    func put(_ name: String, _ content: [UInt8]) throws(BucketFailure) {
        try BucketLimits.check(name, bytes: content.count)
        let response = try send("PUT", "/\(root)\(name)", body: content, expecting: content.count)
        // Any web server may respond with 200, and the object would be lost without a sign.
        guard response.status == 200, response.headers.contains(where: { $0.name == "etag" }) else {
            let refusal: BucketFailure = failure(response, "store \(name)")
            // A store that locks objects without versions refuses the repetition of a write whose response was lost.
            if refusal.cause == .locked, try get(name) == content { return }
            throw refusal
        }
    }

    func get(_ name: String) throws(BucketFailure) -> [UInt8]? {
        try BucketLimits.check(name)
        let response = try send("GET", "/\(root)\(name)", expecting: Self.expectedObjectBytes)
        if response.status == 200 { return response.body }
        guard isMissingObject(response) else { throw failure(response, "read \(name)") }
        return nil
    }

    func page(prefix: String, after: String?, continuation: String?) throws(BucketFailure) -> BucketPage {
        try BucketLimits.check(prefix: prefix)
        var query = "?list-type=2&prefix=\(PercentEncoding.encode(root + prefix))"
        if let continuation {
            query += "&continuation-token=\(PercentEncoding.encode(continuation))"
        } else if let after, after.hasPrefix(prefix) {
            // MinIO refuses a start outside the prefix. The caller filters the names anyway.
            query += "&start-after=\(PercentEncoding.encode(root + after))"
        }
        let response = try send("GET", (base.count { $0 == "/" } == 2 ? "/" : "") + query, expecting: 1 << 20)
        guard response.status == 200 else { throw failure(response, "list '\(prefix)'") }
        guard let page = Self.page(response.body, below: root) else {
            throw BucketFailure("\(base) responds with an incomplete listing, or is no S3 endpoint", isTemporary: true)
        }
        return page
    }

    /// Nil unless the document is whole: a short listing would pass for a backup that ends earlier.
    static func page(_ body: [UInt8], below root: String) -> BucketPage? {
        guard let result = XMLElement.document(body).first("ListBucketResult") else { return nil }
        var page = BucketPage(entries: [])
        for object in result.children where object.name == "Contents" {
            guard let key = object.first("Key")?.text, let size = object.first("Size").flatMap({ Int($0.text) }),
                size >= 0
            else { return nil }
            let name = String(key.dropFirst(root.count))
            if key.hasPrefix(root), BucketLimits.isName(name) {
                let isArchived: Bool = archiveClasses.contains(object.first("StorageClass")?.text ?? "")
                page.entries.append(BucketEntry(name: name, size: size, isArchived: isArchived))
            }
        }
        if result.first("IsTruncated")?.text == "false" { return page }
        page.continuation = result.first("NextContinuationToken")?.text
        return page.continuation?.isEmpty == false ? page : nil
    }

    func delete(_ name: String) throws(BucketFailure) {
        try BucketLimits.check(name)
        let response = try send("DELETE", "/\(root)\(name)", expecting: 0)
        guard [200, 204].contains(response.status) || isMissingObject(response) else {
            throw failure(response, "delete \(name)")
        }
    }

    func close() { client.close() }

    private func send(_ method: String, _ target: String, body: [UInt8] = [], expecting bytes: Int)
        throws(BucketFailure) -> HTTPResponse
    {
        // The store compares this signed hash with what it receives.
        var headers: [HTTPField] = [HTTPField("x-amz-content-sha256", Hexadecimal.text(OpenSSLDigest.sha256(body)))]
        // Object Lock requires a checksum besides. Not all compatible stores know the newer `x-amz-checksum-*`.
        if method == "PUT" { headers.append(HTTPField("content-md5", Self.contentMD5(body))) }
        guard var request = HTTPClientRequest(method: method, url: base + target, headers: headers, body: body) else {
            throw BucketFailure("\(base) is no URL")
        }
        let own = key()
        var signer = ClientSigner(region: region, service: "s3")
        signer.sign(
            &request,
            with: ClientKey(id: own.id, secret: own.secret, sessionToken: own.sessionToken),
            at: .system
        )
        do {
            return try client.send(request, timeout: .seconds(10 + bytes / Self.bytesPerSecond))
        } catch {
            throw BucketFailure("\(base) is unreachable: \(error)", isTemporary: true)
        }
    }

    static func contentMD5(_ body: [UInt8]) -> String {
        let digits: [UInt8] = MD5.hexDigest(of: body).compactMap(\.hexDigitValue).map { UInt8($0) }
        return Base64.encode(stride(from: 0, to: digits.count, by: 2).map { digits[$0] << 4 | digits[$0 + 1] })
    }

    /// A bucket with versions hides a locked object behind a delete marker. Other stores refuse, each in its own words.
    static func cause(code: String, message: String) -> BucketFailure.Cause? {
        if code == "InvalidObjectState" { return .archived }
        let codes: [String] = ["ObjectLocked", "ObjectLockedByBucketPolicy", "RetentionPolicyNotMet"]
        let phrases: [String] = ["object lock", "worm protected"]
        return codes.contains(code) || phrases.contains { message.lowercased().contains($0) } ? .locked : nil
    }

    /// A missing bucket, or a proxy with a wrong route, responds with 404 too.
    private func isMissingObject(_ response: HTTPResponse) -> Bool {
        response.status == 404
            && XMLElement.document(Array(response.body.prefix(4096))).first("Code")?.text == "NoSuchKey"
    }

    private func failure(_ response: HTTPResponse, _ action: String) -> BucketFailure {
        let document = XMLElement.document(Array(response.body.prefix(4096)))
        // Other fields, and the lines after the first, can repeat the request with its session token.
        let field = { (name: String) in
            document.first(name).map { TerminalText.escaped(String($0.text.prefix { !$0.isNewline }.prefix(200))) }
        }
        let code = field("Code")
        var text = "\(base) does not \(action): status \(response.status)"
        text +=
            code.map { ", \($0) \(field("Message") ?? "")" } ?? (response.status < 500 ? "; is it an S3 endpoint?" : "")
        let home = response.headers.first { $0.name == "x-amz-bucket-region" }?.value ?? field("Region")
        if let home, home != region {
            text += " (set offsite.region to \(TerminalText.escaped(String(home.prefix(64)))))"
        }
        // Expired credentials are renewed in their file.
        let passing = [
            "RequestTimeout", "ExpiredToken", "OperationAborted", "IncompleteBody", "XAmzContentSHA256Mismatch",
            "BadDigest",
        ]
        return BucketFailure(
            text,
            isTemporary: response.status >= 500 && response.status != 501 || [307, 408, 429].contains(response.status)
                || passing.contains(code ?? ""),
            cause: Self.cause(code: code ?? "", message: field("Message") ?? "")
        )
    }
}
