import EventModel
import ServiceKit

/// An OpenID Connect provider. Its row is keyed by its location.
package struct OIDCProvider: Sendable {
    private static let scheme: String = "https://"

    /// The issuer's URL without the scheme.
    package let location: String
    package let created: Int
    package var clientIDs: [String] = []
    package var thumbprints: [String] = []
    package var tags: [Tag] = []

    package init(location: String, created: Int) { (self.location, self.created) = (location, created) }

    package func arn(in account: AccountID) -> String { "arn:aws:iam::\(account):oidc-provider/\(location)" }

    /// Nil unless the issuer is an HTTPS URL with a host, and without credentials, query and fragment.
    package static func location(ofIssuer url: String) -> String? {
        guard url.utf8.starts(with: scheme.utf8), url.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F }) else { return nil }
        let location = url.dropFirst(scheme.count)
        let host = location.prefix { $0 != "/" }
        guard !host.isEmpty, host.first != ":",
            host.allSatisfy({ $0.isLetter || $0.isNumber || "-._:[]".contains($0) }),
            !location.contains(where: { "?#*\\".contains($0) })
        else { return nil }
        return String(location)
    }
}

extension OIDCProvider: IAMRecord, TaggedRecord {
    package static let kind: ResourceKey.Kind = .init("iam-provider")
    package static let restoration: Restoration = .staysLatestUnlessPurged
    package static let pluralName: String = "OIDC providers"

    package init?(_ object: JSONObject) {
        guard let location = object["location"]?.string, let created = object["created"]?.integer,
            let clientIDs = object["clientIDs"]?.texts, let thumbprints = object["thumbprints"]?.texts
        else { return nil }
        self.init(location: location, created: created)
        (self.clientIDs, self.thumbprints) = (clientIDs, thumbprints)
    }

    package var object: JSONObject {
        [
            "location": .string(location), "created": .integer(created), "clientIDs": JSONValue(texts: clientIDs),
            "thumbprints": JSONValue(texts: thumbprints),
        ]
    }
}
