import EventModel
import SansIO
import TLS
import Testing

@testable import AdminAPI
@testable import NodeCluster
@testable import NodeSupport

@Suite struct DoctorTests {
    private func names(_ findings: [Finding]) -> [String] {
        findings.map { "\($0.severity) \($0.check) \($0.subject)" }.sorted()
    }

    @Test func membersAreGroupedByWhatTheyHave() {
        let usual = MemberFacts(version: "1", adminUsers: ["ann": "x"], roots: ["r"], settings: [:])
        var unreadable = usual
        unreadable.settings = nil
        #expect(MemberFacts.compare(["a": usual, "b": unreadable], cell: "west").isEmpty)
        let odd = MemberFacts(version: "2", adminUsers: [:], roots: [], settings: ["audit.enabled": "d"])
        #expect(
            MemberFacts.compare(["a": usual, "b": unreadable, "c": odd], cell: "west").map(\.problem) == [
                "the members differ in their versions (1, 2): a, b versus c",
                "the members differ in peers.roots: a, b versus c",
                "the members differ in the admin user ann: a, b versus c",
                "the members differ in audit.enabled: a versus c",
            ]
        )
    }

    @Test func certificatesAndListsAge() {
        func severities(_ kind: CertificateValidity.Kind) -> [Finding.Severity?] {
            let item = CertificateValidity(
                kind: kind,
                name: "CN=a",
                notBefore: .zero,
                notAfter: Timestamp(milliseconds: 100)
            )
            return [70, 71, 91, 101].map { NodeChecks.check(item, of: "a", now: Timestamp(milliseconds: $0))?.severity }
        }
        #expect(severities(.own) == [nil, .warning, .error, .error])
        #expect(severities(.revocationList) == [nil, nil, nil, .warning])
    }

    @Test func otherCellsAreJudgedByTheirPresentLeaders() throws {
        let text = """
            {"members": [
              {"node": "spiffe://d/cell/west/node/w2", "state": "dead"},
              {"node": "spiffe://d/cell/east/node/e1", "state": "dead", "version": "busbar/0"},
              {"node": "spiffe://d/cell/east/node/e2", "state": "alive", "version": "busbar/0", "isClockWrong": true,
               "certificateEnds": "1970-01-03T00:00:00Z"},
              {"node": "spiffe://d/cell/gone/node/g1", "state": "left"}],
             "unknownKeys": [{"address": "h:1", "key": "0a"}], "links": [{"cell": "d/east", "trouble": "refused"}]}
            """
        let own = try #require(NodeIdentity(authority: "d", cell: "west", node: "w1"))
        let checks = RemoteChecks(
            try ClusterView(json: #require(try JSONValue(parsing: text).object)),
            own: own,
            now: .zero
        )
        #expect(
            names(checks.diagnosis.findings) == [
                "error clock d/east/e2", "error gossip h:1", "warning certificate d/east/e2", "warning gossip d/gone",
                "warning link d/east", "warning version d/east/e2",
            ]
        )
    }

    @Test func findingsNameWhyTrafficDoesNotFlow() throws {
        let text = """
            {"links": [{"cell": "d/east", "slowness": "the latest response took 9 s"}],
             "dialled": [{"address": "h:1", "isUp": false, "trouble": "the name lookup timed out"}]}
            """
        let own = try #require(NodeIdentity(authority: "d", cell: "west", node: "w1"))
        let view = try ClusterView(json: #require(try JSONValue(parsing: text).object))
        #expect(
            RemoteChecks(view, own: own, now: .zero).diagnosis.findings.map(\.problem) == [
                "the link is slow: the latest response took 9 s",
                "its uplink to h:1 is down: the name lookup timed out",
            ]
        )
    }

    @Test func anUnreachableNodeIsAnErrorOnlyIfItsWholeCellIs() {
        let probes = [("a/node/1", nil), ("a/node/2", "refused"), ("b/node/1", "refused")].map {
            (name: String, failure: String?) in
            (
                peer: PeerAddress(endpoint: NodeEndpoint(host: "h", port: 1), uri: "spiffe://d/cell/\(name)"),
                failure: failure
            )
        }
        #expect(names(RemoteChecks.check(probes: probes).findings) == ["error link d/b/1", "warning link d/a/2"])
    }
}
