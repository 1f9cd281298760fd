import EventModel
import SansIO
import Testing

@testable import Membership

/// Probes tell how far the clocks of other nodes are ahead, and datagrams under unknown keys are noticed.
@Suite struct ClockSampleTests {
    private func scene(_ seed: UInt64, count: Int = 5) throws -> TestCluster {
        let cluster = TestCluster(count, seed: seed)
        cluster.start()
        try #require(cluster.run(atMost: .seconds(10)) { cluster.isConverged } != nil)
        return cluster
    }

    @Test func theRoundTripIsTakenOut() {
        let asked = Timestamp(milliseconds: 1_000_000)
        let sample = ClockSample(asked: asked, told: asked + .seconds(13), heard: asked + .seconds(2))
        #expect(sample == ClockSample(lead: .seconds(12), error: .seconds(1)))
        #expect(ClockSample(asked: asked, told: asked, heard: asked + .seconds(6)) == nil, "it took too long")
        #expect(ClockSample(asked: asked, told: asked, heard: asked + .seconds(-1)) == nil, "the clock was set")
        #expect(ClockSample(asked: asked, told: Timestamp(milliseconds: .min), heard: asked) == nil)
    }

    @Test func everyNodeLearnsHowFarAClockIsAhead() throws {
        let cluster = try scene(701)
        cluster.nodes[2].clockOffset = .seconds(12)
        cluster.run(.seconds(20))
        for (index, node) in cluster.nodes.enumerated() {
            let clocks = node.instance.clocks
            #expect(clocks.count == 4)
            for other in cluster.nodes where other.identity != node.identity {
                let sample = try #require(clocks[other.identity])
                let distance = sample.lead - (other.clockOffset - node.clockOffset)
                #expect(max(distance, .zero - distance) <= sample.error + .milliseconds(1), "as node \(index) sees it")
                #expect(sample.error <= .milliseconds(5))
            }
        }
    }

    /// Otherwise a node whose clock was mended would doubt all others until it has asked each of them again.
    @Test func whatWasComparedWithAWrongClockIsForgotten() throws {
        let cluster = try scene(702)
        cluster.nodes[0].clockOffset = .seconds(3_600)
        cluster.run(.seconds(20))
        #expect(cluster.nodes[0].instance.clocks.values.allSatisfy { $0.lead < .seconds(-3_500) })
        cluster.nodes[0].clockOffset = .zero
        cluster.run(.seconds(2))
        #expect(cluster.nodes[0].instance.clocks.values.allSatisfy { $0.lead < .seconds(1) && $0.lead > .seconds(-1) })
    }

    @Test func aNodeWithAnotherKeyIsNamed() throws {
        let cluster = try scene(703, count: 3)
        // It missed a rotation.
        for index in [0, 1] {
            cluster.nodes[index].crypto.acceptedKeys = [2]
            cluster.nodes[index].crypto.primaryKey = 2
        }
        cluster.run(.seconds(30))
        let stranger = cluster.nodes[2]
        for node in [cluster.nodes[0], cluster.nodes[1]] {
            #expect(node.alarms.contains(.unknownKey(1, at: stranger.endpoint, of: stranger.identity)))
            #expect(node.instance.unknownKeys.map(\.member) == [stranger.identity])
        }
        #expect(Set(stranger.instance.unknownKeys.map(\.source.key)) == [2])
        for index in [0, 1] { cluster.nodes[index].crypto.acceptedKeys = [1, 2] }
        stranger.crypto.acceptedKeys = [1, 2]
        cluster.run(.seconds(90))
        #expect(cluster.isConverged && cluster.nodes.allSatisfy { $0.instance.unknownKeys.isEmpty })
    }

    @Test func randomBytesAreNoKey() {
        var keys = UnknownKeys()
        let place = NodeEndpoint(host: "192.0.2.1", port: 1)
        let random = (0..<100).map { keys.note($0, from: place, now: 0) }
        #expect(!random.contains(true))
        #expect(keys.sources.count == 16 && keys.current(now: 0).isEmpty)
        let repeated = (0..<4).map { _ in keys.note(1_007, from: place, now: 0) }
        #expect(repeated == [false, false, true, false])
        #expect(keys.current(now: 0).count == 1 && keys.current(now: 60_001).isEmpty)
    }
}
