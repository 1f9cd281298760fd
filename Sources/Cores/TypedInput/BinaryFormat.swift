/// The binary forms of certificates and keys, which people give where PEM text is wanted.
package enum BinaryFormat: Sendable {
    case der
    case pkcs12

    /// Nil for other bytes.
    package init?(of bytes: [UInt8]) {
        // Both begin with a sequence. Its length is one byte, or several with their number before them.
        guard bytes.count > 8, bytes[0] == 0x30 else { return nil }
        let hasLongLength: Bool = (0x80...0x84).contains(bytes[1])
        let content: ArraySlice<UInt8> = bytes.dropFirst(hasLongLength ? 2 + Int(bytes[1] & 0x7F) : 2)
        if content.starts(with: [0x02, 0x01, 0x03]) {
            self = .pkcs12
        } else if hasLongLength || content.starts(with: [0x02, 0x01]) {
            self = .der
        } else {
            return nil
        }
    }

    /// The cause and the fix. `command` is that of OpenSSL for what the file is to contain.
    package func advice(command: String = "x509") -> String {
        switch self {
        case .der: "the file is DER, not PEM: openssl \(command) -inform DER -in OLD -out NEW"
        case .pkcs12: "the file is PKCS #12, not PEM: openssl pkcs12 -nodes -in OLD -out NEW"
        }
    }
}
