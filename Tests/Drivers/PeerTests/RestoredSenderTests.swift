import Backups
import Cluster
import EventModel
import MemoryNode
import MemoryPorts
import PeerProtocol
import SansIO
import Testing

@testable import Router
@testable import RuleCatalog
@testable import Simulation

/// A store has gone back to a time before the epochs that its receiver knows.
@Suite struct RestoredSenderTests {
    private let scene = PeerScene()
    private let a = PeerScene.a
    private let b = PeerScene.b

    /// Sends an event as the lost part of the store's history has, many starts later.
    private func sendFromTheFuture() throws {
        let key = try scene.cell(0).router.catalog.state.existingRule("out", on: scene.bus(a)).targets[0].key
        let envelope =
            #"{"version":"0","id":"x","source":"s","detail-type":"t","account":"\#(a)","#
            + #""time":"2026-01-01T00:00:00Z","region":"us-east-1","resources":[],"detail":{"n":"lost"}}"#
        var entry = ForwardEntry(
            id: DeliveryID(event: 1 << 60, target: key),
            sourceAccount: a,
            principal: "arn:aws:iam::\(a):root",
            rule: scene.bus(a).ruleARN("out"),
            bus: scene.bus(b).arn,
            hops: [scene.bus(a).arn],
            envelope: Array(envelope.utf8)
        )
        entry.epoch = 1 << 60
        scene.cell(0).forwarder.forward(entry, to: b) { _ in }
        scene.run(.seconds(1))
        try #require(scene.numbers(b, on: 1) == ["lost"])
    }

    @Test(arguments: ["source", "detail.n"]) func refusedEventsWaitQuietlyUntilTheStoreIsRenewed(field: String) throws {
        scene.addCell([a])
        scene.addCell([b])
        scene.collect(b, on: 1)
        scene.allow(a, on: b, of: 1)
        scene.forward(a, on: 0, to: b)
        let tag = EventModel.Tag(key: Rule.orderTag, value: field)
        scene.cell(0).router.changeTags(of: .rule("out", scene.bus(a)), set: [tag], remove: []) { _ in }
        scene.run(.milliseconds(50))
        try sendFromTheFuture()
        let numbers = (10..<60).map(String.init)
        for number in numbers { scene.put(number, by: a, on: 0) }
        scene.run(.seconds(120))
        let refused = try #require(scene.cell(1).router.statistics.peers.verdicts["resend"])
        #expect(refused < 1_000)
        #expect(scene.cell(0).router.targets.orderFences.map(\.target) == [scene.bus(b).arn])

        scene.crash(0)
        try StoreRenewal.renew(scene.machines[0].store, origin: 42)
        scene.restart(0)
        scene.run(.seconds(30))
        let arrived = scene.numbers(b, on: 1)
        #expect((field == "source" ? arrived : arrived.sorted()) == numbers)
        #expect(scene.cell(0).router.targets.orderFences.isEmpty)
    }
}
