import EventModel
import MemoryPorts
import SansIO
import StorePorts
import TestSupport
import Testing

@testable import Rollouts

struct RolloutTests {
    private func refusal(_ action: () throws -> Void) -> String {
        #expect(throws: FleetRefusal.self, performing: action)?.description ?? ""
    }

    @Test(arguments: [true, false].prefix(TestScale.count(1, long: 2)))
    func aThousandEdgesConvergeWithinAMinute(failsOver: Bool) throws {
        let fleet = SimulatedFleet(edges: 1_000, seed: 7)
        let start = fleet.clock.now
        try fleet.apply("one")
        var quotas: Set<Int> = []
        for second in 0..<60 where fleet.rollout?.phase != .complete {
            if failsOver, second == 8 { fleet.failOver() }
            fleet.run(1)
            quotas.insert(fleet.rollout?.quota ?? 0)
        }
        let milliseconds = fleet.clock.now.milliseconds - start.milliseconds
        print("1,000 edges converge in \(milliseconds) ms of virtual time\(failsOver ? ", with a failover" : "")")
        #expect(milliseconds < 60_000 && fleet.edges.keys.allSatisfy { fleet.state($0) == .current })
        #expect(fleet.having("one").count == 1_000 && fleet.largestStep <= 200)
        #expect(quotas == [0, 4, 16, 64, 256, 1_024])
    }

    @Test(arguments: 1...TestScale.count(3, long: 8)) func offlineEdgesConvergeBeforeTheirBacklogDespiteFailovers(
        seed: Int
    ) throws {
        let fleet = SimulatedFleet(edges: 30, seed: UInt64(seed)) { $0 % 3 == 0 }
        try fleet.apply("one", canaries: 2)
        for _ in 0..<2 {
            fleet.clock.advance(by: .milliseconds(900 * seed))
            fleet.failOver()
        }
        fleet.run(60)
        #expect(fleet.rollout?.phase == .complete && fleet.having("one").count == 20 && fleet.state("e0") == .pending)
        fleet.enroll("new")
        try fleet.edit("new", labels: ["role": "shop"])
        fleet.enroll("e1")
        for name in ["e0", "e1", "new"] {
            fleet.connect(name)
            fleet.run(5)
            #expect(fleet.edges[name]?.releases == ["one"] && fleet.state(name) == .current)
        }
    }

    @Test func anUnhostedAccountStopsTheRolloutUntilItIsAccepted() throws {
        let fleet = SimulatedFleet(edges: 6)
        try fleet.apply("mistyped")
        fleet.run(30)
        #expect(fleet.rollout?.error?.contains("account 111122223334") == true && fleet.having("mistyped") == ["e0"])
        fleet.disconnect("e0")
        fleet.failOver()
        fleet.run(30)
        #expect(fleet.state("e0") == .failed)
        try fleet.make(.resume("shops"))
        fleet.run(30)
        #expect(fleet.rollout?.phase == .complete && fleet.having("mistyped").count == 6)
    }

    @Test func theFirstEdgeBecomesTheCanaryBeforeItReleasesItsBacklog() throws {
        let fleet = SimulatedFleet(edges: 2) { _ in true }
        try fleet.apply("one", canaries: 3)
        fleet.run(3_600)
        #expect(fleet.rollout?.phase == .canaries)
        fleet.connect("e1")
        fleet.run(5)
        #expect(fleet.edges["e1"]?.releases == ["one"] && fleet.rollout?.phase == .complete)
    }

    @Test func edgesThatOneStepCannotServeKeepHoldingTheirBacklog() throws {
        let fleet = SimulatedFleet(edges: 300) { $0 > 0 }
        try fleet.apply("one")
        let accounts = fleet.accounts
        fleet.accounts = accounts.filter { $0.key == "e0" }
        fleet.run(10)
        #expect(fleet.rollout?.phase == .complete && fleet.state("e1") == .waiting)
        fleet.accounts = accounts
        for index in 1..<300 { fleet.connect("e\(index)") }
        fleet.run(15)
        #expect((1..<300).allSatisfy { fleet.edges["e\($0)"]?.releases == ["one"] })
    }

    @Test func aBadRevisionStopsAtTheCanariesAndIsRolledBack() throws {
        let fleet = SimulatedFleet(edges: 10)
        let first = try #require(try fleet.apply("one").revision)
        #expect(refusal { try fleet.make(.rollback("shops", canaries: 1)) }.contains("no earlier revision"))
        fleet.run(30)
        let preview = try fleet.apply("bad", canaries: 2)
        #expect(preview.groups.map(\.lines) == [["+ queue bad", "- queue one"]] && preview.edges == 10)
        fleet.run(30)
        fleet.failOver()
        fleet.run(3_600)
        #expect(fleet.having("bad") == ["e0", "e1"] && fleet.rollout?.error?.hasSuffix(": line 3: no") == true)
        fleet.enroll("new")
        try fleet.edit("new", labels: ["role": "shop"])
        fleet.connect("new")
        fleet.run(5)
        #expect(fleet.edges["new"]?.releases == ["one"])
        let back = try #require(try fleet.make(.rollback("shops", canaries: 1)).revision)
        fleet.run(30)
        #expect(try first < #require(preview.revision) && #require(preview.revision) < back)
        #expect(fleet.having("one").count == 11 && fleet.rollout?.phase == .complete)
        #expect(fleet.service.plan?.revisions.keys.sorted() == [first, back])
    }

