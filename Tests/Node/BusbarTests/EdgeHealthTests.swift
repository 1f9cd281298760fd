import EventModel
import Membership
import MemoryPorts
import NodeSettings
import NodeSupport
import SansIO
import TLS
import Testing

@testable import AdminAPI
@testable import Enrollment
@testable import Rollouts
@testable import Trust

@Suite struct EdgeHealthTests {
    private static let now = Timestamp(milliseconds: 1_000 * day)
    private static let day: Int64 = 86_400_000

    private static func uri(_ name: String) -> String {
        NodeIdentity(authority: "edge.example.com", cell: name, node: name)?.uri ?? ""
    }

    private static func contact(full: EdgeHealth.Resource? = nil, age: Int64 = 0) -> EdgeContact {
        let time = now.milliseconds - age
        return EdgeContact(time: time, version: "1", backlog: 0, expires: time + 20 * day, health: .init(full: full))
    }

    private static func record(_ uri: String) -> Enrollee {
        guard let identity = NodeIdentity(uri: uri) else { preconditionFailure(uri) }
        return Enrollee(role: .edge, identity: identity, peer: IssuedCertificate(key: ""))
    }

    /// Healthy, connected edges.
    private func survey(_ names: [String]) -> EdgeSurvey {
        var survey = EdgeSurvey(now: Self.now, lifetime: .seconds(30 * 86_400))
        for uri in names.map(Self.uri) {
            var record = Self.record(uri)
            record.peer.end = Self.now.milliseconds + 20 * Self.day
            (survey.records[uri], survey.contacts[uri], survey.connected[uri]) = (record, Self.contact(), [])
        }
        return survey
    }

    private func series(_ survey: EdgeSurvey) -> [Substring] {
        var page = MetricsPage()
        survey.addMetrics(to: &page)
        return String(decoding: page.response.body, as: UTF8.self).split(separator: "\n").filter { $0.first != "#" }
    }

    @Test func theListTheDoctorAndTheMetricsNameTheSameEdges() {
        let kinds = EdgeProblem.Kind.allCases.map(\.rawValue)
        var survey = survey(kinds + ["healthy", "elsewhere", "revoked"])
        for name in ["absent", "elsewhere", "revoked"] { survey.connected[Self.uri(name)] = nil }
        survey.excused = [Self.uri("elsewhere")]
        survey.records[Self.uri("revoked")]?.revoked = 1
        for name in ["full", "revoked"] { survey.contacts[Self.uri(name)] = Self.contact(full: .disk) }
        survey.clocks[Self.uri("skewed")] = ClockSample(lead: .seconds(-40))
        survey.clocks[Self.uri("healthy")] = ClockSample(lead: .seconds(11), error: .seconds(2))
        survey.contacts[Self.uri("expiring")]?.expires = Self.now.milliseconds + 8 * Self.day
        survey.contacts[Self.uri("unrouted")]?.unhostedAccounts = ["111122223334"]
        for name in ["healthy", "revoked"] { survey.contacts[Self.uri(name)]?.keptLetters = 7 }
        survey.standings[Self.uri("behind")] = EdgeStanding(template: "shops", state: .failed, error: "\u{1B}[2J")
        survey.standings[Self.uri("healthy")] = EdgeStanding(template: "shops", state: .current)

        for edge in survey.listing.edges {
            #expect(edge.problems?.contains { $0.kind == .unrouted } == false, "release 0.3.0 could not read it")
            #expect(edge.allProblems.map(\.kind.rawValue) == kinds.filter { $0 == edge.name }, "\(edge.name)")
        }
        let findings = survey.findings(of: "hub")
        #expect(findings.map(\.subject) == kinds.map { "edge.example.com/\($0)/\($0)" })
        #expect(findings.map(\.check) == ["edge", "intake", "clock", "enrollment", "edge", "template"])
        #expect(findings.map(\.severity) == [.warning, .error, .error, .warning, .warning, .warning])
        #expect(findings.contains { $0.problem == "its clock is 40 s behind this cell's" })
        #expect(findings.last?.problem == #"it is behind the template shops: \u001b[2J"#)
        #expect(series(survey).filter { $0.contains("kept") } == [#"busbar_edge_kept_letters{edge="healthy"} 7"#])
        #expect(series(survey).suffix(6) == kinds.map { "busbar_edge_problem{edge=\"\($0)\",problem=\"\($0)\"} 1" })
    }

