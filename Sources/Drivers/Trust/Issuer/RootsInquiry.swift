import EventModel
import SansIO

/// Asks the members of the issuing cell for ``SignedRoots``, over links that accept any server.
struct RootsInquiry {
    enum Outcome {
        /// PEM text.
        case proven(String)
        /// Roots were offered, but none with a signature of the CA.
        case unproven
        case unanswered
    }

    let role: AuthorityKind
    /// The CA in the chain of the machine that asks.
    let authority: Certificate
    let links: any PeerLinkPort
    let certificates: any CertificatePort
    let random: () -> UInt64
    /// A member that offers only these is passed over. It may belong to a site that a recovery has replaced.
    var known: [Certificate] = []

    func ask(_ peers: [PeerAddress], completion: @escaping (Outcome) -> Void) {
        ask(MemberWalk(peers), otherwise: .unanswered, completion: completion)
    }

    private func ask(_ begun: MemberWalk, otherwise outcome: Outcome, completion: @escaping (Outcome) -> Void) {
        var walk: MemberWalk = begun
        guard let peer = walk.next() else { return completion(outcome) }
        let request: SignedRoots.Request = SignedRoots.Request(nonce: random() >> 1, key: authority.keyID)
        let path: String = role == .edge ? SignedRoots.path : SignedRoots.nodePath
        links.exchange(request.jsonBytes, path: path, with: peer, timeout: .seconds(120)) { result in
            var offered: SignedRoots?
            if case .success(let reply) = result {
                walk.follow(unverified: reply)
                if reply.status == 200 { offered = SignedRoots(untrustedJSON: reply.body) }
            }
            guard let offered, offered.isSigned(by: authority, for: request, using: certificates) else {
                return ask(walk, otherwise: offered == nil ? outcome : .unproven, completion: completion)
            }
            guard hasNews(offered) else { return ask(walk, otherwise: outcome, completion: completion) }
            completion(.proven(offered.roots))
        }
    }

    private func hasNews(_ offered: SignedRoots) -> Bool {
        do {
            return try !certificates.certificates(in: offered.roots, name: "the roots").allSatisfy(known.contains)
        } catch {
            // The caller reports the error when it reads them.
            return true
        }
    }
}
