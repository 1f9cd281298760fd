import Cluster
import Enrollment
import EventModel
import NodeCluster
import NodeSettings
import NodeSupport
import SansIO

/// `busbar doctor --edge`.
extension FleetNode {
    func examine(_ name: String, _ issuer: Issuer, _ reply: AdminReply<Diagnosis>) throws {
        guard let record = issuer.registry.edges[name], let node = NodeIdentity(uri: record.uri) else {
            let text =
                "this cell has not enrolled an edge \(name.harmless(bytes: 128)); only the cell that has can examine it"
            throw AdminRefusal(text, status: 404)
        }
        guard record.revoked == nil else { throw AdminRefusal("the edge \(name) is revoked", status: 409) }
        // What this cell sees of the edge counts too, and is all there is if the edge does not answer.
        let send = { [self] (own: Diagnosis?, failure: String) in
            var diagnosis = own ?? Diagnosis()
            diagnosis.addUnlessCovered(survey.only(record.uri).findings(of: cluster.identity.cell)) { $0.check }
            if own == nil {
                let problem = "it cannot be examined: \(failure)"
                diagnosis.findings.append(Finding(.error, "node", name, problem, remedy: "Run `busbar doctor` there."))
            }
            reply.send(diagnosis.sorted)
        }
        guard cluster.uplinks.accounts(of: node) != nil else { return send(nil, "it has no uplink to this cell") }
        if let contact = contacts[record.uri], contact.health == nil {
            return send(nil, "it runs an earlier release")
        }
        examinations.examine(node) { body in
            guard let body else { return send(nil, "it has not answered within \(EdgeExaminations.timeout)") }
            send(Diagnosis(postedBy: name, body), "its answer is malformed")
        }
    }
}

extension Diagnosis {
    private static let maximumFindings: Int = 50

    /// What an edge posts to its cell.
    package var posted: [UInt8] { sorted.bounded.jsonBytes }

    init?(postedBy edge: String, _ body: [UInt8]) {
        guard let claimed = Diagnosis(untrustedJSON: body) else { return nil }
        self = claimed.bounded
        nodes = [edge]
    }

    /// Small enough for ``EdgeExaminations/maximumBytes`` even if JSON escapes each byte, and safe for a terminal.
    private var bounded: Diagnosis {
        var kept = findings
        if findings.count > Self.maximumFindings {
            kept = Array(findings.prefix(Self.maximumFindings - 1))
            let (next, problem) = (findings[kept.count], "\(findings.count - kept.count) more findings")
            kept.append(
                Finding(next.severity, "node", nodes.first ?? "", problem, remedy: "Run `busbar doctor` there.")
            )
        }
        var result = Diagnosis()
        result.remotes = remotes.prefix(20).map { $0.harmless(bytes: 128) }
        result.findings = kept.map {
            Finding(
                $0.severity,
                $0.check.harmless(bytes: 32),
                $0.subject.harmless(bytes: 200),
                $0.problem.harmless(bytes: 600),
                remedy: $0.remedy.harmless(bytes: 256)
            )
        }
        return result
    }
}

extension String {
    /// Text of another machine, without control characters and cut to a number of bytes. A character can have any length.
    func harmless(bytes limit: Int) -> String {
        let safe = CombiningMarks.limited(TerminalText.escaped(self))
        guard safe.utf8.count > limit else { return safe }
        var end = safe.utf8.index(safe.startIndex, offsetBy: limit - 3)
        while UTF8.isContinuation(safe.utf8[end]) { end = safe.utf8.index(before: end) }
        return String(decoding: safe.utf8[..<end], as: UTF8.self) + "..."
    }
}
