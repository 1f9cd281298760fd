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

    /// The name of an entry that covers all nodes in the cell of a node, apart from those that are ``exempt(_:)``.
    package static func cell(of node: String) -> String {
        String(node[..<(node.utf8.lastIndex(of: UInt8(ascii: "/")) ?? node.endIndex)]) + "#former"
    }

    /// The name of an entry that exempts a node from those of its ``cell(of:)`` up to the same cutoff.
    package static func exempt(_ node: String) -> String { node + "#kept" }

    private static func digest(_ uri: String) -> [UInt8] { Array(Digest.sha256(Array(uri.utf8)).prefix(digestBytes)) }

    /// The entries of this kind among serial numbers.
    package struct Index: Sendable {
        private let cutoffs: [[UInt8]: Timestamp]

        package init(serials: [[UInt8]]) {
            let entries = serials.compactMap(NameRevocation.init(serial:))
            cutoffs = Dictionary(entries.map { ($0.digest, $0.cutoff) }, uniquingKeysWith: max)
        }

        package var count: Int { cutoffs.count }

        /// The latest cutoff for a URI, which may be that of its cell.
        package func cutoff(for uri: String) -> Timestamp? {
            guard !cutoffs.isEmpty else { return nil }
            return [cutoffs[NameRevocation.digest(uri)], cellCutoff(for: uri)].compactMap { $0 }.max()
        }

        /// The cutoff that a node has from the latest recovery of its cell.
        package func cellCutoff(for uri: String) -> Timestamp? {
            guard !uri.utf8.contains(UInt8(ascii: "#")),
                let cutoff: Timestamp = cutoffs[NameRevocation.digest(NameRevocation.cell(of: uri))]
            else { return nil }
            let exemption: Timestamp? = cutoffs[NameRevocation.digest(NameRevocation.exempt(uri))]
            return exemption.map { $0 >= cutoff } == true ? nil : cutoff
        }
    }
}
