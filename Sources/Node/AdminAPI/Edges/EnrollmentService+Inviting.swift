import Cluster
import Enrollment
import EventModel
import Membership
import NodeCluster
import NodeSettings
import NodeSupport
import SansIO
import StorePorts
import TLS

extension EnrollmentService {
    func invite(_ body: EdgeInput, members: [AdvertisedMember], _ reply: AdminReply<InviteView>) {
        guard (1...604_800).contains(body.seconds), body.accounts != nil || body.name != nil else {
            return reply.refuse(EdgeInput.usage)
        }
        let given = body.seeds ?? []
        var edge = EdgeInvitation(
            name: body.name ?? "edge-\(body.accounts?.first ?? "")",
            accounts: body.accounts ?? [],
            organization: body.organization,
            seeds: given.isEmpty ? Set(members.map { "\($0.endpoint)" }).sorted() : given
        )
        edge.trustDomain = cluster.configuration.trustDomain
        if let problem = body.accounts == nil ? edge.problemApartFromAccounts : edge.problem {
            return reply.refuse(problem)
        }
        // The operator may just have replaced the CA.
        refresh { [self, edge] failure in
            do {
                if let failure { throw JoinFailure("the edge CA cannot be used: \(failure)") }
                var edge = edge
                edge.accounts = try body.accounts ?? chooseAccounts(for: edge.name)
                let token = try makeToken(for: edge, members: members, lifetime: .seconds(body.seconds))
                let text = try token.text()
                var invitation = Invitation(
                    tokenDigest: JoinToken.digest(text),
                    expires: token.expires,
                    issuers: members.map(\.id),
                    invitedBy: reply.user,
                    node: edge.name
                )
                invitation.accounts = edge.accounts
                var changes = try invitations.add(invitation, id: token.id, now: now)
                // An earlier release would accept revoked edges.
                for index in changes.indices { changes[index].minimumFormat = StoreMark.formatWithIAM }
                store.configure(changes) { result in
                    if case .failure(let error) = result {
                        return reply.refuse("the invitation cannot be stored: \(error)", status: 503)
                    }
                    let end = CivilTime(Timestamp(milliseconds: token.expires)).iso8601
                    reply.send(
                        InviteView(token: text, id: token.id, name: edge.name, expires: end, accounts: edge.accounts)
                    )
                }
            } catch {
                reply.refuse(error)
            }
        }
    }

    /// Revokes the unused tokens for a name, and completes with their number when that is durable.
    func revokeTokens(for name: String, completion: @escaping (Result<Int, any Error>) -> Void) {
        do {
            let changes = try invitations.revoke(for: name, now: now)
            guard !changes.isEmpty else { return completion(.success(0)) }
            store.configure(changes) { completion($0.map { _ in changes.count }.mapError { $0 }) }
        } catch {
            completion(.failure(error))
        }
    }

    /// Commands such as `account move` name a cell without its CA. An edge that has the name already may enroll again.
    private func checkIsNoCell(_ name: String, _ signer: EdgeSigner) throws {
        let cells =
            [CellIdentity(of: cluster.identity)] + cluster.follower.cells.map(\.identity)
            + cluster.knownAccounts.compactMap(cluster.cell(hosting:))
        guard registry.records[name] == nil,
            cells.contains(where: { $0.cell == name && $0.authority != signer.authority.host })
        else { return }
        throw JoinFailure("a cell named \(name) exists; choose another name")
    }

    private func makeToken(for edge: EdgeInvitation, members: [AdvertisedMember], lifetime: Duration) throws
        -> JoinToken
    {
        if let member = members.first(where: \.isOutdated) {
            throw JoinFailure("upgrade \(member.name) first: as the leader, it would not enforce revocations of edges")
        }
        let signer = try signer.get()
        try checkIsNoCell(edge.name, signer)
        try checkRoom(for: edge, key: nil, signer)
        // A trial with a key that is thrown away, so that the operator learns of a problem before the token travels.
        let proof = try SigningRequest(pem: SigningRequest.make(key: SigningRequest.makeKey()))
        _ = try signer.enroll(edge, proof, now: now, cutoff: cutoff(of: signer.uri(of: edge.name)))
        let port = UInt16(clamping: settings.listener.port)
        let addresses = members.map {
            ($0.name, "\(settings.addresses[$0.name] ?? NodeEndpoint(host: $0.endpoint.host, port: port))")
        }
        var random: any RandomNumberGenerator = SystemRandomNumberGenerator()
        var token = JoinToken(
            cellOf: cluster.identity,
            members: Dictionary(addresses) { first, _ in first },
            roots: [],
            expires: now + lifetime,
            using: &random
        )
        (token.kind, token.edge) = (JoinToken.edgeKind, edge)
        token.edge?.roots = signer.common.roots
        guard try token.text().utf8.count <= JoinToken.maximumBytes else {
            throw JoinFailure("peers.roots has too many certificates for a token")
        }
        return token
    }
}
