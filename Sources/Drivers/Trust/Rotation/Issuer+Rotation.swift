import EventModel
import SansIO

extension Issuer: RotatedIssuer {
    package var certificates: any CertificatePort { ports.certificates }
    package var lifetime: Duration { settings.lifetime }

    package func authorities() throws -> PresentAuthorities {
        guard settings.issuesNodes else { throw RotationRefusal(RotationStart.noIssuer) }
        return try PresentAuthorities(
            node: signer(.node).key.certificate,
            edge: signer(.edge).key.certificate,
            roots: ports.trust.roots,
            lists: ports.trust.lists,
            certificates: ports.certificates
        )
    }

    package func reload(completion: @escaping ((any Error)?) -> Void) { refreshAll(completion: completion) }

    package func laggards(below kind: Secret.Kind) -> [Laggard] {
        let role: AuthorityKind = kind == .nodeAuthority ? .node : .edge
        let signer: Signer? = usableSigner(role)
        let anchors: String? = signer?.anchors
        let authority: String? = signer?.fingerprint
        let lagging: [Laggard] = (role == .node ? registry.nodes : registry.edges).compactMap { name, record in
            guard record.revoked == nil else { return nil }
            let hasTrust: Bool = role == .edge ? record.anchors == anchors : held.hasEverything(record)
            guard !hasTrust || record.peer.authority != authority else { return nil }
            guard role == .node else {
                let isConnected: Bool = view.accounts(ofEdge: record.identity) != nil
                return Laggard(name: name, role: isConnected ? .connectedEdge : .absentEdge)
            }
            // A node of this cell that is no member has left, or has not finished its join.
            let isMember: Bool = view.members.contains { "\(own.cell)/\($0.name)" == name }
            return Laggard(name: name, role: isMember ? .member : .otherNode)
        }
        return lagging.sorted { $0.name < $1.name }
    }

    /// Only what the present CA does not get wrong too, so that its key can always be replaced.
    package func misfits(ofEdgeAuthority authority: Certificate) -> [String] {
        let present: [String] = usableSigner(.edge).map { misfits(under: $0.key.certificate.permitted.dnsNames) } ?? []
        let known: Set<TextKey> = Set(present.map { TextKey($0) })
        return misfits(under: authority.permitted.dnsNames).filter { !known.contains(TextKey($0)) }
    }

    private func misfits(under subtrees: [String]) -> [String] {
        let coverage: EdgeCoverage = EdgeCoverage(subtrees: subtrees, trustDomain: trustDomain)
        let edges: [Enrollee] = registry.edges.values.filter { $0.revoked == nil }.sorted { $0.id < $1.id }
        let excluded: [String] = edges.flatMap { edge in
            edge.ownNames.filter { name in
                Enrollee.account(in: name).map { !coverage.permits($0) }
                    ?? !subtrees.contains { ".\(name)".hasSuffix(".\($0)") }
            }.map { "the edge \(edge.id) has \($0.prefix { $0 != "." })" }
        }
        let reserved: [String] = registry.grants.grants.filter { coverage.reservation(of: $0.key) != nil }
            .sorted { $0.key < $1.key }.flatMap { account, grant in
                grant.coveredCells.map { "account \(account) of cell \($0) would be reserved for edges" }
            }
        return excluded + reserved
    }
}

extension HeldSecrets {
    /// The CA to use in place of the one in the configured files, with those that it has replaced.
    package func authority(for configured: Secret, certificates: any CertificatePort) throws -> HeldAuthority {
        let load: (Secret) throws -> any AuthorityKey = {
            try certificates.authority(certificate: $0.certificate ?? "", key: $0.key)
        }
        let used: Secret = present(for: configured)
        // On a machine that has joined or was recovered after a rotation, the files themselves have the new CA.
        let former: [Secret] = replacements.first { $0.secret.digest == used.digest }?.former ?? []
        return HeldAuthority(key: try load(used), former: try former.map(load))
    }
}
