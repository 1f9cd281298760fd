import EventModel
import Membership
import SansIO
import StorePorts

/// The orders of the cells' leaders, and the tokens of their nodes.
extension Issuer {
    typealias OrderCompletion = (Result<InvitationOrder.Outcome, any Error>) -> Void

    /// How long a response waits for the renewals of a cell.
    static let patience: Duration = .seconds(8)

    func context() throws -> TokenTable.Context {
        TokenTable.Context(
            identity: own,
            ids: view.members.map(\.id),
            addresses: addresses,
            roots: try signer(.node).roots,
            nodes: registry.nodes.values.filter { $0.revoked == nil }.sorted { $0.id < $1.id }.map {
                TokenTable.Node(cell: $0.cell, node: $0.node, hosts: $0.hosts)
            },
            now: now,
            group: group
        )
    }

    /// Carries out the order of an enrolled node.
    func take(_ order: InvitationOrder, from caller: NodeIdentity, completion: @escaping OrderCompletion) {
        do {
            let context: TokenTable.Context = try context()
            switch order {
            case .invite(let invite): try self.invite(invite, isRepeat: false, from: caller.cell, context, completion)
            case .readmit(let invite): try self.invite(invite, isRepeat: true, from: caller.cell, context, completion)
            case .revokeTokens(let key):
                let revoked: TokenTable.Revoked = tokens.revoke(key, from: caller.cell, context)
                write(revoked.changes) { completion($0.map { .failure($0) } ?? .success(revoked.outcome)) }
            case .revoke(let cell, let node, let force, let confirmed):
                try TokenTable.authorize(caller.cell, for: cell, context)
                if confirmed != true, cell != caller.cell, let outage = outage(afterRevoking: node, of: cell) {
                    var outcome: InvitationOrder.Outcome = InvitationOrder.Outcome()
                    outcome.consequence = outage
                    return completion(.success(outcome))
                }
                try revokeNode(node, of: cell, force: force, context, completion)
            case .revokeOthers(let kept, let time, let unused):
                let lost: [String] = lostNodes(beside: caller, keeping: kept, before: time, unused: unused)
                let finish: ((any Error)?) -> Void = {
                    completion($0.map { .failure($0) } ?? .success(.init(enrolled: lost)))
                }
                revoke(lost[...], of: caller.cell) { [self] error in
                    guard error == nil, let time else { return finish(error) }
                    revokeUnknownNodes(beside: caller, before: Timestamp(milliseconds: time), completion: finish)
                }
            case .changeHosts(let node, let adding, let removing):
                try changeHosts(of: node, in: caller.cell, adding: adding, removing: removing, context, completion)
            }
        } catch {
            completion(.failure(error))
        }
    }

    /// The nodes that a recovery has left behind. `time` is by the clock of the recovered machine, and the times of the enrollments
    /// are by this cell's, so their order counts too.
    private func lostNodes(beside caller: NodeIdentity, keeping kept: [String], before time: Int64?, unused: String?)
        -> [String]
    {
        let members: [String] = kept + [caller.node]
        let first: Int64 = members.map { registry.nodes["\(caller.cell)/\($0)"]?.enrolled ?? 0 }.min() ?? 0
        // The issuing cell does not enroll its recovered node, but its lost nodes were all in the registry when it was loaded.
        let start: Int64 = caller.cell == own.cell ? max(first, loaded.milliseconds) : first
        let since: Int64 = max(time ?? .max, start)
        return registry.records(of: caller.cell).filter { record in
            let enrolled: Int64 = record.enrolled ?? 0
            let isLater: Bool = since <= enrolled && enrolled <= now.milliseconds
            return record.revoked == nil && !members.contains(record.node) && (!isLater || record.node == unused)
        }.map(\.node)
    }

    private func invite(
        _ order: InvitationOrder.Invite,
        isRepeat: Bool,
        from caller: String,
        _ context: TokenTable.Context,
        _ completion: @escaping OrderCompletion
    ) throws {
        let signer: Signer = try signer(.node)
        try signer.check(hosts: order.hosts + [order.address ?? "127.0.0.1"])
        try checkIsNotRetired(order.cell)
        if isRepeat {
            try TokenTable.authorize(caller, for: order.cell, context)
            try checkIsOther(signer.identity(cell: order.cell, node: order.node))
            guard let known = registry.nodes["\(order.cell)/\(order.node)"] else {
                throw JoinFailure(
                    "cell \(own.cell) has not enrolled \(order.cell)/\(order.node); see `busbar cell registry`"
                )
            }
            try checkQuorum(without: known.identity)
            // Another cell may have got the hosts of a revoked node.
            if caller != own.cell, known.revoked != nil { try tokens.checkOwner(of: known.hosts, is: caller, context) }
        } else if order.members.isEmpty {
            try checkIsUnknown(order.cell)
        }
        var random: TrustPorts.Generator = ports.generator
        let made: TokenTable.Made = try tokens.invite(order, isRepeat: isRepeat, from: caller, context, using: &random)
        write(made.changes) {
            completion($0.map { .failure($0) } ?? .success(InvitationOrder.Outcome(token: made.token)))
        }
    }

