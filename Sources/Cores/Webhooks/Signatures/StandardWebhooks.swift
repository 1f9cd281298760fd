import SansIO
import SigV4

/// Signs outgoing requests as Standard Webhooks (spec: webhooks §1).
package struct StandardWebhooks {
    package static let secretPrefix: String = "whsec_"
    package static let signatureHeader: String = HMACScheme.standard.header

    private let keys: [[UInt8]]

    /// Parses one secret, or two with a space between them. Each is `whsec_` and 24 to 64 bytes in Base64.
    package init?(secrets: String) {
        let texts = secrets.split(separator: " ").map(String.init)
        keys = texts.filter { $0.hasPrefix(Self.secretPrefix) }.compactMap(HMACScheme.standard.key)
        guard (1...2).contains(texts.count), keys.count(where: { (24...64).contains($0.count) }) == texts.count else {
            return nil
        }
    }

    /// The three headers of a request, with a signature for each secret.
    package func headers(id: String, body: ArraySlice<UInt8>, now: Timestamp, digest: any SigV4Digest) -> [HTTPField] {
        let (scheme, timestamp) = (HMACScheme.standard, String(now.milliseconds / 1_000))
        let message = scheme.message(id: id, timestamp: timestamp, body: body)
        let signatures = keys.map { scheme.prefix + Base64.encode(digest.hmac(of: message, key: $0)) }
        return [
            HTTPField("webhook-id", id), HTTPField("webhook-timestamp", timestamp),
            HTTPField(scheme.header, signatures.joined(separator: " ")),
        ]
    }
}
