import SansIO
import StorePorts

/// An invitation as the cell stores it. It contains no secret.
package struct Invitation: JSONRecord, Equatable, Sendable {
    package struct Use: Codable, Equatable, Sendable {
        package var node: String
        package var address: String
        var claimDigest: String
        /// Whether the node was added, or has used a later invitation. A node that is removed must not be added again.
        package internal(set) var isClosed: Bool = false
    }

    package var tokenDigest: String
    /// Milliseconds since 1970.
    package var expires: Int64
    /// The ids of the members when it was issued. A cell that is restored from a backup has none of them.
    package var issuers: [UInt64]
    /// The admin user who asked for it.
    package var invitedBy: String?
    /// The only node that may use it; nil for any.
    package var node: String?
    package internal(set) var use: Use?
    /// True if an operator has revoked it, or a later one has replaced it.
    package internal(set) var isRevoked: Bool?
    /// The names that the token has for the certificate of the node's listeners.
    var hosts: [String]?
    /// The accounts of an edge.
    package var accounts: [String]?

    package init(
        tokenDigest: String,
        expires: Int64,
        issuers: [UInt64],
        invitedBy: String? = nil,
        node: String? = nil,
        use: Use? = nil,
        isRevoked: Bool? = nil
    ) {
        (self.tokenDigest, self.expires, self.issuers) = (tokenDigest, expires, issuers)
        (self.invitedBy, self.node, self.use) = (invitedBy, node, use)
        self.isRevoked = isRevoked
    }
}

