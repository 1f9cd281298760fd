/// The keys that a revocation list revokes. The serial numbers of an enrolling CA contain a digest of the key, and it lists one only
/// to end that key. So an entry also covers the certificates that the CA issues later, after a restore has made it forget the entry.
package struct RevokedKeys: Sendable {
    private let keys: Set<ArraySlice<UInt8>>

    private static let mark: UInt8 = 0x45
    private static let timeBytes: Int = 5

    package init(serials: [[UInt8]]) { keys = Set(serials.compactMap(Self.key)) }

    package var isEmpty: Bool { keys.isEmpty }

    /// Whether the certificate with this serial number is for one of the keys.
    package func covers(serial: [UInt8]) -> Bool { Self.key(in: serial).map(keys.contains) ?? false }

    private static func key(in serial: [UInt8]) -> ArraySlice<UInt8>? {
        serial.count == 1 + Digest.keyIDBytes + timeBytes && serial[0] == mark ? serial[1...Digest.keyIDBytes] : nil
    }
}
