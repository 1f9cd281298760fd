import EventModel
import NodeCluster
import NodeSupport
import Testing

@testable import busbar

@Suite struct KeyRotationPlanTests {
    private func view(_ node: String, keys: [String], members: [(String, String)]) throws -> ClusterView {
        try ClusterView(json: [
            "node": .string(node), "keys": .array(keys.map { .string($0) }),
            "members": .array(members.map { .object(["node": .string($0.0), "state": .string($0.1)]) }),
        ])
    }

    @Test func whoTakesPartAndIsNotNamedIsFound() throws {
        let members = [
            ("a", "alive"), ("b", "suspect"), ("c", "alive"), ("d", "dead"), ("e", "left"), ("f", "ejected"),
        ]
        let plan = try KeyRotationPlan(views: [
            view("a", keys: ["1"], members: members),
            view("c", keys: ["1"], members: [("c", "alive"), ("g", "alive")]),
        ])
        #expect(plan.unnamed == ["b", "g"])
        #expect(plan.away == ["d", "e"])
    }

    /// A node that is down keeps the old key. When it comes back, nobody can read it.
    @Test func aRotationWouldLeaveNodesBehindThatAreDown() throws {
        let members = [("a", "alive"), ("b", "dead"), ("c", "alive")]
        let plan = try KeyRotationPlan(views: [
            view("a", keys: ["1"], members: members), view("c", keys: ["1"], members: members),
        ])
        let obstacle = try #require(plan.obstacle)
        #expect(obstacle.contains("are down and would keep the old key") && obstacle.contains(": b. "))
        #expect(obstacle.contains("Nothing was changed") && !obstacle.contains("are not named"))
        let whole = try KeyRotationPlan(views: ["a", "b", "c"].map { try view($0, keys: ["1"], members: members) })
        #expect(whole.obstacle == nil, "a node that answers is not down, whatever others hold of it")
    }

    @Test func aNodeThatIsNamedTwiceCountsOnce() throws {
        let views = try ["a", "b", "a"].map { try view($0, keys: ["1"], members: [("a", "alive"), ("b", "alive")]) }
        let plan = try KeyRotationPlan(views: views)
        #expect(plan.nodes.map(\.uri) == ["a", "b"])
        #expect(plan.nodes.map(\.place) == [0, 1])
        #expect(plan.unnamed.isEmpty)
    }

    @Test func keysThatNobodySealsWithAreLeftovers() throws {
        let plan = try KeyRotationPlan(views: [
            view("a", keys: ["1", "2", "3"], members: []), view("b", keys: ["2", "1", "4"], members: []),
        ])
        #expect(plan.nodes.map { plan.leftovers(of: $0) } == [["3"], ["4"]])
    }

    @Test func aNodeWithoutGossipIsNamedInTheError() {
        #expect {
            try KeyRotationPlan(views: [view("a", keys: [], members: [])])
        } throws: {
            "\($0)" == "a takes no part in gossip."
        }
    }
}
