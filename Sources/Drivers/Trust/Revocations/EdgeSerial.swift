import Certificates
import SansIO

/// The serial number of an edge's certificate: a digest of its key, and a time by which it has expired.
///
/// All certificates of a key in one third of a lifetime have the same number. So a cell that was restored from a backup can compute the
/// serial numbers that it has forgotten, and a revocation list alone tells which keys are revoked.
package struct EdgeSerial: Codable, Hashable, Sendable {
    /// See `Digest.keyID`.
    package var key: String
    /// Seconds since 1970.
    package var end: Int64

    /// The longest time after its expiry in which a certificate is renewed.
    package static let maximumGraceDays: Int = 365
    /// Keeps the number positive and its length fixed.
    private static let mark: UInt8 = 0x45
    private static let keyBytes: Int = Digest.keyIDBytes
    private static let timeBytes: Int = 5

    package init(key: String, issued: Timestamp, lifetime: Duration) {
        let seconds = lifetime.components.seconds
        (self.key, end) = (key, (issued.seconds / (seconds / 3) + 1) * (seconds / 3) + seconds)
    }

    /// Nil for a serial number of any other issuer.
    package init?(_ bytes: [UInt8]) {
        guard bytes.count == 1 + Self.keyBytes + Self.timeBytes, bytes[0] == Self.mark else { return nil }
        key = Hexadecimal.text(bytes[1...Self.keyBytes])
        end = bytes.suffix(Self.timeBytes).reduce(0) { $0 << 8 | Int64($1) }
    }

    /// All that a key can have on a valid certificate now, or get while its revocation is being stored.
    package static func possible(for key: String, now: Timestamp, lifetime: Duration) -> [EdgeSerial] {
        let period = lifetime.components.seconds / 3
        return (-4...1).map { EdgeSerial(key: key, issued: now + .seconds(period * $0), lifetime: lifetime) }
    }

    package var bytes: [UInt8] {
        let time = (0..<Self.timeBytes).reversed().map { UInt8(truncatingIfNeeded: end >> (8 * $0)) }
        return [Self.mark] + (Hexadecimal.bytes(key) ?? []) + time
    }

    /// The `NameRevocation`s for whose name there is a later one.
    package static func superseded(in serials: Set<EdgeSerial>) -> Set<EdgeSerial> {
        let names = serials.filter { NameRevocation(serial: $0.bytes) != nil }
        let latest = Dictionary(names.map { ($0.key, $0.end) }, uniquingKeysWith: max)
        return names.filter { $0.end != latest[$0.key] }
    }

    /// Whether the certificate is too old even for a renewal, so that lists may omit it.
    package func isObsolete(at time: Timestamp) -> Bool {
        time.seconds > end + Int64(Self.maximumGraceDays + 1) * 86_400
    }
}
