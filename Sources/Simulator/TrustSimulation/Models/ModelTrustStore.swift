import Certificates
import SansIO

/// What a process shows to its peers and accepts from them, by the rules of the TLS adapter.
///
/// `@unchecked Sendable`: a world has one thread.
package final class ModelTrustStore: TrustStorePort, @unchecked Sendable {
    package private(set) var ownChain: [Certificate] = []
    package private(set) var roots: [Certificate] = []
    package private(set) var ownLists: [CRL] = []
    package private(set) var lists: [CRL] = []
    package private(set) var reloads: UInt64 = 0
    package private(set) var incarnations: IncarnationTable = IncarnationTable()

    private struct Verdict {
        /// Why the chain is refused at any time.
        var fault: CertificateFault?
        var start: Timestamp = .zero
        var end: Timestamp = .distantFuture
    }

    private let port: ModelCertificates
    private var relayed: [CRL] = []
    /// By the fingerprints of a chain, until the next change.
    private var verdicts: [String: Verdict] = [:]

    private static let tolerance: Duration = .seconds(60)

    package init(_ port: ModelCertificates) { self.port = port }

    /// Takes the contents of files into use. A valid certificate stays while the new one is not valid.
    package func load(chain: String, roots: String, lists: String, now: Timestamp) throws(CertificateFault) {
        var new: [Certificate] = chain.isEmpty ? [] : try port.certificates(in: chain, name: "the chain")
        let newRoots: [Certificate] = try port.certificates(in: roots, name: "the roots")
        let newLists: [CRL] = lists.isEmpty ? [] : try port.lists(in: lists, name: "the lists")
        if let old = ownChain.first, let leaf = new.first,
            old.identity.uris != leaf.identity.uris || (old.isValid(at: now) && !leaf.isValid(at: now))
        {
            new = ownChain
        }
        guard new != ownChain || newRoots != self.roots || newLists != ownLists else { return }
        ownChain = new
        self.roots = newRoots
        ownLists = newLists
        changed()
    }

    package func enforce(relayed lists: [CRL]) {
        relayed = lists
        if latestLists != self.lists { changed() }
    }

    package func enforce(_ incarnations: IncarnationTable) {
        let isChange: Bool = incarnations.others != self.incarnations.others
        self.incarnations = incarnations
        if isChange { changed() }
    }

    private func changed() {
        lists = latestLists
        verdicts = [:]
        reloads += 1
    }

    private var latestLists: [CRL] {
        var latest: [CRL] = ownLists
        for list in relayed {
            latest.removeAll { $0.id == list.id && $0.version.lexicographicallyPrecedes(list.version) }
            if !latest.contains(where: { $0.id == list.id }) { latest.append(list) }
        }
        return latest
    }

    package func sign(_ message: [UInt8]) throws(CertificateFault) -> NodeSignature {
        guard let leaf = ownChain.first else { throw CertificateFault(.other, "the node has no certificate") }
        return NodeSignature(bytes: ModelCertificates.signature(of: message, by: leaf), chain: ownChain)
    }

    package func verify(_ chain: [Certificate], now: Timestamp) throws(CertificateFault) {
        guard !chain.isEmpty else { throw CertificateFault(.other, "there is no certificate") }
        let key: String = chain[0].fingerprint + chain[chain.count - 1].fingerprint
        let verdict: Verdict = verdicts[key] ?? judge(chain)
        verdicts[key] = verdict
        if let fault = verdict.fault { throw fault }
        if now + Self.tolerance < verdict.start { throw CertificateFault(.notYetValid, "it is not valid yet") }
        if now > verdict.end + Self.tolerance { throw CertificateFault(.expired, "\(chain[0].subject) has expired") }
    }

    /// Whether a later incarnation of a peer's cell is known than the one that the peer states.
    package func isSuperseded(_ peer: Certificate, stating incarnation: Incarnation) -> Bool {
        guard !incarnations.others.isEmpty, let uri = peer.identity.uris.first, let slash = uri.lastIndex(of: "/"),
            let known = incarnations.others[String(uri[...slash])]
        else { return false }
        return incarnation < known
    }

    private func judge(_ chain: [Certificate]) -> Verdict {
        var path: [Certificate] = [chain[0]]
        while let last = path.last, !roots.contains(last) {
            let issue: ModelCertificates.Issue = last.issue
            let signer: Certificate? = (roots + chain).first {
                $0.isAuthority && $0.keyID == issue.issuerKey && $0.subject == issue.issuerName
            }
            guard let signer, !path.contains(signer) else {
                return Verdict(fault: CertificateFault(.unknownAuthority, "\(issue.issuerName) is not trusted"))
            }
            path.append(signer)
        }
        var verdict: Verdict = Verdict()
        for (certificate, signer) in zip(path, path.dropFirst()) {
            let own: [CRL] = lists.filter { port.isSigned($0, by: signer) }
            if own.contains(where: { $0.revokes(certificate) }) {
                return Verdict(fault: CertificateFault(.revoked, "\(certificate.subject) is revoked"))
            }
            guard signer.permits(path[0].identity) else {
                return Verdict(fault: CertificateFault(.nameConstraint, "\(signer.subject) does not permit its names"))
            }
            verdict.start = own.map(\.thisUpdate).reduce(verdict.start, max)
        }
        verdict.start = path.map(\.notBefore).reduce(verdict.start, max)
        verdict.end = path.map(\.notAfter).reduce(verdict.end, min)
        if chain[0].issue.isForServersOnly || chain[0].identity.uris.count != 1 {
            verdict.fault = CertificateFault(.other, "\(chain[0].subject) is not the certificate of a node")
        }
        return verdict
    }
}

extension Certificate {
    func isValid(at time: Timestamp) -> Bool { notBefore <= time && time <= notAfter }

    /// Name constraints (RFC 5280 §4.2.1.10). A kind of name without a subtree is not constrained.
    fileprivate func permits(_ names: CertificateIdentity) -> Bool {
        let hosts: [String] = names.uris.map { String($0.dropFirst("spiffe://".count).prefix { $0 != "/" }) }
        let permitsHosts: Bool = hosts.allSatisfy { host in
            permitted.uris.contains { $0.hasPrefix(".") ? host.hasSuffix($0) : host == $0 }
        }
        let permitsNames: Bool = names.dnsNames.allSatisfy { name in
            permitted.dnsNames.contains { name == $0 || name.hasSuffix(".\($0)") }
        }
        return (permitted.uris.isEmpty || permitsHosts) && (permitted.dnsNames.isEmpty || permitsNames)
    }
}

extension CRL {
    fileprivate var version: [Int64] { [thisUpdate.milliseconds, number, Int64(entries.serials.count)] }

    fileprivate func revokes(_ certificate: Certificate) -> Bool {
        entries.revoked.contains(certificate.serial) || entries.keys.covers(serial: certificate.serial)
            || certificate.identity.uris.compactMap(entries.names.cutoff).contains { certificate.notBefore <= $0 }
    }
}
