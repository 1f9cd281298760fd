/// Finds out why a file has no PEM text of the wanted kind, and how to mend it.
enum PEMFault {
    /// What a file is to contain.
    enum Kind: String {
        case certificate = "CERTIFICATE"
        case revocationList = "X509 CRL"
        case privateKey = "PRIVATE KEY"

        /// The command of OpenSSL that converts it.
        var command: String {
            switch self {
            case .certificate: "x509"
            case .revocationList: "crl"
            case .privateKey: "pkey"
            }
        }
    }

    /// The reason in words; nil for a file that does not tell.
    static func reason(_ bytes: [UInt8], _ kind: Kind) -> String? {
        if bytes.isEmpty { return "the file is empty" }
        if bytes.starts(with: [0xFF, 0xFE]) || bytes.starts(with: [0xFE, 0xFF]) {
            return "the file is UTF-16; save it as UTF-8"
        }
        // DER begins with a sequence: its length is one byte, or several with their number before them.
        if bytes.count > 8, bytes[0] == 0x30 {
            let content = bytes.dropFirst(bytes[1] < 0x80 ? 2 : 2 + Int(bytes[1] & 0x7F))
            if content.starts(with: [0x02, 0x01, 0x03]) {
                return "the file is PKCS #12, not PEM: openssl pkcs12 -nodes -in OLD -out NEW"
            }
            if bytes[1] >= 0x80 || content.starts(with: [0x02, 0x01]) {
                return "the file is DER, not PEM: openssl \(kind.command) -inform DER -in OLD -out NEW"
            }
        }
        if kind == .privateKey {
            let marks = ["BEGIN ENCRYPTED PRIVATE KEY", "Proc-Type: 4,ENCRYPTED"]
            if marks.contains(where: { contains($0, bytes) }) {
                return "the key is encrypted, and a node cannot ask for the password: openssl pkey -in OLD -out NEW"
            }
        }
        let other = kind == .privateKey ? Kind.certificate : .privateKey
        if contains("\(other.rawValue)-----", bytes), !contains("\(kind.rawValue)-----", bytes) {
            return kind == .privateKey
                ? "the file has a certificate and no private key; the two files may be exchanged"
                : "the file has a private key and no certificate; the two files may be exchanged"
        }
        return nil
    }

    private static func contains(_ text: String, _ bytes: [UInt8]) -> Bool {
        let wanted = Array(text.utf8)
        guard wanted.count <= bytes.count else { return false }
        return (0...bytes.count - wanted.count).contains { place in
            bytes[place] == wanted[0] && bytes[place..<place + wanted.count].elementsEqual(wanted)
        }
    }
}
