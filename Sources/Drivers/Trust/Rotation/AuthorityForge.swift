import Certificates
import SansIO

/// Makes an ``AuthorityReplacement`` where the root's key is, and checks it on the leader.
package struct AuthorityForge {
    /// A root CA as PEM text.
    package struct Root: Equatable, Sendable {
        package let certificate: String
        package let key: String

        package init(certificate: String, key: String) {
            self.certificate = certificate
            self.key = key
        }
    }

    private let certificates: any CertificatePort
    private let present: PresentAuthorities
    private let now: Timestamp

    /// For machines whose clocks are behind.
    private static let backdating: Duration = .seconds(-86_400)

    package init(certificates: any CertificatePort, present: PresentAuthorities, now: Timestamp) {
        self.certificates = certificates
        self.present = present
        self.now = now
    }

    package func makeRoot(random: () -> UInt64) throws -> Root {
        let new: NewAuthority =
            try .make("root", signedBy: nil, permitted: nil, certificates: certificates, now: now, random: random)
        return Root(certificate: new.certificate, key: new.key)
    }

    /// `root` is the present root, or the new one if the root is the subject. `edgeSubtrees` replace those of the edge CA.
    package func replace(_ subject: Rotation.Subject, with root: Root, edgeSubtrees: [String]?, random: () -> UInt64)
        throws -> AuthorityReplacement
    {
        precondition(subject.isAuthority, "only a CA needs the root")
        let signer: any AuthorityKey = try certificates.authority(certificate: root.certificate, key: root.key)
        let isNew: Bool = subject == .rootAuthority
        let own: Certificate = try parse(present.root)
        guard isNew != (signer.certificate == own) else {
            throw JoinFailure(
                isNew
                    ? "the cell has this root already"
                    : "the kit has the root \(signer.certificate.subject), but the cell has \(own.subject)"
            )
        }
        let end: Timestamp = signer.certificate.notAfter
        guard now < end else { throw JoinFailure("the root has expired; run `busbar rotate root-ca`") }
        let authorities: [Secret] = try subject.kinds.map { kind in
            var permitted: CertificateIdentity = try parse(present.pem(of: kind)).permitted
            if kind == .edgeAuthority, let edgeSubtrees { permitted.dnsNames = edgeSubtrees }
            let new: NewAuthority = try .make(
                kind == .nodeAuthority ? "node" : "edge",
                signedBy: signer,
                permitted: permitted,
                certificates: certificates,
                now: now,
                random: random
            )
            return Secret(kind, key: new.key, certificate: new.certificate)
        }
        let earlier: CRL? = isNew ? nil : try present.list.map(parseList)
        let start: Timestamp = max(now + Self.backdating, earlier?.thisUpdate ?? .zero)
        // Nobody could sign the next list in time, so this one lasts as long as the root.
        let list: String = try signer.revoke(
            isNew ? [] : try revoked(by: subject),
            number: min(earlier?.number ?? 0, .max - 1) + 1,
            validity: min(start, end)...end
        )
        return AuthorityReplacement(authorities: authorities, root: isNew ? root.certificate : nil, list: list)
    }

    /// Throws unless the cell can finish the rotation with it. Returns the new edge CA, if there is one.
    func check(_ replacement: AuthorityReplacement, of subject: Rotation.Subject) throws -> Certificate? {
        guard replacement.authorities.map(\.kind) == subject.kinds,
            (replacement.root != nil) == (subject == .rootAuthority)
        else { throw JoinFailure("the request does not have the certificates that \(subject.rawValue) needs") }
        let root: Certificate = try parse(replacement.root ?? present.root)
        if replacement.root != nil {
            guard root.isAuthority, certificates.isSigned(root, by: root), root.keyID != (try parse(present.root)).keyID
            else { throw JoinFailure("the new root must be a self-signed CA with a new key") }
        }
        try checkValidity(of: root)
        var edge: Certificate?
        for secret in replacement.authorities {
            let new: Certificate = try certificates.authority(certificate: secret.certificate ?? "", key: secret.key)
                .certificate
            try check(new, as: secret.kind, below: root)
            if secret.kind == .edgeAuthority { edge = new }
        }
        let list: CRL = try parseList(replacement.list)
        guard certificates.isSigned(list, by: root), list.thisUpdate <= now else {
            throw JoinFailure("the revocation list must be signed by the root, and be valid now; check the clocks")
        }
        guard replacement.root == nil else { return edge }
        let isLater: Bool =
            try present.list.map(parseList).map { ($0.thisUpdate, $0.number) < (list.thisUpdate, list.number) } ?? true
        guard isLater, Set(certificates.serials(of: list)) == Set(try revoked(by: subject)) else {
            throw JoinFailure("the CAs or the list of the root have changed meanwhile; repeat the command")
        }
        return edge
    }

    private func check(_ new: Certificate, as kind: Secret.Kind, below root: Certificate) throws {
        let former: Certificate = try parse(present.pem(of: kind))
        guard certificates.isSigned(new, by: root), new.keyID != former.keyID, new.keyID != root.keyID else {
            throw JoinFailure("\(new.subject) must have a new key, and be signed by \(root.subject)")
        }
        try checkValidity(of: new)
        guard new.permitted.uris == former.permitted.uris,
            kind == .edgeAuthority || new.permitted.dnsNames == former.permitted.dnsNames
        else { throw JoinFailure("\(new.subject) must have the name constraints of \(former.subject)") }
        guard kind == .edgeAuthority else { return }
        let domain: String = try parse(present.node).permitted.uris.first ?? ""
        let subtrees: [String] = [".account.\(domain)", ".organization.\(domain)"]
        let names: [String] = new.permitted.dnsNames
        guard !names.isEmpty, names.allSatisfy({ subtrees.contains(where: ".\($0)".hasSuffix) }) else {
            throw JoinFailure("\(new.subject) must permit only DNS names of accounts and organizations")
        }
    }

    private func checkValidity(of certificate: Certificate) throws {
        guard now < certificate.notBefore || certificate.notAfter <= now else { return }
        throw JoinFailure("\(certificate.subject) is not valid now; check the clocks")
    }

    /// What the root's next list must have.
    private func revoked(by subject: Rotation.Subject) throws -> [[UInt8]] {
        let earlier: [[UInt8]] = try present.list.map { certificates.serials(of: try parseList($0)) } ?? []
        return earlier
            + (try subject.kinds.map { try parse(present.pem(of: $0)).serial }).filter { !earlier.contains($0) }
    }

    private func parse(_ pem: String) throws -> Certificate {
        let found: [Certificate] = try certificates.certificates(in: pem, name: "a CA")
        guard found.count == 1 else { throw JoinFailure("a CA must be one certificate") }
        return found[0]
    }

    private func parseList(_ pem: String) throws -> CRL {
        let found: [CRL] = try certificates.lists(in: pem, name: "the list of the root")
        guard found.count == 1 else { throw JoinFailure("the root must have one revocation list") }
        return found[0]
    }
}