    /// Refuses the name of an edge, or of a cell whose certificates come from another CA. The new cell could speak for it.
    private func checkIsUnknown(_ cell: String) throws {
        let isEdge: Bool = registry.edges[cell].map { $0.revoked == nil } ?? false
        guard isEdge || view.knownCells.contains(where: { $0.cell == cell }), registry.records(of: cell).isEmpty else {
            return
        }
        throw JoinFailure("a cell or edge named \(cell) exists; choose another name")
    }

    /// Redeems the token of a node.
    func enrollNode(
        _ body: NodeEnrollmentRequest,
        _ token: JoinToken,
        callerHost: String,
        completion: @escaping (Result<NodeEnrollmentRequest.Response, any Error>) -> Void
    ) throws {
        let peer: CertificateRequest = try ports.certificates.request(in: body.peer)
        let api: CertificateRequest = try ports.certificates.request(in: body.api)
        let known: Enrollee? = registry.nodes["\(token.cell)/\(token.node?.name ?? "")"]
        let kept: [String] = body.isInPlace == true ? known?.hosts ?? [] : []
        let admitted: TokenTable.Admission = try tokens.admit(
            body,
            key: peer.keyID,
            callerHost: callerHost,
            keeping: kept,
            context()
        )
        let application: Application = Application(
            role: .node,
            cell: admitted.cell,
            node: admitted.node,
            peer: peer,
            api: api,
            hosts: admitted.hosts
        )
        try check(application)
        let ring: String? = admitted.isFirst ? try view.keyRing() : nil
        let seeds: [String] = admitted.isFirst ? view.members.map { "\($0.endpoint)" }.sorted() : []
        let isRepeated: Bool = tokens.invitations[token.id]?.use != nil
        // At once, so that of two concurrent uses only the first succeeds.
        var changes: [ConfigurationChange] = try tokens.spend(body.token, key: peer.keyID, admitted, now: now)
        let isGateway: Bool = token.node?.isGateway == true
        let isAnotherCell: Bool = admitted.isFirst && body.isInPlace != true
        // A repetition must not bring back a grant that was revoked since.
        if isGateway && !isRepeated
            || isAnotherCell && !isGateway && !isRepeated && registry.gateways.contains(admitted.cell)
        {
            _ = registry.setGateway(admitted.cell, isGranted: isGateway)
        }
        if admitted.isFirst {
            changes.append(Registry.gatewayRow(admitted.cell, isGranted: registry.gateways.contains(admitted.cell)))
        }
        // The kits of a former cell of this name must not open the new one.
        let hasHistory: Bool = registry.records(of: admitted.cell).contains { $0.revoked != nil }
        withdrawCredentials(ofCell: admitted.cell, if: isAnotherCell && hasHistory) { [self, changes] error in
            if let error { return completion(.failure(error)) }
            enroll(application, spending: { changes }) { [self] result in
                completion(
                    Result {
                        NodeEnrollmentRequest.Response(
                            credentials: try signer(.node).credentials(for: result.get()),
                            host: admitted.host,
                            callerHost: callerHost,
                            keyRing: ring,
                            seeds: seeds
                        )
                    }
                )
            }
        }
    }

    /// Describes the outage, if revoking a node would stop its cell.
    private func outage(afterRevoking node: String, of cell: String) -> String? {
        let enrolled: [String] = registry.nodes(of: cell)
        guard enrolled.contains(node) else { return nil }
        let members: [String] = view.members(of: CellIdentity(authority: trustDomain, cell: cell))
        let left: Int = members.count { $0 != node && enrolled.contains($0) }
        guard enrolled == [node] || members.contains(node) && 2 * left <= members.count else { return nil }
        let reason: String =
            enrolled == [node] ? "is the only node of cell \(cell)" : "is needed for the quorum of cell \(cell)"
        let accounts: Int = registry.grants.scope(of: cell).accounts.count
        return
            "\(node) \(reason). Revoking it cuts off the cell and its \(accounts) account\(accounts == 1 ? "" : "s"). "
            + "The node keeps its data, and can return with a token of `busbar cell invite \(cell)/\(node) --again`."
    }

    private func revokeNode(
        _ node: String,
        of cell: String,
        force: Bool,
        _ context: TokenTable.Context,
        _ completion: @escaping OrderCompletion
    ) throws {
        // The tokens come first: a spare one would enroll the name again.
        let revoked: TokenTable.Revoked = tokens.revoke("\(cell)/\(node)", from: cell, context)
        guard force || !revoked.outcome.revoked.isEmpty || registry.nodes["\(cell)/\(node)"] != nil else {
            throw JoinFailure(
                "cell \(own.cell) has not enrolled \(cell)/\(node). Name a node of another cell as CELL/NODE; "
                    + "if a restore has lost the record, add --force"
            )
        }
        write(revoked.changes + tokens.revokeUnused(knownTo: cell, context)) { [self] error in
            if let error { return completion(.failure(error)) }
            revoke(.node, cell: cell, node: node) { completion($0.map { .failure($0) } ?? .success(revoked.outcome)) }
        }
    }

