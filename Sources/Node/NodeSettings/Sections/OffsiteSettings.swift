import Foundation
import SansIO

/// The section `offsite`: continuous backup to a bucket (docs/operations/backup.md#back-up-continuously).
package struct OffsiteSettings: Equatable, Sendable {
    package var bucket: BucketSettings
    /// How far back a restore can go.
    package var retention: Duration = .seconds(7 * 86_400)
    /// How often changes are uploaded.
    package var interval: Duration = .seconds(2)
    /// The host names or IP addresses at which a promoted cell will be.
    package var standby: [String] = []

    package init(bucket: BucketSettings) { self.bucket = bucket }
}

/// Where a bucket is, and how to reach it. A directory needs only the URL.
package struct BucketSettings: Equatable, Sendable {
    package var url: BucketURL
    /// `https://HOST[:PORT]` of an S3-compatible store; nil for Amazon S3.
    package var endpoint: String?
    package var region: String = "us-east-1"
    package var credentials: NodeConfiguration.Service.Credentials?
    /// A PEM file of the CAs to trust; nil for the system's.
    package var roots: String?
    package var proxy: ProxySettings = ProxySettings()

    package init(url: BucketURL) { self.url = url }

    /// The value for ``endpoint``; nil unless a text is an HTTP URL without a path.
    package static func endpoint(_ text: String) -> String? {
        guard let request = HTTPClientRequest(method: "GET", url: text), request.target == "/" else { return nil }
        return "\(request.scheme.rawValue)://\(request.authority)"
    }

    package static func isRegion(_ text: String) -> Bool { text.wholeMatch(of: #/[A-Za-z0-9_-]{1,64}/#) != nil }
}
