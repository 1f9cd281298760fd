import Consensus
import MemoryPorts
import SansIO
import Testing

struct ReplicaMoveTests {
    @Test func aNewAddressOutlastsTheLeaderThatHasRecordedIt() throws {
        let net = try ReplicaNet(seed: 13)
        #expect(net.run { net.active != nil })
        let (leader, endpoint) = (try #require(net.active?.member.id), NodeEndpoint(host: "moved", port: 1))
        let other = leader % 3 + 1
        #expect(net.machines[other]?.replica?.move(other, to: endpoint) == "this member is not the leader")
        #expect(net.active?.replica?.move(9, to: endpoint) == "it is no member")
        #expect(net.active?.replica?.move(other, to: endpoint) == nil)
        #expect(net.active?.replica?.move(leader, to: endpoint) != nil)
        #expect(net.waitForAll(try #require(net.submit([[1]]))))
        net.kill(leader)
        #expect(net.run { net.active != nil })
        #expect(net.active?.replica?.members.filter { $0.endpoint == endpoint && $0.votes }.map(\.id) == [other])
        #expect(net.problems.isEmpty)
    }
}
