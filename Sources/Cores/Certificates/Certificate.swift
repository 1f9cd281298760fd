import SansIO

/// An X.509 certificate that a ``CertificatePort`` has parsed. Nothing about it is verified.
package struct Certificate: Equatable, Sendable {
    /// The certificate as PEM text.
    package let pem: String
    /// The SHA-256 digest of the certificate, as hexadecimal digits.
    package let fingerprint: String
    /// See ``Digest/keyID(_:)``.
    package let keyID: String
    /// The distinguished name of the subject.
    package let subject: String
    /// The serial number, big-endian.
    package let serial: [UInt8]
    /// Its URI and DNS names.
    package let identity: CertificateIdentity
    package let ipAddresses: [String]
    package let notBefore: Timestamp
    package let notAfter: Timestamp
    /// Whether it may sign certificates and revocation lists.
    package let isAuthority: Bool
    /// The permitted subtrees of its name constraints. The URIs are host names.
    package let permitted: CertificateIdentity
    /// The port's own form, which spares it parsing the text again.
    package let native: any Sendable

    package init(
        pem: String,
        fingerprint: String,
        keyID: String,
        subject: String,
        serial: [UInt8],
        identity: CertificateIdentity,
        ipAddresses: [String],
        notBefore: Timestamp,
        notAfter: Timestamp,
        isAuthority: Bool,
        permitted: CertificateIdentity,
        native: any Sendable
    ) {
        self.pem = pem
        self.fingerprint = fingerprint
        self.keyID = keyID
        self.subject = subject
        self.serial = serial
        self.identity = identity
        self.ipAddresses = ipAddresses
        self.notBefore = notBefore
        self.notAfter = notAfter
        self.isAuthority = isAuthority
        self.permitted = permitted
        self.native = native
    }

    /// Its DNS names and IP addresses.
    package var hosts: [String] { identity.dnsNames + ipAddresses }

    package static func == (left: Certificate, right: Certificate) -> Bool { left.fingerprint == right.fingerprint }
}

/// A certificate revocation list that a ``CertificatePort`` has parsed. Its signature is not verified.
package struct CRL: Equatable, Sendable {
    /// The list as PEM text.
    package let pem: String
    /// The same for all versions of a list.
    package let id: String
    /// The distinguished name of the issuer.
    package let issuer: String
    /// The CRL number; 0 if it has none.
    package let number: Int64
    package let thisUpdate: Timestamp
    /// The port's own form.
    package let native: any Sendable

    package init(pem: String, id: String, issuer: String, number: Int64, thisUpdate: Timestamp, native: any Sendable) {
        self.pem = pem
        self.id = id
        self.issuer = issuer
        self.number = number
        self.thisUpdate = thisUpdate
        self.native = native
    }

    package static func == (left: CRL, right: CRL) -> Bool { left.pem == right.pem }
}

/// A PKCS #10 request whose signature is verified, so its sender has the key. The issuer chooses all names.
package struct CertificateRequest: Sendable {
    /// The request as PEM text.
    package let pem: String
    /// See ``Digest/keyID(_:)``.
    package let keyID: String
    /// The port's own form.
    package let native: any Sendable

    package init(pem: String, keyID: String, native: any Sendable) {
        self.pem = pem
        self.keyID = keyID
        self.native = native
    }
}

/// Why a certificate, a list or a key cannot be used.
package struct CertificateFault: Error, Equatable, CustomStringConvertible {
    package enum Code: Sendable {
        case expired, notYetValid, revoked, nameConstraint, unknownAuthority, other
    }

    package let code: Code
    package let description: String

    package init(_ code: Code = .other, _ description: String) {
        self.code = code
        self.description = description
    }
}
