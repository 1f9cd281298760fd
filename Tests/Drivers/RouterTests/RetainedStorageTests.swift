import Assembly
import EventModel
import MemoryPorts
import RetainedBuses
import Router
import SansIO
import ServiceKit
import StorePorts
import Subscribers
import Testing

@testable import RouterTestSupport

/// What retained buses store beside a member of the former release, and across a crash.
@Suite struct RetainedStorageTests {
    private let scene = RouterScene()
    private let pattern = #"{"source":["shop"]}"#

    /// Expects a change to be refused while a member is not upgraded, to leave nothing, and to work afterwards.
    private func expectGate(isStored: () -> Bool, _ change: (_ failure: @escaping (String?) -> Void) -> Void) {
        var failures: [String?] = []
        scene.store.faults.commonFormat = StoreMark.oldestMemberFormat
        change { failures.append($0) }
        scene.shard.advance(by: .seconds(5))
        #expect(failures.count == 1 && failures.last??.contains(StoreError.upgradeRequired) == true, "\(failures)")
        #expect(!isStored())
        scene.restart()
        #expect(!isStored())
        scene.store.faults.commonFormat = StoreMark.formatWithKeeping
        change { failures.append($0) }
        scene.shard.advance(by: .seconds(5))
        #expect(failures.dropFirst() == [nil] && isStored(), "\(failures)")
    }

    private static func failure<Value, Failure>(of result: Result<Value, Failure>) -> String? {
        if case .failure(let error) = result { "\(error)" } else { nil }
    }

    @Test func aBusNeedsAllMembersUpgraded() {
        let record = scene.parts.retainedBuses.newBus(named: "log", of: RouterScene.a, region: "us-east-1")
        expectGate(isStored: { scene.parts.retainedBuses.record(record.arn) != nil }) { done in
            scene.parts.retainedBuses.create(record) { done(Self.failure(of: $0)) }
        }
    }

    /// The bus stands for one in a cell that is upgraded already.
    @Test func aSubscriberNeedsAllMembersUpgraded() {
        let bus = SubscribedBus(scene)
        let root = "arn:aws:iam::\(RouterScene.a):root"
        let record = SubscriberRecord(
            arn: bus.subscriber(),
            bus: bus.arn,
            author: Subscription(account: RouterScene.a, principal: root, session: "", organization: nil),
            configuration: bus.configuration(scene.createQueue("q")),
            createdAt: scene.router.clock.wall
        )
        let isStored = { [scene] in
            scene.parts.subscribers.record(record.arn) != nil || scene.parts.retainedBuses.isInUse(bus.arn)
        }
        expectGate(isStored: isStored) { done in
            scene.parts.subscribers.create(record) { done(Self.failure(of: $0)) }
        }
    }

    @Test(arguments: [true, false]) func aNewKindOfTargetNeedsAllMembersUpgraded(isExpression: Bool) {
        let arn = isExpression ? scene.createQueue("q") : "\(SubscribedBus(scene).arn)"
        var definition: JSONObject = ["Id": "t", "Arn": .string(arn)]
        if isExpression { definition["InputTransformer"] = .object(["InputTemplate": "{% 1 + 1 %}"]) }
        scene.putRule("r", pattern: pattern, on: scene.bus(), targets: [])
        expectGate(isStored: { scene.router.catalog.state.rule("r", on: scene.bus())?.targets.isEmpty == false }) {
            done in
            scene.router.putTargets([("t", arn, definition)], rule: "r", on: scene.bus()) {
                done(Self.failure(of: $0))
            }
        }
    }

    /// The node crashes when a durable write has reached the disk and is not answered. It returns after the duplicate window.
    @Test(arguments: 1...2) func aRulesEventEntersTheLogOnceAcrossACrash(afterWrite: Int) {
        let bus = SubscribedBus(scene)
        scene.putRule("in", pattern: pattern, on: scene.bus(), targets: [("\(bus.arn)", [:])])
        var writes = 0
        scene.store.replicate = { [shard = scene.shard] _, done in
            writes += 1
            if writes < afterWrite { shard.post(done) }
        }
        scene.put("shop")
        #expect(writes >= afterWrite && bus.count == 0)
        scene.store.replicate = nil
        scene.shard.crash()
        scene.shard.advance(by: .seconds(600))
        scene.restart()
        scene.shard.advance(by: .seconds(60))
        #expect(bus.count == 1)
        scene.restart()
        scene.shard.advance(by: .seconds(60))
        #expect(bus.count == 1 && scene.store.statistics.parkedDeliveries == 0)
    }
}
