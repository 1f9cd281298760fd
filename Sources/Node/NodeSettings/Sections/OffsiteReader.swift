import SansIO
import Yams

/// Reads the section `offsite`. It does not touch the bucket, not even a directory: a mount that hangs must not stop a start.
struct OffsiteReader {
    /// The data directory.
    let data: String?
    let environment: [String: String]
    let proxy: ProxySettings

    private static let maximumStandbys: Int = 8

    func read(_ root: ConfigurationReader, isSuspended: inout Bool) -> OffsiteSettings? {
        guard let reader = root.nested("offsite", expecting: "url") else { return nil }
        defer { reader.finish() }
        isSuspended = reader.bool("suspended") ?? false
        if reader.has("suspended"), root.value("offsite")?.mapping?.count == 1 { return nil }
        if !root.has("encryption") || EncryptionReader.isTurnedOff(in: root) {
            reader.note("needs encryption.rootKey, which protects what is uploaded", unless: ["encryption"])
        }
        return settings(reader, needsCredentials: true)
    }

    /// Reads the keys of the section. The cell's copy of it has no credentials.
    func settings(_ reader: ConfigurationReader, needsCredentials: Bool) -> OffsiteSettings? {
        let days = reader.integer("retentionDays", in: 1...3_650)
        let seconds = reader.integer("intervalSeconds", in: 1...300)
        let standby = standby(reader)
        guard var settings = bucket(reader, needsCredentials: needsCredentials).map(OffsiteSettings.init) else {
            return nil
        }
        if let days { settings.retention = .seconds(days * 86_400) }
        if let seconds { settings.interval = .seconds(seconds) }
        settings.standby = standby
        return settings
    }

    private func bucket(_ reader: ConfigurationReader, needsCredentials: Bool) -> BucketSettings? {
        let given = ["endpoint", "region", "credentials", "roots"].filter(reader.has)
        guard let text = reader.string("url") else {
            reader.miss("url", "is missing: s3://BUCKET/PREFIX or file:///DIRECTORY")
            return nil
        }
        var settings: BucketSettings
        do { settings = BucketSettings(url: try BucketURL(text)) } catch {
            reader.note("cannot be used: \(error)", key: "url")
            return nil
        }
        settings.proxy = proxy
        if case .directory(let path) = settings.url {
            for key in given { reader.note("is only for an s3:// URL", key: key) }
            if let data, path.split(separator: "/").starts(with: data.split(separator: "/")) {
                reader.note("must be outside the data directory", key: "url")
            }
            return settings
        }
        settings.endpoint = endpoint(reader)
        settings.roots = reader.file("roots")
        if settings.roots != nil, settings.endpoint?.hasPrefix("http://") == true {
            reader.note("is only for an endpoint with https://", key: "roots")
        }
        if let region = reader.string("region") {
            settings.region = region
            if !BucketSettings.isRegion(region) {
                reader.note("must be the name of a region, like us-east-1", key: "region")
            }
        } else if !given.contains("endpoint") {
            reader.miss(
                "region",
                "is missing: set it for Amazon S3, or endpoint for another store",
                unless: [reader.name("endpoint")]
            )
        }
        guard needsCredentials else { return settings }
        settings.credentials = reader.nested("credentials").flatMap { ServiceReader.readCredentials($0, environment) }
        if settings.credentials == nil { reader.miss("credentials", "is missing: the access key for the bucket") }
        return settings
    }

    private func endpoint(_ reader: ConfigurationReader) -> String? {
        guard let text = reader.string("endpoint") else { return nil }
        guard let request = HTTPClientRequest(method: "GET", url: text), let endpoint = BucketSettings.endpoint(text)
        else {
            reader.noteURL("endpoint", like: "https://minio.example.com:9000")
            return nil
        }
        if request.scheme == .http, !HostCheck.isLoopback(request.host) {
            reader.warn("has no TLS: objects are encrypted, but the network can hide or drop them", key: "endpoint")
        }
        return endpoint
    }

    private func standby(_ reader: ConfigurationReader) -> [String] {
        let items = reader.items("standby")
        if items.count > Self.maximumStandbys {
            reader.note("may have at most \(Self.maximumStandbys) entries", key: "standby")
        }
        for item in items where !item.text.isAddress && !(HostCheck.isHostName(item.text) && item.text.count <= 253) {
            reader.note("must be host names or IP addresses, without a port", at: item.node, key: "standby")
        }
        return items.map(\.text.canonicalHost)
    }
}
