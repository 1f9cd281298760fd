import Assembly
import BusFeeds
import EventModel
import RetainedBuses
import Router
import SansIO
import Simulation
import Testing

@testable import Subscribers

/// The owner of a bus in cell 0 asks about the subscribers of an account in cell 1.
struct RollCallTests {
    private let scene = PeerScene()
    private let a = PeerScene.a
    private let b = PeerScene.b

    private func record(_ name: String, on bus: RetainedBusARN) -> SubscriberRecord {
        let target = "arn:aws:sqs:us-east-1:\(b):q"
        var record = SubscriberRecord(
            arn: SubscriberARN(region: bus.region, account: b, name: name, id: bus.id),
            bus: bus,
            author: Subscription(account: b, principal: "arn:aws:iam::\(b):root", session: "", organization: nil),
            configuration: ["InvokeConfiguration": .object(["TargetArn": .string(target)])],
            createdAt: scene.cell(1).router.clock.wall
        )
        record.isRunning = false
        return record
    }

    /// Creates a bus with the subscriber `real`, and with 70 that only its owner knows.
    private func connect(isEdge: Bool) -> RetainedBusARN {
        scene.addCell([a])
        scene.addCell([b], uplinkTo: isEdge ? [0] : [])
        let owner = scene.cell(0).parts
        let bus = owner.retainedBuses.newBus(named: "log", of: a, region: "us-east-1")
        let policy =
            #"{"Statement":{"Effect":"Allow","Principal":{"AWS":"\#(b)"},"Action":"events:CreateSubscriber","Resource":"*"}}"#
        owner.retainedBuses.create(bus) { _ in }
        scene.run(.seconds(1))
        owner.retainedBuses.setPolicy(policy, of: bus.arn) { _ in }
        scene.run(.seconds(1))
        scene.cell(1).parts.subscribers.create(record("real", on: bus.arn)) { _ in }
        for number in 0..<70 {
            let lost = record("lost\(number)", on: bus.arn)
            owner.busReaders.perform(.attach(lost.attachment, .point(.latest)), on: lost.link) { _ in }
        }
        scene.run(.seconds(10))
        return bus.arn
    }

    private func names(on bus: RetainedBusARN) -> [String] {
        scene.cell(0).parts.busReaders.readers(of: bus, limit: 100).map(\.link.subscriber.name)
    }

    @Test(arguments: [false, true]) func onlyAnAnswerOfTheAccountEndsAHold(isEdge: Bool) {
        let bus = connect(isEdge: isEdge)
        scene.crash(1)
        scene.run(.seconds(2_000))
        #expect(names(on: bus).count == 71)
        scene.restart(1)
        scene.cell(1).router.suspend(b, reason: "unpaid") { _ in }
        scene.run(.seconds(1_000))
        #expect(names(on: bus).count == 71)
        scene.cell(1).router.resume(b) { _ in }
        scene.run(.seconds(1_000))
        #expect(names(on: bus) == ["real"])
    }
}
