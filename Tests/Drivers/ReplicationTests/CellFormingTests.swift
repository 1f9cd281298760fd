import Consensus
import SansIO
import Testing

@testable import Replication

/// How a cell of several nodes begins.
@Suite("CellFormingTests")
struct CellFormingTests {
    private static let cell = CellSettings(
        members: ["a", "b", "c"].map { .init(name: $0, endpoint: NodeEndpoint(host: "\($0).example", port: 7401)) }
    )

    /// The greeting of a member whose id is the place of its letter.
    private func greeting(_ name: String, hasStore: Bool = false) -> CellGreeting {
        var greeting = CellGreeting(name: name, id: UInt64(name.utf8.first ?? 0))
        greeting.configured = Self.cell.members.map(\.name)
        greeting.hasStore = hasStore
        return greeting
    }

    private func members(_ names: [String]) -> [CellMember] {
        Self.cell.members.filter { names.contains($0.name) }.map {
            CellMember(id: greeting($0.name).id, name: $0.name, endpoint: $0.endpoint)
        }
    }

    /// The greeting of a member whose log has these members, and began with the first ones.
    private func greeting(_ name: String, log: [String], first: [String]? = nil) -> CellGreeting {
        var greeting = greeting(name)
        greeting.members = members(log).map(\.id)
        greeting.first = members(first ?? log).map(CellGreeting.Member.init)
        return greeting
    }

    private func decide(_ own: CellGreeting, _ others: [CellGreeting]) -> CellForming.Decision {
        CellForming.decide(own, others, in: Self.cell)
    }

    @Test func newNodesBeginTogether() {
        let all = CellForming.Decision.begin(members(["a", "b", "c"]), invited: [])
        #expect(decide(greeting("a"), [greeting("c"), greeting("b")]) == all)
        #expect(decide(greeting("b"), [greeting("a"), greeting("c")]) == all)
    }

    @Test func aNodeWaitsForAllOthers() {
        guard case .wait(let reason) = decide(greeting("a"), [greeting("b")]) else {
            Issue.record("it did not wait")
            return
        }
        #expect(reason.contains("c") && !reason.contains("b"))
    }

    /// Otherwise, the cell would have other members on each node.
    @Test func nodesWithOtherMembersInTheirConfigurationDoNotBegin() {
        var other = greeting("b")
        other.configured = ["a", "b"]
        guard case .wait = decide(greeting("a"), [other, greeting("c")]) else {
            Issue.record("it did not wait")
            return
        }
    }

    @Test func aFirstMemberThatIsLateBeginsLikeTheOthers() {
        let decision = decide(greeting("c"), [greeting("a", log: ["a", "b", "c"])])
        #expect(decision == .begin(members(["a", "b", "c"]), invited: []))
    }

    @Test func aFirstMemberJoinsIfNobodyKnowsTheBeginning() {
        #expect(decide(greeting("c"), [greeting("a", log: ["a", "b", "c"], first: [])]) == .join(isKnown: true))
    }

    /// It had a log, and may have acknowledged what it lost.
    @Test func aMemberThatLostOnlyItsLogDoesNotBeginAnew() {
        let own = greeting("c", hasStore: true)
        #expect(decide(own, [greeting("a", log: ["a", "b", "c"])]) == .join(isKnown: true))
    }

    @Test func aNodeThatTheCellDoesNotKnowWaitsToBeAdded() {
        var new = greeting("c")
        new.id = 7
        #expect(decide(new, [greeting("a", log: ["a", "b", "c"]), greeting("b")]) == .join(isKnown: false))
    }

    @Test func theOnlyNodeWithDataBeginsAloneAndInvitesTheOthers() {
        let owner = greeting("b", hasStore: true)
        #expect(decide(owner, [greeting("c"), greeting("a")]) == .begin(members(["b"]), invited: ["a", "c"]))
        guard case .wait(let reason) = decide(greeting("a"), [owner, greeting("c")]) else {
            Issue.record("it did not wait")
            return
        }
        #expect(reason.contains("b begins"))
        #expect(decide(greeting("a"), [greeting("b", log: ["b"]), greeting("c")]) == .join(isKnown: false))
    }

    @Test func severalNodesWithDataDoNotBegin() {
        let (first, second) = (greeting("a", hasStore: true), greeting("b", hasStore: true))
        for (own, others) in [(first, [second, greeting("c")]), (greeting("c"), [first, second])] {
            guard case .wait(let reason) = decide(own, others) else {
                Issue.record("it did not wait")
                return
            }
            #expect(reason.contains("a, b"))
        }
    }

    @Test func greetingsAreReadAsTheyWereWritten() {
        var greeting = greeting("a", log: ["a", "b"])
        greeting.id = .max >> 1
        #expect(CellGreeting(greeting.encoded) == greeting)
        #expect(CellGreeting([1, 2, 3]) == nil)
        #expect(CellGreeting([]) == nil)
    }
}
