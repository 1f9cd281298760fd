import Cluster
import EventModel
import Membership
import MemoryPorts
import PeerProtocol
import SansIO
import Simulation
import Testing

/// Several machines with the certificate of one edge, and one machine that only looks like that.
@Suite struct UplinkCloneTests {
    private let shard = VirtualShard()
    private let registry: UplinkRegistry
    private let forwarder: PeerForwarder

    init() {
        forwarder = PeerForwarder(
            directory: StaticDirectory(),
            links: ScriptedLinks(shard),
            clock: shard,
            seed: 3,
            settings: ForwarderSettings(trustDomain: "example.com")
        )
        registry = forwarder.uplinks
    }

    private func dial(process: UInt64, age seconds: UInt64 = 0, from address: String = "") -> ScriptedChannel {
        let channel = ScriptedChannel(node: "spiffe://example.com/cell/edge/node/n1")
        channel.answer = { VerdictFrame(verdicts: $0.items.map { _ in .accepted }) }
        let info = HTTPConnectionInfo(
            remoteAddress: address,
            isSecure: true,
            majorVersion: 2,
            clientIdentity: channel.identity
        )
        #expect(registry.refusal(path: PeerPath.uplink, connection: info) == nil)
        registry.accepted(channel, path: PeerPath.uplink)
        channel.hear(.greeting, process << 32 | seconds * 10, UplinkGreeting(accounts: [PeerScene.b]).encoded)
        return channel
    }

    /// Lets time pass, in which these channels answer pings.
    private func wait(_ seconds: Int, alive: ScriptedChannel...) {
        for _ in 0..<seconds {
            for channel in alive { channel.hear(.pong, UInt64(channel.pings), []) }
            shard.advance(by: .seconds(1))
        }
    }

    /// Sends an event, and tells which of the channels has got it.
    private func receivers(_ channels: ScriptedChannel...) -> [Bool] {
        let before = channels.map(\.questions.count)
        let id = DeliveryID(event: 1, target: 1)
        let entry = ForwardEntry(id: id, sourceAccount: PeerScene.a, principal: "p", bus: "b", envelope: [32])
        forwarder.forward(entry, to: PeerScene.b) { _ in }
        shard.advance(by: .milliseconds(100))
        return zip(channels, before).map { $0.questions.count > $1 }
    }

    @Test func aCloneStaysConnectedAndReceivesNothing() {
        let first = dial(process: 1, age: 100, from: "10.0.0.1")
        var changes = 0
        registry.onChange = { _ in changes += 1 }
        let second = dial(process: 2, from: "10.0.0.2")
        #expect(receivers(first, second) == [true, false] && registry.clones.isEmpty)
        wait(300, alive: first, second)
        #expect(receivers(first, second) == [true, false] && changes == 0 && !second.isClosed)
        #expect(registry.clones.map(\.kept) == ["10.0.0.1"] && registry.clones.map(\.others) == [["10.0.0.2"]])
        second.breakDown(unsentBytes: 0)
        #expect(registry.clones.isEmpty && changes == 0)
    }

    @Test func theOlderProcessIsKeptWhicheverDialsFirst() {
        let (young, old) = (dial(process: 2, age: 10), dial(process: 1, age: 100))
        wait(1, alive: young, old)
        #expect(receivers(young, old) == [false, true] && registry.clones.count == 1 && !young.isClosed)
    }

    @Test func aNewAddressIsNoClone() {
        let (former, present) = (dial(process: 1, from: "10.0.0.1"), dial(process: 1, from: "10.0.0.2"))
        #expect(former.isClosed && receivers(former, present) == [false, true])
        wait(10, alive: former, present)
        #expect(registry.clones.isEmpty)
    }

    @Test(arguments: [true, false]) func aRestartIsNoClone(isReset: Bool) {
        let former = dial(process: 1)
        wait(40, alive: former)
        let (lastPing, present) = (UInt64(former.pings), dial(process: 2))
        // What the former process has sent may still arrive.
        former.hear(.pong, lastPing, [])
        if isReset { former.breakDown(unsentBytes: 0) }
        for _ in 0..<(isReset ? 1 : 13) {
            wait(1, alive: present)
            #expect(registry.clones.isEmpty)
        }
        #expect(receivers(former, present) == [false, true])
    }

    @Test func aSlowUplinkIsNotDisplaced() {
        let (slow, other) = (dial(process: 1), dial(process: 2))
        for _ in 0..<60 {
            slow.receivedBytes += 2_000
            wait(1, alive: other)
        }
        wait(1, alive: slow, other)
        #expect(receivers(slow, other) == [true, false] && registry.clones.count == 1)
    }

    @Test func eventsWaitForARestartOfTheKeptMachineButNotForever() {
        let (first, clone) = (dial(process: 1), dial(process: 2))
        wait(1, alive: first, clone)
        first.breakDown(unsentBytes: 0)
        wait(20, alive: clone)
        #expect(receivers(clone) == [false] && registry.clones.map(\.kept) == [nil])
        let restarted = dial(process: 3)
        wait(60, alive: restarted, clone)
        #expect(receivers(restarted, clone) == [true, false])
        restarted.breakDown(unsentBytes: 0)
        wait(31, alive: clone)
        #expect(receivers(clone) == [true] && registry.clones.isEmpty)
    }

    @Test func newCertificatesDoNotSwapClones() {
        let (first, clone) = (dial(process: 1), dial(process: 2))
        wait(1, alive: first, clone)
        (first.isRetired, clone.isRetired) = (true, true)
        let (renewedClone, renewed) = (dial(process: 2), dial(process: 1))
        wait(20, alive: renewed, renewedClone)
        #expect(receivers(renewed, renewedClone) == [true, false] && registry.clones.map(\.others.count) == [1])
    }

    @Test func theNumberOfClonesIsBounded() {
        let channels = (1...20).map { dial(process: $0) }
        #expect(channels.count(where: \.isClosed) == 3 && !channels[0].isClosed)
    }
}