    @Test func aNewLeaderKnowsTheProblemsUntilTheEdgeTellsOtherwise() throws {
        let uri = Self.uri("shop")
        var survey = survey(["shop"])
        var record = try #require(survey.records[uri])
        _ = record.observe(Self.contact(full: .queue), clock: ClockSample(lead: .seconds(60)), now: Self.now)
        (survey.records[uri], survey.contacts, survey.connected) = (
            try Enrollee(edgeRow: record.row, certificates: OpenSSLCertificates()), [:], [:]
        )
        #expect(survey.listing.edges.first?.problems?.map(\.kind) == [.absent, .full, .skewed])
        #expect(survey.findings(of: "hub").allSatisfy { $0.severity == .warning })
        (survey.contacts[uri], survey.connected[uri]) = (Self.contact(), [])
        survey.clocks[uri] = ClockSample(lead: .zero)
        #expect(survey.findings(of: "hub") == [])
    }

    @Test func onlyNewsIsStoredAtOnce() {
        var record = Self.record(Self.uri("shop"))
        record.contact = Self.contact(age: 5_000)
        var failed = Self.contact(full: .disk)
        failed.fleet = EdgeContact.Fleet(json: RecordCoding.encode(FleetStatus(outcome: .failed)))
        let steps: [(EdgeContact?, Int?)] = [
            (Self.contact(), 3), (Self.contact(full: .disk), nil), (failed, nil), (nil, 60), (failed, 61), (nil, nil),
            (nil, 0),
        ]
        let stored = steps.map { record.observe($0, clock: $1.map { ClockSample(lead: .seconds($0)) }, now: Self.now) }
        #expect(stored == [false, true, true, true, false, false, true])
        #expect(record.skew == nil && record.contact == failed)
    }

    @Test func findingsAndSeriesAreBounded() {
        var survey = survey((0..<1_005).map { "e\(10_000 + $0)" })
        survey.connected = [:]
        let (findings, series) = (survey.findings(of: "hub"), series(survey))
        #expect(findings.count == 101 && findings.last?.problem.hasSuffix("e10999 and 5 more") == true)
        #expect(series.count == 1_006 && series.first == #"busbar_edges_unhealthy{problem="absent"} 1005"#)
    }

    @Test func reportsOfOtherReleasesAreRead() {
        func report(_ more: String) -> EdgeReport? {
            EdgeReport(
                json: Array(#"{"version":"1","backlog":0,"expires":0,"certificate":"","trust":""\#(more)}"#.utf8)
            )
        }
        #expect(report("") != nil && report("")?.health == nil)
        #expect(report(#","health":{"full":"inodes","more":1}"#)?.health?.full == .other)
    }

    @Test(arguments: ["\"", "\u{1B}", "\u{301}", "😀"])
    func aDiagnosisIsBoundedAtBothEnds(piece: String) throws {
        let text = String(repeating: piece, count: 700)
        var claimed = Diagnosis(nodes: ["hub"])
        claimed.findings = (0..<60).map { Finding(.error, text, "\($0)" + text, text, remedy: text) }
        claimed.remotes = (0..<30).map { "\($0)" + text }
        #expect(claimed.posted.count <= EdgeExaminations.maximumBytes)
        let hasExcessMarks = piece == "\u{301}"
        #expect((Diagnosis(postedBy: "shop", claimed.jsonBytes) == nil) == hasExcessMarks)
        for body in hasExcessMarks ? [claimed.posted] : [claimed.posted, claimed.jsonBytes] {
            let taken = try #require(Diagnosis(postedBy: "shop", body))
            #expect(taken.nodes == ["shop"] && taken.remotes.count == 20 && taken.findings.count == 50)
            #expect(taken.findings.last?.problem == "11 more findings")
            let texts = taken.findings.flatMap { [$0.check, $0.subject, $0.problem, $0.remedy] } + taken.remotes
            #expect(
                texts.allSatisfy { $0.utf8.count <= 600 && !$0.unicodeScalars.contains(where: TerminalText.isUnsafe) }
            )
        }
        #expect(Diagnosis(postedBy: "shop", Array("{}".utf8)) == nil)
    }

    @Test func onlyTheEdgeThatWasAskedIsHeard() throws {
        let clock = VirtualShard()
        let (shop, plant) = try (
            #require(NodeIdentity(uri: Self.uri("shop"))), #require(NodeIdentity(uri: Self.uri("plant")))
        )
        var (prompts, answers) = (0, [[UInt8]?]())
        let examinations = EdgeExaminations(clock: clock) { _ in prompts += 1 }
        for _ in 0..<2 { examinations.examine(shop) { answers.append($0) } }
        #expect(examinations.awaits(shop) && !examinations.awaits(plant) && prompts == 1)
        #expect([plant, nil, shop, shop].map { examinations.take([1], from: $0) } == [409, 409, 204, 409])
        examinations.examine(shop) { answers.append($0) }
        #expect(examinations.take(Array(repeating: 0, count: EdgeExaminations.maximumBytes + 1), from: shop) == 413)
        examinations.examine(shop) { answers.append($0) }
        clock.advance(by: EdgeExaminations.timeout)
        #expect(answers == [[1], [1], [], nil] && !examinations.awaits(shop))
    }
}
