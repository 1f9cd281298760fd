import SansIO

/// The `CertificatePort` of production.
package struct OpenSSLCertificates: CertificatePort {
    package init() {}

    package func certificates(in pem: String, name: String) throws(CertificateFault) -> [Certificate] {
        try translating { try X509Certificate.parse(pem, name: name).map(Certificate.init) }
    }

    package func lists(in pem: String, name: String) throws(CertificateFault) -> [CRL] {
        try translating { try RevocationList.parse(pem, name: name).map(CRL.init) }
    }

    package func serials(of list: CRL) -> [[UInt8]] { list.openSSL.serials }

    package func makeKey() throws(CertificateFault) -> String { try translating { try SigningRequest.makeKey() } }

    package func request(forKey key: String) throws(CertificateFault) -> CertificateRequest {
        try request(in: translating { try SigningRequest.make(key: key) })
    }

    package func request(in pem: String) throws(CertificateFault) -> CertificateRequest {
        let parsed: SigningRequest = try translating { try SigningRequest(pem: pem) }
        return CertificateRequest(pem: pem, keyID: Digest.keyID(parsed.publicKeyDER), native: parsed)
    }

    package func authority(certificate: String, key: String) throws(CertificateFault) -> any AuthorityKey {
        OpenSSLAuthority(try translating { try CertificateIssuer(certificate: certificate, key: key) })
    }

    package func makeRoot(key: String, _ draft: AuthorityDraft) throws(CertificateFault) -> Certificate {
        precondition(draft.permitted == nil, "a root has no name constraints")
        let root: X509Certificate = try translating {
            try CertificateIssuer.makeRoot(
                key: key,
                commonName: draft.commonName,
                serial: draft.serial,
                validity: draft.validity
            )
        }
        return Certificate(root)
    }

    package func isSigned(_ certificate: Certificate, by authority: Certificate) -> Bool {
        certificate.openSSL.isSigned(by: authority.openSSL)
    }

    package func isSigned(_ list: CRL, by authority: Certificate) -> Bool {
        list.openSSL.isSigned(by: authority.openSSL)
    }

    package func verifies(_ signature: [UInt8], of message: [UInt8], by certificate: Certificate) -> Bool {
        certificate.openSSL.verifies(signature, withAnyKeyOf: message)
    }
}

/// The `AuthorityKey` of production.
package struct OpenSSLAuthority: AuthorityKey {
    package let certificate: Certificate
    private let issuer: CertificateIssuer

    package init(_ issuer: CertificateIssuer) {
        self.issuer = issuer
        certificate = Certificate(issuer.certificate)
    }

    package func issue(_ draft: LeafDraft, to request: CertificateRequest) throws(CertificateFault) -> Certificate {
        let leaf: X509Certificate = try translating {
            try issuer.issue(
                to: request.openSSL,
                commonName: draft.commonName,
                names: draft.names,
                ipAddresses: draft.ipAddresses,
                usages: draft.isForServersOnly ? [.server] : [.server, .client],
                serial: draft.serial,
                validity: draft.validity
            )
        }
        return Certificate(leaf)
    }

    package func issue(_ draft: AuthorityDraft, to request: CertificateRequest) throws(CertificateFault) -> Certificate
    {
        let authority: X509Certificate = try translating {
            try issuer.issueAuthority(
                to: request.openSSL,
                commonName: draft.commonName,
                permitted: draft.permitted,
                serial: draft.serial,
                validity: draft.validity
            )
        }
        return Certificate(authority)
    }

    package func revoke(_ serials: [[UInt8]], number: Int64, validity: ClosedRange<Timestamp>) throws(CertificateFault)
        -> String
    {
        try translating { try issuer.revoke(serials, number: number, validity: validity) }
    }

    package func sign(_ message: [UInt8]) throws(CertificateFault) -> [UInt8] {
        try translating { try issuer.sign(message) }
    }
}

extension Certificate {
    package init(_ parsed: X509Certificate) {
        let permitted: (uriHosts: [String], dnsNames: [String]) = parsed.permittedNames
        self.init(
            pem: parsed.pem,
            fingerprint: parsed.fingerprint,
            keyID: Digest.keyID(parsed.publicKeyDER),
            subject: parsed.subject,
            serial: parsed.serial,
            identity: parsed.identity,
            ipAddresses: parsed.ipAddresses,
            notBefore: parsed.notBefore,
            notAfter: parsed.notAfter,
            isAuthority: parsed.isAuthority,
            permitted: CertificateIdentity(uris: permitted.uriHosts, dnsNames: permitted.dnsNames),
            native: parsed
        )
    }

    package var openSSL: X509Certificate { unwrap(native) }
}

extension CRL {
    package init(_ parsed: RevocationList) {
        self.init(
            pem: parsed.pem,
            id: parsed.id,
            issuer: parsed.issuer,
            number: parsed.number,
            thisUpdate: parsed.thisUpdate,
            native: parsed
        )
    }

    package var openSSL: RevocationList { unwrap(native) }
}

extension CertificateRequest {
    package var openSSL: SigningRequest { unwrap(native) }
}

private func unwrap<Native>(_ native: any Sendable) -> Native {
    guard let value = native as? Native else { preconditionFailure("the value is from another CertificatePort") }
    return value
}

/// Runs work that throws a ``TLSError``.
func translating<Value>(_ work: () throws -> Value) throws(CertificateFault) -> Value {
    do {
        return try work()
    } catch {
        let code: CertificateFault.Code =
            switch (error as? TLSError)?.code {
            case .certificateExpired: .expired
            case .certificateNotYetValid: .notYetValid
            case .certificateRevoked: .revoked
            case .nameConstraint: .nameConstraint
            case .unknownAuthority: .unknownAuthority
            default: .other
            }
        throw CertificateFault(code, "\(error)")
    }
}
