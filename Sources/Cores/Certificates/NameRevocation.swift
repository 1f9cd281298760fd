import SansIO

/// An entry of a revocation list that revokes all certificates which its CA has issued for a URI so far. A CA that was restored from
/// a backup does not know their serial numbers.
///
/// It has the form of a serial number that no certificate has, so other programs ignore it.
package struct NameRevocation: Sendable {
    private let digest: [UInt8]
    /// Certificates whose validity begins at this second or earlier are revoked.
    package let cutoff: Timestamp

    private static let mark: [UInt8] = [0x45, 0, 0, 0, 0]
    private static let digestBytes: Int = 10
    private static let timeBytes: Int = 5
    /// As in the serial numbers of edges, the time in the entry is one by which the certificates have expired.
    private static let longestValidity: Int64 = 367 * 86_400

    package init(uri: String, cutoff: Timestamp) {
        digest = Self.digest(uri)
        self.cutoff = Timestamp(milliseconds: cutoff.seconds * 1_000)
    }

    /// Nil for an ordinary serial number.
    package init?(serial: [UInt8]) {
        guard serial.count == Self.mark.count + Self.digestBytes + Self.timeBytes, serial.starts(with: Self.mark) else {
            return nil
        }
        digest = Array(serial.dropFirst(Self.mark.count).prefix(Self.digestBytes))
        let end: Int64 = serial.suffix(Self.timeBytes).reduce(0) { $0 << 8 | Int64($1) }
        cutoff = Timestamp(milliseconds: (end - Self.longestValidity) * 1_000)
    }

    package var serial: [UInt8] {
        let end = cutoff.seconds + Self.longestValidity
        return Self.mark + digest + (0..<Self.timeBytes).reversed().map { UInt8(truncatingIfNeeded: end >> (8 * $0)) }
    }

    private static func digest(_ uri: String) -> [UInt8] { Array(Digest.sha256(Array(uri.utf8)).prefix(digestBytes)) }

    /// The entries of this kind among serial numbers.
    package struct Index: Sendable {
        private let cutoffs: [[UInt8]: Timestamp]

        package init(serials: [[UInt8]]) {
            let entries = serials.compactMap(NameRevocation.init(serial:))
            cutoffs = Dictionary(entries.map { ($0.digest, $0.cutoff) }, uniquingKeysWith: max)
        }

        package var count: Int { cutoffs.count }

        /// The latest cutoff for a URI.
        package func cutoff(for uri: String) -> Timestamp? {
            cutoffs.isEmpty ? nil : cutoffs[NameRevocation.digest(uri)]
        }
    }
}