    @Test func aFailureInAWaveStopsUntilItIsAccepted() throws {
        let fleet = SimulatedFleet(edges: 10)
        fleet.edges["e2"]?.isBroken = true
        try fleet.apply("one")
        fleet.run(100)
        #expect(fleet.rollout?.phase == .stopped && fleet.having("one").count == 4)
        try fleet.make(.resume("shops"))
        fleet.run(30)
        #expect(fleet.rollout?.phase == .complete && fleet.state("e2") == .failed && fleet.state("e9") == .current)
        #expect(refusal { try fleet.make(.resume("shops")) }.contains("not stopped"))
    }

    @Test func aCanaryThatGoesOfflineIsNeitherSuccessNorFailure() throws {
        let fleet = SimulatedFleet(edges: 5)
        try fleet.apply("bad")
        fleet.disconnect("e0")
        fleet.run(590)
        #expect(fleet.rollout?.phase == .canaries && fleet.having("bad").isEmpty)
        fleet.run(30)
        fleet.connect("e0")
        fleet.run(30)
        #expect(fleet.rollout?.phase == .stopped && fleet.having("bad") == ["e1"])
    }

    @Test func unmanagedAndUnaffectedEdgesAreNoCanaries() throws {
        let fleet = SimulatedFleet(edges: 4) { $0 == 0 }
        fleet.enroll("e0", isManaged: false)
        fleet.connect("e0")
        for name in ["e0", "e1", "e2", "e3"] { try fleet.edit(name, variables: ["a": "one", "b": "one"]) }
        try fleet.edit("e3", variables: ["b": "bad"])
        try fleet.apply("${var.a}")
        fleet.run(30)
        #expect(fleet.rollout?.phase == .complete && fleet.state("e0") == .unmanaged)
        try fleet.apply("${var.b}")
        fleet.run(30)
        #expect(fleet.rollout?.phase == .stopped && fleet.state("e1") == .waiting)
        fleet.accounts["e3"] = nil
        try fleet.make(.resume("shops"))
        fleet.run(30)
        #expect(fleet.rollout?.phase == .complete)
    }

    @Test func noEdgeSeesARevisionBeforeItIsDurable() throws {
        let fleet = SimulatedFleet(edges: 3)
        for stalled in ["revision/", "edge/"] {
            fleet.store.faults.stalledConfiguration = FleetPlan.prefix + stalled
            #expect(refusal { try fleet.apply("one") } == "no response")
            fleet.connect("e0")
            fleet.run(30)
            #expect(fleet.service.offer(to: "e0") == nil && fleet.having("one").isEmpty)
            fleet.failOver()
            fleet.store.faults.stalledConfiguration = nil
            fleet.run(30)
            #expect(fleet.having("one").count == (stalled == "edge/" ? 3 : 0))
        }
    }

    @Test func aFailedWriteChangesNothing() throws {
        let fleet = SimulatedFleet(edges: 3)
        for fault in [\MemoryStoreFaults.isFull, \.isFailing] {
            fleet.store.faults[keyPath: fault] = true
            #expect(refusal { try fleet.apply("one") }.contains("cannot be stored"))
            fleet.store.faults[keyPath: fault] = false
            fleet.run(30)
            #expect(fleet.rollout == nil && fleet.having("one").isEmpty)
        }
        try fleet.apply("two")
        fleet.run(30)
        #expect(fleet.having("two").count == 3 && fleet.service.problem == nil)
    }

    @Test func aLargeTemplateIsRenderedInSmallStepsBesideTheShard() throws {
        let fleet = SimulatedFleet(edges: 1)
        fleet.side.held = []
        #expect(refusal { try fleet.apply("one") } == "no response" && fleet.rollout == nil)
        var plan = FleetPlan()
        var roster = FleetRoster(accounts: [:], connected: [])
        for index in 0..<1_000 {
            plan.edges["e\(index)"] = FleetPlan.Edge(labels: ["a": "b"])
            roster.accounts["e\(index)"] = fleet.accounts["e0"]
        }
        let text = String(repeating: "x", count: 250_000)
        let content: JSONObject = ["name": "shops", "variables": .object(["unused": .string(text)])]
        let template = try FleetTemplate(TemplateNode(.object(content)))
        let preview = try plan.make(.apply(template, selector: ["a": "b"], canaries: 1), roster)
        #expect(preview.edges == 1_000 && preview.unchecked > 950)
        plan.rollouts["shops"]?.isComplete = true
        let before = plan
        let hasMore = plan.advance(roster)
        #expect(hasMore && (2...12).contains(plan.keys(changedSince: before).count))
    }

