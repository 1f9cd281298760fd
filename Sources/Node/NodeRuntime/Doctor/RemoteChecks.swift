import EventModel
import NodeSettings
import SansIO

/// Checks other cells and edges by what `GET /cluster` shows of them. They do not disclose their own state to this cell.
struct RemoteChecks {
    private let view: JSONObject
    private let own: NodeIdentity
    private let now: Timestamp

    /// Gossip tells only when a certificate ends, not how long it lasts.
    private static let certificateNotice: Duration = .seconds(7 * 86_400)
    private static let lookThere: String = "Check that it runs and is reachable, and run `busbar doctor` there."

    init(_ view: JSONObject, own: NodeIdentity, now: Timestamp) { (self.view, self.own, self.now) = (view, own, now) }

    var diagnosis: Diagnosis {
        let present = (nodes("members") + nodes("edges") + nodes("uplinks")).filter {
            !["dead", "left", "away"].contains($0.fields["state"]?.string)
        }
        var diagnosis = Diagnosis(findings: checkGossip() + checkEdges() + checkLinks() + present.flatMap(check))
        let all = ["members", "edges", "uplinks", "dialled"].flatMap(nodes).map(\.identity)
        diagnosis.remotes = all.filter(isRemote).map(Self.cell)
        return diagnosis
    }

    /// The peer listeners of the other cells that this node knows from rosters and gossip.
    var addresses: [PeerAddress] {
        let members = list("remoteCells").flatMap { $0["members"]?.array ?? [] }.compactMap(\.object)
        let alive = nodes("members").filter {
            isRemote($0.identity) && $0.fields["state"]?.string == "alive" && $0.fields["role"]?.string != "edge"
        }
        return (members + alive.map(\.fields)).compactMap { node in
            let endpoint = (node["address"] ?? node["peer"])?.string.flatMap { NodeEndpoint(text: $0) }
            return endpoint.map { PeerAddress(endpoint: $0, uri: node["node"]?.string) }
        }
    }

    /// Judges connection attempts, each with its failure or nil. A cell works while one of its nodes is reachable.
    static func check(probes: [(peer: PeerAddress, failure: String?)]) -> Diagnosis {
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
                ? "Replace the revoked certificate, of this node or of that one (docs/operations/certificates.md). An enrolled edge joins again with a new token."
                : lookThere
            diagnosis.findings.append(
                Finding(isCellReached ? .warning : .error, "link", name(node), problem, remedy: remedy)
            )
        }
        return diagnosis
    }

    private func list(_ key: String) -> [JSONObject] { (view[key]?.array ?? []).compactMap(\.object) }

    private func nodes(_ key: String) -> [(identity: NodeIdentity, fields: JSONObject)] {
        list(key).compactMap { fields in fields["node"]?.string.flatMap { NodeIdentity(uri: $0) }.map { ($0, fields) } }
    }

    private func isRemote(_ node: NodeIdentity) -> Bool { Self.cell(node) != Self.cell(own) }

    private static func cell(_ node: NodeIdentity) -> String { "\(node.authority)/\(node.cell)" }

    private static func name(_ node: NodeIdentity) -> String { "\(cell(node))/\(node.node)" }

    /// Only the leader of a cell gossips, so its former leaders are dead or have left.
    private func checkGossip() -> [Finding] {
        let cells = Dictionary(grouping: nodes("members").filter { isRemote($0.identity) }) { Self.cell($0.identity) }
        let missing = cells.compactMap { cell, nodes -> Finding? in
            let states = nodes.map { $0.fields["state"]?.string ?? "" }
            guard !states.contains("alive") else { return nil }
            let problem =
                "none of its nodes is alive in gossip ("
                + zip(nodes, states).map { "\($0.identity.node): \($1)" }.joined(separator: ", ") + ")"
            let isDead = states.contains("dead") && !states.contains("suspect")
            return Finding(isDead ? .error : .warning, "gossip", cell, problem, remedy: Self.lookThere)
        }
        return missing
            + list("unknownKeys").map { source in
                let problem =
                    "it gossips with key \(source["key"]?.string ?? ""), which is not in the ring of this cell"
                let subject =
                    source["node"]?.string.flatMap { NodeIdentity(uri: $0) }.map(Self.name) ?? source["address"]?.string
                    ?? ""
                return Finding(
                    .error,
                    "gossip",
                    subject,
                    problem,
                    remedy: "Give all cells the same key ring (docs/operations/gossip.md)."
                )
            }
    }

    private func checkEdges() -> [Finding] {
        let away = nodes("edges").filter { isRemote($0.identity) && $0.fields["state"]?.string == "away" }
            .filter { $0.fields["isRevoked"] == nil }
        let silent = nodes("uplinks").filter { $0.fields["silentSeconds"] != nil }
        return (away + silent).map { edge, fields in
            let state = fields["silentSeconds"]?.integer.map { "has been silent for \($0) s" } ?? "is not connected"
            let problem = "the edge \(state); waiting events: \(fields["waitingEvents"]?.integer ?? 0)"
            return Finding(.warning, "edge", Self.name(edge), problem, remedy: Self.lookThere)
        }
    }

    private func checkLinks() -> [Finding] {
        var findings = list("links").compactMap { link -> Finding? in
            guard let trouble = link["trouble"]?.string else { return nil }
            let problem = "the last attempt to forward events to it failed: \(trouble)"
            return Finding(.warning, "link", link["cell"]?.string ?? "", problem, remedy: Self.lookThere)
        }
        // A cell that has become a lone node names no leader. The test connection judges it.
        for cell in list("remoteCells") where cell["leader"]?.string == nil && cell["members"]?.array?.count != 1 {
            findings.append(
                Finding(
                    .error,
                    "leader",
                    cell["cell"]?.string ?? "",
                    "it has no leader that this node can reach",
                    remedy: Self.lookThere
                )
            )
        }
        let down = list("dialled").filter { $0["isUp"]?.bool != true || $0["silentSeconds"] != nil }
        for uplink in down {
            let problem =
                "its uplink to \(uplink["address"]?.string ?? "") is \(uplink["isUp"]?.bool == true ? "silent" : "down")"
            let remedy = "Check the network, uplink.seeds and the certificates. The log of the edge has the reason."
            findings.append(
                Finding(
                    down.count == list("dialled").count ? .error : .warning,
                    "uplink",
                    own.node,
                    problem,
                    remedy: remedy
                )
            )
        }
        return findings
    }

    private func check(_ node: NodeIdentity, _ fields: JSONObject) -> [Finding] {
        let name = isRemote(node) ? Self.name(node) : node.node
        var findings: [Finding] = []
        if fields["isClockWrong"]?.bool == true {
            let problem = "its clock differs from the others by \(fields["clockAheadSeconds"]?.text ?? "?") s"
            findings.append(Finding(.error, "clock", name, problem, remedy: "Set its clock, for example with NTP."))
        }
        guard isRemote(node) else { return findings }
        if let version = fields["version"]?.string, version != GossipNode.version {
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
        if let end = fields["certificateEnds"]?.string, end < CivilTime(now + Self.certificateNotice).iso8601 {
            findings.append(
                Finding(
                    .warning,
                    "certificate",
                    name,
                    "its certificate is valid until \(end)",
                    remedy: "Renew it (docs/operations/certificates.md)."
                )
            )
        }
        return findings
    }
}
