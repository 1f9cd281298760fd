import Assembly
import EventModel
import Queues
import RetainedBuses
import Router
import SansIO
import Simulation
import Subscribers
import Testing

/// Rules and subscribers that send to the buses of another cell.
struct RetainedTargetTests {
    private let scene = PeerScene()
    private let a = PeerScene.a
    private let b = PeerScene.b

    /// Creates a retained bus of b in cell 0, to which a may publish, and a rule of a in cell 1 that sends everything there.
    private func connect(isEdge: Bool = false, allows: Bool = true) -> RetainedBusARN {
        scene.addCell([b])
        scene.addCell([a], uplinkTo: isEdge ? [0] : [])
        let record = scene.cell(0).parts.retainedBuses.newBus(named: "log", of: b, region: "us-east-1")
        let policy =
            #"{"Statement":{"Effect":"Allow","Principal":{"AWS":"\#(a)"},"Action":"events:PutEvents","Resource":"*"}}"#
        scene.cell(0).parts.retainedBuses.create(record) { _ in }
        scene.run(.seconds(1))
        if allows { scene.cell(0).parts.retainedBuses.setPolicy(policy, of: record.arn) { _ in } }
        let letters: JSONObject = [
            "DeadLetterConfig": .object(["Arn": .string(scene.createQueue("dlq", of: a, on: 1))])
        ]
        scene.putRule("out", on: scene.bus(a), of: 1, to: "\(record.arn)", letters)
        return record.arn
    }

    private func subscribe(_ bus: RetainedBusARN, to target: String) {
        let invocation: JSONObject = ["TargetArn": .string(target), "RoleArn": .string("arn:aws:iam::\(b):role/r")]
        var record = SubscriberRecord(
            arn: SubscriberARN(region: bus.region, account: b, name: "s", id: bus.id),
            bus: bus,
            author: Subscription(account: b, principal: "arn:aws:iam::\(b):root", session: "", organization: nil),
            configuration: ["InvokeConfiguration": .object(invocation)],
            createdAt: scene.cell(0).router.clock.wall
        )
        record.start = .horizon
        scene.cell(0).parts.subscribers.create(record) { _ in }
        scene.run(.seconds(5))
    }

    @Test(arguments: [true, false]) func eventsArriveOnceThroughAnOutageAndACrash(isEdge: Bool) {
        let bus = connect(isEdge: isEdge)
        scene.put("1", by: a, on: 1)
        scene.run(.seconds(1))
        scene.crash(0)
        scene.put("2", by: a, on: 1)
        scene.run(.seconds(30))
        scene.crash(1)
        scene.restart(0)
        scene.restart(1)
        scene.run(.seconds(120))
        subscribe(bus, to: scene.createQueue("q", of: b, on: 0))
        #expect(scene.numbers(b, on: 0) == ["1", "2"])
        #expect(scene.drain(a, on: 1, queue: "dlq").isEmpty)
    }

    @Test func thePolicyOfTheBusDecides() {
        let bus = connect(allows: false)
        scene.put("1", by: a, on: 1)
        scene.run(.seconds(5))
        #expect(scene.drain(a, on: 1, queue: "dlq").count == 1)
        #expect(scene.cell(0).parts.retainedBuses.log(of: bus)?.head.next == 1)
    }

    @Test func aMissingBusMakesTheLetterOfAClosedOne() throws {
        let bus = connect(allows: false)
        scene.put("1", by: a, on: 1)
        scene.run(.seconds(5))
        let closed = try #require(scene.drain(a, on: 1, queue: "dlq").first)
        scene.cell(0).parts.retainedBuses.delete(bus) { _ in }
        scene.run(.seconds(1))
        #expect(scene.cell(0).parts.retainedBuses.log(of: bus)?.head.next == nil)
        scene.put("2", by: a, on: 1)
        scene.run(.seconds(5))
        let missing = try #require(scene.drain(a, on: 1, queue: "dlq").first)
        #expect(missing.attribute("ERROR_CODE") == "NO_PERMISSIONS")
        #expect(missing.attribute("ERROR_MESSAGE") == closed.attribute("ERROR_MESSAGE"))
    }

    @Test func aSubscriberSendsToAClassicBusOfAnotherCell() {
        let bus = connect()
        scene.addCell([PeerScene.c])
        scene.collect(PeerScene.c, on: 2)
        scene.allow(b, on: PeerScene.c, of: 2)
        subscribe(bus, to: scene.bus(PeerScene.c).arn)
        scene.put("1", by: a, on: 1)
        scene.run(.seconds(5))
        #expect(scene.numbers(PeerScene.c, on: 2) == ["1"])
    }
}