    @Test(arguments: [false, true]) func aRestoredCentreTakesNoEdgeBack(duringRollout: Bool) throws {
        let fleet = SimulatedFleet(edges: 6)
        try fleet.apply("${edge.name}")
        if !duringRollout { fleet.run(30) }
        let backup = fleet.rows()
        fleet.run(30)
        let lost = try #require(try fleet.apply("two").revision)
        fleet.run(30)
        fleet.disconnect("e5")
        fleet.failOver(restoring: backup)
        fleet.run(30)
        try fleet.edit("e5", variables: ["a": "b"])
        fleet.connect("e5")
        fleet.run(30)
        #expect(fleet.having("two").count == 6 && fleet.edges.keys.allSatisfy { fleet.state($0) == .ahead })
        let preview = try fleet.apply("${edge.name}")
        fleet.run(30)
        #expect(try #require(preview.revision) > lost && preview.ahead.count == 6)
        #expect(fleet.edges.allSatisfy { $0.value.history.last == $0.key })
    }

    @Test func revisionsExceedWhatEdgesReportWithinABound() throws {
        let fleet = SimulatedFleet(edges: 3) { $0 > 0 }
        let high = fleet.clock.now.milliseconds / 1_000 + 1_000_000
        fleet.service.take(FleetStatus(serial: high, outcome: .applied), from: "e1") { _ in }
        fleet.service.take(FleetStatus(serial: .max, outcome: .applied), from: "e2") { _ in }
        #expect(try fleet.apply("one").revision == high + 1)
        fleet.run(30)
        #expect(fleet.rollout?.phase == .complete && fleet.state("e2") == .ahead)
    }

    @Test func theHighestPriorityWinsAndTiesAreRefused() throws {
        let fleet = SimulatedFleet(edges: 3)
        let other = { (priority: Int) in
            let template = try SimulatedFleet.template("two", name: "north", priority: priority)
            try fleet.make(.apply(template, selector: ["region": "north"], canaries: 1))
        }
        try fleet.apply("one")
        try other(0)
        #expect(refusal { try fleet.edit("e1", labels: ["region": "north"]) }.hasPrefix("north and shops"))
        try other(1)
        try fleet.edit("e1", labels: ["region": "north"])
        #expect(refusal { try other(0) }.contains("e1"))
        fleet.run(30)
        #expect(fleet.having("two") == ["e1"])
        try fleet.make(.remove("north"))
        fleet.run(30)
        #expect(try fleet.make(.remove("shops")).released.count == 3)
        fleet.run(30)
        #expect(fleet.having("one").count == 3 && fleet.service.offer(to: "e1") == nil)
        #expect(fleet.service.plan?.revisions.isEmpty == true)
    }

    @Test func variablesReachOneEdgeAndThePlanSurvivesAsItIs() throws {
        let fleet = SimulatedFleet(edges: 2)
        try fleet.edit("e0", variables: ["q": "one"])
        #expect(refusal { try fleet.apply("${var.q}") }.contains("line 1: e1 has no variable q"))
        try fleet.edit("e1", variables: ["q": "one"])
        try fleet.apply("${var.q}")
        fleet.run(30)
        #expect(try fleet.apply("${var.q}").revision == nil)
        #expect(refusal { try fleet.edit("e1", variables: ["q": nil]) }.contains("no variable q"))
        try fleet.edit("e1", variables: ["q": "bad"])
        fleet.run(30)
        #expect(fleet.having("one") == ["e0"] && fleet.state("e1") == .failed)
        let (stored, plan) = (try FleetPlan(fleet.rows()), try #require(fleet.service.plan))
        #expect(stored.keys(changedSince: plan).isEmpty)
        #expect(stored.revisions.mapValues(\.template) == plan.revisions.mapValues(\.template))
    }

    @Test func badInputIsRefused() throws {
        let fleet = SimulatedFleet(edges: 0)
        #expect(refusal { try fleet.apply("no blanks") }.hasPrefix("template shops, line 1"))
        #expect(refusal { try fleet.apply("one", canaries: 0) }.contains("canaries"))
        #expect(refusal { try fleet.edit("nobody") }.contains("has not enrolled"))
        #expect(try fleet.apply("${var.later}").revision != nil)
        fleet.enroll("e")
        let long = String(repeating: "x", count: 4_096)
        #expect(refusal { try fleet.edit("e", labels: ["a": long]) }.contains("4096 bytes"))
        for texts in [[""], ["a"], ["=b"], ["a b=c"], ["a=\n"], ["a=1", "a-"], ["a-", "a=1"], ["a=${secret.x}"]] {
            #expect(throws: FleetRefusal.self) { try FleetPairs.parse(texts, mayRemove: true) }
        }
        #expect(try FleetPairs.parse(["a=b=c", "d-", "e="], mayRemove: true) == ["a": "b=c", "d": nil, "e": ""])
    }
}
