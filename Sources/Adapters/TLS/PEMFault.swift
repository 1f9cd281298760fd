import TypedInput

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
        if let format = BinaryFormat(of: bytes) { return format.advice(command: kind.command) }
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
