import Consensus
import SansIO
import Testing

@testable import Replication

@Suite struct ReturnPolicyTests {
    private struct Scene {
        var status = CellStatus(node: "n0", role: .active(term: 1))
        var record = ReturnPolicy.Record()
        var activity: String?
        var isInGroup = false
        var now = Timestamp(milliseconds: 1 << 40)

        init() {
            status.members = (0..<3).map { (number: UInt64) in
                let member = CellMember(id: number + 1, name: "n\(number)", endpoint: NodeEndpoint(host: "h", port: 1))
                return .init(member: member, isActive: number == 0, lastIndex: 0, isPreferred: number == 1)
            }
        }

        /// The seconds after which a new leader hands over; nil if it does not.
        mutating func lead(each change: (Int, inout CellStatus) -> Void = { _, _ in }) -> Int? {
            var settings = CellSettings(members: [])
            settings.preferredLeader = isInGroup ? nil : "n1"
            settings.leaderSlot = isInGroup ? 1 : nil
            var policy = ReturnPolicy(settings, record: record)
            defer { record = policy.record }
            for second in stride(from: 0, to: 8_000, by: 10) {
                change(second, &status)
                if policy.check(status, activity: activity, now: now) == .handOver(to: "n1") { return second }
                now = now + .seconds(10)
            }
            return nil
        }
    }

    @Test func aMemberThatKeepsFailingWaitsLongerEachTime() {
        var scene = Scene()
        let delays = (0..<8).map { _ in scene.lead() }
        #expect(delays == [60, 120, 240, 480, 960, 1_920, 3_840, 3_840])
        scene.now = scene.now + .seconds(4_000)
        #expect(scene.lead() == 60)
    }

    @Test(arguments: 1...5) func theCellsOfAGroupPreferEachMachineEquallyOften(machines: Int) {
        var led: [String: Int] = [:]
        for slot in 0..<2 * machines {
            // Names and order differ between the cells, and a member that is catching up does not count.
            var members = (0...machines).map { number in
                let endpoint = NodeEndpoint(host: "10.0.0.\(number)", port: UInt16(7_401 + 10 * slot))
                return CellMember(
                    id: UInt64(number + 1),
                    name: "n\((number + slot) % (machines + 1))",
                    endpoint: endpoint
                )
            }
            members[0].votes = false
            if slot.isMultiple(of: 2) { members.reverse() }
            var settings = CellSettings(members: [])
            settings.leaderSlot = slot
            led[
                members.first { $0.name == settings.preferredLeader(among: members) }?.endpoint.host ?? "",
                default: 0
            ] += 1
            settings.preferredLeader = "chosen"
            #expect(settings.preferredLeader(among: members) == "chosen")
        }
        #expect(led == Dictionary(uniqueKeysWithValues: (1...machines).map { ("10.0.0.\($0)", 2) }))
    }

    @Test(arguments: [(true, 3, 60), (true, 2, 600), (false, 2, 60)])
    func aGroupOnTwoMachinesWaitsForAThird(isInGroup: Bool, members: Int, delay: Int) {
        var scene = Scene()
        scene.isInGroup = isInGroup
        scene.status.members.removeLast(3 - members)
        #expect(scene.lead() == delay)
    }

    @Test func intermittentTroubleCausesNoHandover() {
        var scene = Scene()
        let delay = scene.lead { $1.members[1].isPresent = $0 % 50 != 0 }
        #expect(delay == nil)
    }

    @Test func eachObstacleKeepsTheLeader() {
        let obstacles: [(inout Scene) -> Void] = [
            { $0.record.isHeld = true }, { $0.activity = "a backup" }, { $0.status.members[1].isPreferred = false },
            { $0.status.members[1].problems = [MemberProblem(cause: .drained, text: "")] },
            { $0.status.members[2].isPresent = false }, { $0.status.members.remove(at: 1) },
        ]
        for obstacle in obstacles {
            var scene = Scene()
            obstacle(&scene)
            #expect(scene.lead() == nil)
        }
    }
}
