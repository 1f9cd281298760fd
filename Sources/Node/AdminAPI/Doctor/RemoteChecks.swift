import Cluster
import EventModel
import NodeCluster
import NodeSettings
import SansIO

/// Checks other cells and edges by what `GET /cluster` shows of them. They do not disclose their own state to this cell.
package struct RemoteChecks {
    private let view: ClusterView
    private let own: NodeIdentity
    private let now: Timestamp

    /// Gossip tells only when a certificate ends, not how long it lasts.
    static let certificateNotice: Duration = .seconds(7 * 86_400)
    private static let lookThere: String = "Check that it runs and is reachable, and run `busbar doctor` there."
    private static let slowRemedy: String =
        "Events still arrive. If their backlog grows, send less or use a faster link."

    package init(_ view: ClusterView, own: NodeIdentity, now: Timestamp) {
        (self.view, self.own, self.now) = (view, own, now)
    }

    package var diagnosis: Diagnosis {
        let all = nodes(view.members + (view.edges ?? []) + view.uplinks)
        let present = all.filter { !["dead", "left", "away"].contains($0.fields.state) }
        var diagnosis = Diagnosis(findings: checkGossip() + checkEdges() + checkLinks() + present.flatMap(check))
        let dialled = (view.dialled ?? []).compactMap { $0.node.flatMap { NodeIdentity(uri: $0) } }
        diagnosis.remotes = (all.map(\.identity) + dialled).filter(isRemote).map(Self.cell)
        return diagnosis
    }

    /// The peer listeners of the other cells that this node knows from rosters and gossip.
    package var addresses: [PeerAddress] {
        let members: [(String?, String)] = view.remoteCells.flatMap(\.members).map { ($0.address, $0.node) }
        let alive = nodes(view.members).filter { isRemote($0.identity) }.map(\.fields)
            .filter { $0.state == "alive" && $0.role != "edge" }
        return (members + alive.map { ($0.peer, $0.node) }).compactMap { address, uri in
            address.flatMap { NodeEndpoint(text: $0) }.map { PeerAddress(endpoint: $0, uri: uri) }
        }
    }

    /// Judges connection attempts, each with its failure or nil. A cell works while one of its nodes is reachable.
    package static func check(probes: [(peer: PeerAddress, failure: String?)]) -> Diagnosis {
        let named = probes.compactMap { probe in
            probe.peer.uri.flatMap { NodeIdentity(uri: $0) }.map { (node: $0, probe: probe) }
        }
        let reached = named.filter { $0.probe.failure == nil }.map(\.node)
        var diagnosis = Diagnosis()
        diagnosis.remotes = named.map { cell($0.node) }
        for (node, probe) in named where !reached.contains(node) {
            let problem = "it is unreachable at \(probe.peer.endpoint): \(probe.failure ?? "")"
            let isCellReached = reached.contains { cell($0) == cell(node) }
            let isRevoked = probe.failure?.contains("revoked") == true
            let remedy =
                isRevoked
                ? "Replace the revoked certificate, of this node or of that one (docs/operations/encryption.md#certificates). An enrolled edge joins again with a new token."
                : lookThere
            diagnosis.findings.append(
                Finding(isCellReached ? .warning : .error, "link", name(node), problem, remedy: remedy)
            )
        }
        return diagnosis
    }

    /// Judges the test connections that have neither succeeded nor failed after a time.
    package static func check(unfinished peers: [PeerAddress], after time: Duration) -> [Finding] {
        peers.map { peer in
            let subject = peer.uri.flatMap { NodeIdentity(uri: $0) }.map(name) ?? peer.endpoint.description
            let problem = "the link is slow: a test request to \(peer.endpoint) is still on its way after \(time)"
            return Finding(.warning, "link", subject, problem, remedy: slowRemedy)
        }
    }

    private func nodes(_ list: [ClusterView.Node]?) -> [(identity: NodeIdentity, fields: ClusterView.Node)] {
        (list ?? []).compactMap { fields in NodeIdentity(uri: fields.node).map { ($0, fields) } }
    }

    private func isRemote(_ node: NodeIdentity) -> Bool { Self.cell(node) != Self.cell(own) }

    private static func cell(_ node: NodeIdentity) -> String { "\(node.authority)/\(node.cell)" }

    static func name(_ node: NodeIdentity) -> String { "\(cell(node))/\(node.node)" }

    /// Only the leader of a cell gossips, so its former leaders are dead or have left.
    private func checkGossip() -> [Finding] {
        let cells = Dictionary(grouping: nodes(view.members).filter { isRemote($0.identity) }) {
            Self.cell($0.identity)
        }
        let missing = cells.compactMap { cell, nodes -> Finding? in
            let states = nodes.map { $0.fields.state ?? "" }
            guard !states.contains("alive") else { return nil }
            let problem =
                "none of its nodes is alive in gossip ("
                + zip(nodes, states).map { "\($0.identity.node): \($1)" }.joined(separator: ", ") + ")"
            let isDead = states.contains("dead") && !states.contains("suspect")
            return Finding(isDead ? .error : .warning, "gossip", cell, problem, remedy: Self.lookThere)
        }
        return missing
            + (view.unknownKeys ?? []).map { source -> Finding in
                let problem = "it gossips with key \(source.key), which is not in the ring of this cell"
                let subject = source.node.flatMap { NodeIdentity(uri: $0) }.map(Self.name) ?? source.address
                let remedy = "Give all cells the same key ring (docs/reference/gossip.md)."
                return Finding(.error, "gossip", subject, problem, remedy: remedy)
            }
    }

    private func checkEdges() -> [Finding] {
        let away = nodes(view.edges).filter { isRemote($0.identity) && $0.fields.state == "away" }
            .filter { $0.fields.isRevoked == nil }
        let silent = nodes(view.uplinks).filter { $0.fields.silentSeconds != nil }
        return (away + silent).map { edge, fields in
            let state = fields.silentSeconds.map { "has been silent for \($0) s" } ?? "is not connected"
            let problem = "the edge \(state); waiting events: \(fields.waitingEvents ?? 0)"
            return Finding(.warning, "edge", Self.name(edge), problem, remedy: Self.lookThere)
        }
    }

    private func checkLinks() -> [Finding] {
        var findings = view.links.compactMap { link -> Finding? in
            guard let trouble = link.trouble else {
                return link.slowness.map {
                    Finding(.warning, "link", link.cell, "the link is slow: \($0)", remedy: Self.slowRemedy)
                }
            }
            let problem = "the last attempt to forward events to it failed: \(trouble)"
            return Finding(.warning, "link", link.cell, problem, remedy: Self.lookThere)
        }
        // A cell that has become a lone node names no leader. The test connection judges it.
        for cell in view.remoteCells where cell.leader == nil && cell.members.count != 1 {
            let problem = "it has no leader that this node can reach"
            findings.append(Finding(.error, "leader", cell.cell, problem, remedy: Self.lookThere))
        }
        let down = (view.dialled ?? []).filter { !$0.isUp || $0.silentSeconds != nil }
        for uplink in down {
            let reason = uplink.trouble.map { ": \($0)" } ?? ""
            let problem = "its uplink to \(uplink.address) is \(uplink.isUp ? "silent" : "down")\(reason)"
            let remedy = "Check the network, uplink.seeds and the certificates."
            let severity: Finding.Severity = down.count == view.dialled?.count ? .error : .warning
            findings.append(Finding(severity, "uplink", own.node, problem, remedy: remedy))
        }
        return findings
    }

    private func check(_ node: NodeIdentity, _ fields: ClusterView.Node) -> [Finding] {
        let name = isRemote(node) ? Self.name(node) : node.node
        var findings: [Finding] = []
        if fields.isClockWrong == true {
            let problem = "its clock differs from the others by \(fields.clockAheadSeconds?.text ?? "?") s"
            findings.append(Finding(.error, "clock", name, problem, remedy: "Set its clock, for example with NTP."))
        }
        guard isRemote(node) else { return findings }
        if let version = fields.version, PeerReleases.isOutdated(version) {
            let problem: String = "it runs \(version), which is too old for this cell, so events for it wait"
            findings.append(Finding(.error, "version", name, problem, remedy: PeerReleases.remedy))
        } else if let version = fields.version, version != GossipNode.version {
            let problem = "it runs \(version), and this cell \(GossipNode.version)"
            findings.append(
                Finding(
                    .warning,
                    "version",
                    name,
                    problem,
                    remedy: "Complete the upgrade (docs/operations/upgrades.md)."
                )
            )
        }
        // Times in this format sort as text.
        if let end = fields.certificateEnds, end < CivilTime(now + Self.certificateNotice).iso8601 {
            findings.append(
                Finding(
                    .warning,
                    "certificate",
                    name,
                    "its certificate is valid until \(end)",
                    remedy: "Renew it (docs/operations/encryption.md#certificates)."
                )
            )
        }
        return findings
    }
}