    /// Revokes nodes with their tokens, one after the other.
    private func revoke(_ nodes: ArraySlice<String>, of cell: String, completion: @escaping ((any Error)?) -> Void) {
        guard let node = nodes.first else { return completion(nil) }
        do {
            try revokeNode(node, of: cell, force: true, context()) { [self] result in
                if case .failure(let error) = result { return completion(error) }
                revoke(nodes.dropFirst(), of: cell, completion: completion)
            }
        } catch {
            completion(error)
        }
    }

    /// Changes the hosts of one node, or of all nodes of a cell. Added hosts take the place of the first removed one.
    private func changeHosts(
        of node: String?,
        in cell: String,
        adding: [String],
        removing: [String],
        _ context: TokenTable.Context,
        _ completion: @escaping OrderCompletion
    ) throws {
        guard adding.count + removing.count <= 64 else { throw JoinFailure("the request is malformed") }
        let added: [String] = adding.map(\.canonicalHost)
        let removed: [String] = removing.map(\.canonicalHost).filter { !added.contains($0) }
        if let bad = added.first(where: { !$0.isHost }) {
            throw JoinFailure("\(bad.prefix(64)) is no host name or IP address")
        }
        if cell != own.cell { try tokens.checkOwner(of: added, is: cell, context) }
        var records: [Enrollee] = registry.records(of: cell).filter { $0.revoked == nil && $0.node == node ?? $0.node }
        guard !records.isEmpty else { throw JoinFailure("cell \(own.cell) has not enrolled \(cell)/\(node ?? "")") }
        for (index, record) in records.enumerated() {
            var hosts: [String] = record.hosts.map(\.canonicalHost)
            let place: Int = hosts.firstIndex(where: removed.contains) ?? hosts.count
            hosts.insert(contentsOf: added, at: place)
            var seen: Set<String> = Set(removed)
            records[index].hosts = hosts.filter { seen.insert($0).inserted }
            try signer(.node).check(hosts: records[index].hosts)
            if Set(records[index].hosts) != Set(record.hosts.map(\.canonicalHost)) {
                records[index].api?.authority = ""
            }
        }
        write(records.map { registry.set($0) }) { [self] error in
            if let error { return completion(.failure(error)) }
            // Nodes learn where the members of this cell are now.
            refresh(.node) { [self] _ in
                renewNow(cell, within: Self.patience) { lagging in
                    var outcome: InvitationOrder.Outcome = InvitationOrder.Outcome()
                    outcome.lagging = lagging.filter { $0 == node ?? $0 }
                    completion(.success(outcome))
                }
            }
        }
    }

    /// What ``retire(_:completion:)`` would do, as lines for an operator.
    package func consequences(ofRetiring cell: String) throws -> [String] {
        _ = try signer(.node)
        guard cell != own.cell else { throw JoinFailure("\(cell) is the issuing cell, which cannot retire itself") }
        let isRetired: Bool = relay.set.retirements(in: trustDomain).contains(
            CellIdentity(authority: trustDomain, cell: cell)
        )
        guard NodeInvitation.isName(cell), isRetired || !registry.records(of: cell).isEmpty else {
            throw TrustRefusal("cell \(own.cell) has enrolled no node of a cell \(cell.prefix(64))", status: 404)
        }
        let nodes: [String] = registry.nodes(of: cell)
        let accounts: [String] = registry.grants.scope(of: cell).accounts.map(\.description)
        let more: String = accounts.count > 10 ? " and \(accounts.count - 10) more" : ""
        var lines: [String] = []
        if !nodes.isEmpty { lines.append("Its nodes are revoked: \(nodes.joined(separator: ", ")).") }
        if !accounts.isEmpty {
            lines.append(
                "It loses its accounts, whose data is not moved: \(accounts.prefix(10).joined(separator: ", "))\(more)."
            )
        }
        if registry.gateways.contains(cell) { lines.append("It ceases to be a gateway.") }
        return lines + [
            "Its tokens and recovery kits enroll no node any more, and no new cell can have the name \(cell)."
        ]
    }

    /// Ends a cell for good. It can be repeated.
    package func retire(_ cell: String, completion: @escaping ((any Error)?) -> Void) {
        do { _ = try consequences(ofRetiring: cell) } catch { return completion(error) }
        let identity: CellIdentity = CellIdentity(authority: trustDomain, cell: cell)
        // This entry comes first, because nothing enrolls a node of the cell afterwards.
        let entries: [EdgeSerial] =
            relay.set.retirements(in: trustDomain).contains(identity)
            ? [] : [CellRetirement.entry(for: identity, now: now)]
        refresh(.node, revoking: entries) { [self] error in
            if let error { return completion(error) }
            withdrawCredentials(ofCell: cell, if: true) { [self] error in
                if let error { return completion(error) }
                revoke(registry.records(of: cell).map(\.node)[...], of: cell) { [self] error in
                    if let error { return completion(error) }
                    registry.grants.release(cell, now: now)
                    write([registry.setGateway(cell, isGranted: false)]) { [self] error in
                        if let error { return completion(error) }
                        saveGrants { [self] error in followGrants(awaiting: nil) { _ in completion(error) } }
                    }
                }
            }
        }
    }
}