/// The invitations of one or more kinds, as a leader knows them.
///
/// A change applies here at once, so that of two concurrent uses only the first succeeds. The caller responds only when the returned
/// changes are replicated.
package struct Invitations: Sendable {
    /// Each kind has its own entries, so that a token of one is unknown to the other.
    package struct Kind: Equatable, Sendable {
        let prefix: String
        let maximumCount: Int

        package static let member: Kind = Kind(
            prefix: Invitations.prefix,
            maximumCount: Invitations.maximumCount
        )
        static let edge: Kind = Kind(prefix: "edge-invitation/", maximumCount: 10_000)
        /// For the certificates of the nodes of all cells. ``Invitation/node`` is `CELL/NODE`.
        static let node: Kind = Kind(prefix: "node-invitation/", maximumCount: 10_000)
    }

    package static let prefix: String = "invitation/"
    static let maximumCount: Int = 100
    /// How long after the token's expiry the leader still adds the node that has used it.
    static let grace: Duration = .seconds(3_600)

    private var all: [String: Invitation] = [:]
    private var kinds: [String: Kind] = [:]
    /// The keys of entries that the next change deletes.
    private var void: [String] = []

    /// Reads the entries with the prefixes of some kinds, and skips all others. `members` are the ids of the present members.
    package init(_ entries: [ConfigurationEntry], members: [UInt64], kinds wanted: [Kind] = [.member]) {
        for entry in entries {
            guard let kind = wanted.first(where: { entry.key.hasPrefix($0.prefix) }) else { continue }
            guard let invitation = Invitation(json: entry.value), invitation.issuers.contains(where: members.contains)
            else {
                void.append(entry.key)
                continue
            }
            let id: String = String(entry.key.dropFirst(kind.prefix.count))
            all[id] = invitation
            kinds[id] = kind
        }
    }

    package subscript(id: String) -> Invitation? { all[id] }

    /// Adds an invitation, and forgets those that have no effect any more.
    package mutating func add(_ invitation: Invitation, id: String, kind: Kind = .member, now: Timestamp) throws
        -> [ConfigurationChange]
    {
        let awaited = Set(pending(now: now).map(\.id))
        let over = ids(of: kind) { $1.expires <= now.milliseconds && !awaited.contains($0) }
        guard kinds.values.count(where: { $0 == kind }) - over.count < kind.maximumCount else {
            throw JoinFailure("the cell has \(kind.maximumCount) invitations; wait until some have expired")
        }
        let deletions = (void + over.map(key)).map { ConfigurationChange(key: $0, value: nil) }
        for id in over {
            all[id] = nil
            kinds[id] = nil
        }
        void = []
        all[id] = invitation
        kinds[id] = kind
        return deletions + changes(of: [id])
    }

    /// Checks that a node may use a token, and returns the id of the invitation.
    package func check(_ request: JoinRequest, from node: String, now: Timestamp) throws(JoinFailure) -> String {
        let token = try JoinToken(text: request.token)
        let advice = "`busbar \(token.edge == nil ? "cell" : "edge") invite` prints a new one"
        let expired = JoinFailure("the token has expired; \(advice)")
        guard let invitation = all[token.id] else {
            if token.expires <= now.milliseconds { throw expired }
            throw JoinFailure("the token is unknown: it was altered, or the cell was restored since; \(advice)")
        }
        // Digests are compared, so the time taken reveals nothing about a secret.
        guard JoinToken.digest(request.token) == invitation.tokenDigest else {
            throw JoinFailure("the token was altered; copy it again")
        }
        guard invitation.isRevoked != true else { throw JoinFailure("the token was revoked; \(advice)") }
        if let use = invitation.use,
            use.isClosed || use.node != node || use.claimDigest != JoinToken.digest(request.claim)
        {
            throw JoinFailure("the token was already used by \(use.node); \(advice)")
        }
        guard now.milliseconds < invitation.expires else { throw expired }
        if let invited = invitation.node, invited != node {
            throw JoinFailure("the token is for \(invited), but the certificate is that of \(node)")
        }
        return token.id
    }

    /// Spends a token. It replaces earlier invitations that the node has used.
    package mutating func redeem(_ request: JoinRequest, from node: String, at address: String, now: Timestamp) throws
        -> [ConfigurationChange]
    {
        let id = try check(request, from: node, now: now)
        let earlier = close(for: node).filter { $0.key != key(of: id) }
        all[id]?.use = Invitation.Use(node: node, address: address, claimDigest: JoinToken.digest(request.claim))
        return earlier + changes(of: [id])
    }

    /// Revokes the unused tokens for a node, with one change each. A repetition returns them again, in case a write has failed.
    package mutating func revoke(for node: String, now: Timestamp) -> [ConfigurationChange] {
        let ids = all.filter { $1.node == node && $1.use == nil && now.milliseconds < $1.expires }.keys.sorted()
        for id in ids { all[id]?.isRevoked = true }
        return changes(of: ids)
    }

    /// Revokes invitations, also used ones: their join cannot be repeated, and their node is not added.
    package mutating func cancel(_ ids: [String]) -> [ConfigurationChange] {
        for id in ids {
            all[id]?.isRevoked = true
            all[id]?.use?.isClosed = true
        }
        return changes(of: ids.filter { all[$0] != nil })
    }

    /// The ids of the invitations of a kind that fit a condition, in order.
    package func ids(of kind: Kind = .member, where fits: (_ id: String, Invitation) -> Bool) -> [String] {
        all.filter { kinds[$0] == kind && fits($0, $1) }.keys.sorted()
    }

    /// The nodes that can still join with a token, or have done so and are not added yet.
    package func expected(now: Timestamp) -> Set<String> {
        let open = all.values.filter { $0.isRevoked != true && $0.use == nil && now.milliseconds < $0.expires }
        return Set(open.compactMap(\.node) + pending(now: now).map(\.use.node))
    }

    /// The accounts that valid tokens promise to other edges.
    package func accounts(notFor node: String, now: Timestamp) -> [String] {
        all.values.filter { $0.node != node && $0.isRevoked != true && now.milliseconds < $0.expires }
            .flatMap { $0.accounts ?? [] }
    }

    /// Stops waiting for a node.
    package mutating func close(for node: String) -> [ConfigurationChange] {
        let ids = all.filter { $0.value.use?.node == node && $0.value.use?.isClosed == false }.keys.sorted()
        for id in ids { all[id]?.use?.isClosed = true }
        return changes(of: ids)
    }

    /// The rows of the invitations that ``close(for:)`` has closed, as they are now.
    func closed(for node: String) -> [ConfigurationChange] {
        changes(of: all.filter { $0.value.use?.node == node && $0.value.use?.isClosed == true }.keys.sorted())
    }

    /// The nodes that have used a token, and are not added yet.
    package func pending(now: Timestamp) -> [(id: String, use: Invitation.Use)] {
        all.compactMap { id, invitation -> (id: String, use: Invitation.Use)? in
            guard let use = invitation.use, !use.isClosed,
                now < Timestamp(milliseconds: invitation.expires) + Self.grace
            else { return nil }
            return (id, use)
        }.sorted { $0.id < $1.id }
    }

    private func key(of id: String) -> String { (kinds[id]?.prefix ?? "") + id }

    private func changes(of ids: [String]) -> [ConfigurationChange] {
        assert(ids.allSatisfy { all[$0] != nil && kinds[$0] != nil }, "only a known invitation is stored")
        return ids.map { ConfigurationChange(key: key(of: $0), value: all[$0]?.jsonBytes) }
    }
}
