import Certificates
import SansIO

/// A model of X.509. The PEM text of a certificate or a list holds only its place in a table, so nobody can forge one.
///
/// `@unchecked Sendable`: a world has one thread.
package final class ModelCertificates: CertificatePort, @unchecked Sendable {
    /// What a `Certificate` does not show.
    struct Issue: Sendable {
        let issuerKey: String
        let issuerName: String
        let isForServersOnly: Bool
    }

    /// What a `CRL` does not show.
    struct Entries: Sendable {
        let issuerKey: String
        let serials: [[UInt8]]
        let revoked: Set<[UInt8]>
        let names: NameRevocation.Index
        let keys: RevokedKeys
    }

    /// Every certificate of the world, in the order of their issue.
    private(set) var issued: [Certificate] = []
    private var signedLists: [CRL] = []
    private var generator: SeededGenerator

    package init(seed: UInt64) { generator = SeededGenerator(seed: seed) }

    package func certificates(in pem: String, name: String) throws(CertificateFault) -> [Certificate] {
        try look(up: .certificate, in: pem, name: name, table: issued)
    }

    package func lists(in pem: String, name: String) throws(CertificateFault) -> [CRL] {
        try look(up: .list, in: pem, name: name, table: signedLists)
    }

    private func look<Value>(up label: ModelPEM, in pem: String, name: String, table: [Value]) throws(CertificateFault)
        -> [Value]
    {
        var found: [Value] = []
        for body in label.bodies(in: pem) {
            guard let place = Int(body), place >= 0, place < table.count else {
                throw CertificateFault(.other, "\(name) is malformed")
            }
            found.append(table[place])
        }
        guard !found.isEmpty else { throw CertificateFault(.other, "\(name) has no \(label.rawValue)") }
        return found
    }

    package func serials(of list: CRL) -> [[UInt8]] { list.entries.serials }

    /// The text of a key is its ID.
    package func makeKey() -> String {
        let digits: String = Hexadecimal.text(generator.next()) + Hexadecimal.text(generator.next())
        return ModelPEM.key.text(String(digits.dropFirst(32 - 2 * Digest.keyIDBytes)))
    }

    func id(ofKey key: String) throws(CertificateFault) -> String {
        guard let id = ModelPEM.key.bodies(in: key).first else {
            throw CertificateFault(.other, "it is not a private key")
        }
        return id
    }

    package func request(forKey key: String) throws(CertificateFault) -> CertificateRequest {
        let id: String = try id(ofKey: key)
        return CertificateRequest(pem: ModelPEM.request.text(id), keyID: id, native: ())
    }

    package func request(in pem: String) throws(CertificateFault) -> CertificateRequest {
        guard let id = ModelPEM.request.bodies(in: pem).first else {
            throw CertificateFault(.other, "it is not a request")
        }
        return CertificateRequest(pem: pem, keyID: id, native: ())
    }

    package func authority(certificate: String, key: String) throws(CertificateFault) -> any AuthorityKey {
        let parsed: Certificate = try certificates(in: certificate, name: "the CA")[0]
        guard parsed.isAuthority, try parsed.keyID == id(ofKey: key) else {
            throw CertificateFault(.other, "the key is not that of the CA \(parsed.subject)")
        }
        return Authority(certificate: parsed, port: self)
    }

    package func makeRoot(key: String, _ draft: AuthorityDraft) throws(CertificateFault) -> Certificate {
        let id: String = try id(ofKey: key)
        let issue: Issue = Issue(issuerKey: id, issuerName: "CN=\(draft.commonName)", isForServersOnly: false)
        return add(LeafDraft(draft), key: id, permitted: draft.permitted ?? .empty, issue)
    }

    package func isSigned(_ certificate: Certificate, by authority: Certificate) -> Bool {
        certificate.issue.issuerKey == authority.keyID
    }

    package func isSigned(_ list: CRL, by authority: Certificate) -> Bool {
        list.entries.issuerKey == authority.keyID && list.issuer == authority.subject
    }

    package func verifies(_ signature: [UInt8], of message: [UInt8], by certificate: Certificate) -> Bool {
        signature == Self.signature(of: message, by: certificate)
    }

    static func signature(of message: [UInt8], by certificate: Certificate) -> [UInt8] {
        Digest.sha256(Array(certificate.keyID.utf8) + message)
    }

    /// `permitted` is nil for a leaf.
    private func add(_ draft: LeafDraft, key: String, permitted: CertificateIdentity?, _ issue: Issue) -> Certificate {
        let pem: String = ModelPEM.certificate.text(String(issued.count))
        let certificate: Certificate = Certificate(
            pem: pem,
            fingerprint: String(repeating: Hexadecimal.text(generator.next()), count: 4),
            keyID: key,
            subject: "CN=\(draft.commonName)",
            serial: draft.serial,
            identity: draft.names,
            ipAddresses: draft.ipAddresses,
            notBefore: draft.validity.lowerBound.wholeSeconds,
            notAfter: draft.validity.upperBound.wholeSeconds,
            isAuthority: permitted != nil,
            permitted: permitted ?? .empty,
            native: issue
        )
        issued.append(certificate)
        return certificate
    }

    private struct Authority: AuthorityKey {
        let certificate: Certificate
        let port: ModelCertificates

        private func issue(isForServersOnly: Bool) -> Issue {
            Issue(issuerKey: certificate.keyID, issuerName: certificate.subject, isForServersOnly: isForServersOnly)
        }

        func issue(_ draft: LeafDraft, to request: CertificateRequest) -> Certificate {
            port.add(draft, key: request.keyID, permitted: nil, issue(isForServersOnly: draft.isForServersOnly))
        }

        func issue(_ draft: AuthorityDraft, to request: CertificateRequest) -> Certificate {
            let permitted: CertificateIdentity = draft.permitted ?? .empty
            return port.add(LeafDraft(draft), key: request.keyID, permitted: permitted, issue(isForServersOnly: false))
        }

        func revoke(_ serials: [[UInt8]], number: Int64, validity: ClosedRange<Timestamp>) -> String {
            let sorted: [[UInt8]] = serials.sorted { $0.lexicographicallyPrecedes($1) }
            let list: CRL = CRL(
                pem: ModelPEM.list.text(String(port.signedLists.count)),
                id: certificate.keyID,
                issuer: certificate.subject,
                number: number,
                thisUpdate: validity.lowerBound.wholeSeconds,
                native: Entries(
                    issuerKey: certificate.keyID,
                    serials: sorted,
                    revoked: Set(sorted),
                    names: NameRevocation.Index(serials: sorted),
                    keys: RevokedKeys(serials: sorted)
                )
            )
            port.signedLists.append(list)
            return list.pem
        }

        func sign(_ message: [UInt8]) -> [UInt8] { ModelCertificates.signature(of: message, by: certificate) }
    }
}

extension Certificate {
    var issue: ModelCertificates.Issue {
        guard let issue = native as? ModelCertificates.Issue else { preconditionFailure("it is not of the model") }
        return issue
    }
}

extension CRL {
    var entries: ModelCertificates.Entries {
        guard let entries = native as? ModelCertificates.Entries else { preconditionFailure("it is not of the model") }
        return entries
    }
}

extension CertificateIdentity {
    fileprivate static let empty: CertificateIdentity = CertificateIdentity(uris: [], dnsNames: [])
}

extension LeafDraft {
    fileprivate init(_ draft: AuthorityDraft) {
        self.init(commonName: draft.commonName, names: .empty, serial: draft.serial, validity: draft.validity)
    }
}

extension Timestamp {
    fileprivate var wholeSeconds: Timestamp { Timestamp(milliseconds: seconds * 1_000) }
}
