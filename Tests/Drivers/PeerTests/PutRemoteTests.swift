import Accounting
import EventModel
import MemoryPorts
import Queues
import Router
import SansIO
import Simulation
import StorePorts
import Testing

/// The remote cell answers PutEvents to its buses (spec: control §7.4, patterns §1.9).
@Suite struct PutRemoteTests {
    private let a = PeerScene.a
    private let b = PeerScene.b

    private func openScene(isAllowed: Bool = true) -> PeerScene {
        let scene = PeerScene()
        scene.addCell([a])
        scene.addCell([b])
        scene.collect(b, on: 1)
        if isAllowed { scene.allow(a, on: b, of: 1) }
        return scene
    }

    private func put(
        _ scene: PeerScene,
        _ bus: BusAddress,
        for duration: Duration = .seconds(1)
    ) -> Result<[PutEventsResult], PutEventsFailure>? {
        var outcome: Result<[PutEventsResult], PutEventsFailure>?
        scene.put("1", by: a, on: 0, bus: bus.arn) { outcome = $0 }
        scene.run(duration)
        return outcome
    }

    @Test func theRemoteBusGetsTheIDThatTheCallerHears() throws {
        let scene = openScene()
        guard case .success(let results)? = put(scene, scene.bus(b)), case .accepted(let id) = results[0] else {
            return #expect(Bool(false), "the policy lets it in")
        }
        let body = String(decoding: try #require(scene.drain(b, on: 1).first).content.body, as: UTF8.self)
        #expect(body.contains(#""id":"\#(id)""#))
        #expect(body.contains(#""account":"\#(a)""#))
        #expect(scene.machines[0].store.statistics.unresolvedDeliveries == 0, "nothing is kept here")
    }

    @Test func aRefusalByThePolicyIsTheCalls() {
        let scene = openScene(isAllowed: false)
        guard case .failure(.denied(let text))? = put(scene, scene.bus(b)) else {
            return #expect(Bool(false), "without a policy nobody else may put")
        }
        #expect(text.contains("is not authorized to perform: events:PutEvents on resource: \(scene.bus(b).arn)"))
        #expect(scene.cell(0).router.statistics.putEventsRefused == 1)
    }

    @Test(arguments: [false, true]) func anUnknownBusRefusesLikeAClosedOne(isReceiverStrict: Bool) {
        let scene = openScene()
        scene.adjust = { $1.router.strictCompatibility = $0 == 1 && isReceiverStrict }
        scene.restartAll()
        let missing = put(scene, scene.bus(b, "orders"))
        guard case .failure(.denied)? = missing else { return #expect(Bool(false), "\(String(describing: missing))") }
        scene.cell(1).router.catalog.createBus(Bus(created: .zero), at: scene.bus(b, "orders")) { _ in }
        scene.run(.seconds(1))
        #expect(put(scene, scene.bus(b, "orders")) == missing)
    }

    @Test func anUnknownBusOfStrictCellsAcceptsAndDrops() {
        let scene = openScene()
        scene.router.strictCompatibility = true
        scene.restartAll()
        guard case .success(let results)? = put(scene, scene.bus(b, "missing")), case .accepted = results[0] else {
            return #expect(Bool(false), "spec: patterns §1.9")
        }
        #expect(scene.cell(0).router.statistics.unknownBus == 1)
    }

    @Test func anUnreachableCellFailsTheEntryInTime() {
        let scene = openScene()
        scene.machines[1].pause()
        let outcome = put(scene, scene.bus(b), for: .seconds(6))
        guard case .success(let results)? = outcome, case .refused(let code, let text) = results[0] else {
            return #expect(Bool(false), "\(String(describing: outcome))")
        }
        #expect(code == "InternalFailure")
        #expect(text.contains("in time"))
        #expect(scene.cell(0).router.statistics.failedEntries == 1)
        scene.run(.seconds(120))
        #expect(scene.cell(0).router.statistics.failedEntries == 1, "the link's failure comes later")
    }

    @Test func aReachedQuotaIsNamedAsWithinTheCell() {
        let scene = openScene()
        let ledger = scene.cell(1).router.ledger
        ledger.apply([b: [.storedMegabytes: 1]])
        ledger[b].store(1 << 20)
        let outcome = put(scene, scene.bus(b))
        guard case .success(let results)? = outcome, case .refused(let code, let text) = results[0] else {
            return #expect(Bool(false), "\(String(describing: outcome))")
        }
        #expect(code == "ThrottlingException")
        #expect(text == "Account \(b) has reached its quota: storedMegabytes is 1.")
    }

    /// After a crash the id would be used again, and the remote cell would take the later event for a duplicate.
    @Test func anEntryWhoseIDIsNotReservedGoesNowhere() {
        let scene = openScene()
        scene.machines[0].store.faults.isUnreserved = true
        let outcome = put(scene, scene.bus(b))
        guard case .success(let results)? = outcome, case .refused("InternalFailure", let text) = results[0] else {
            return #expect(Bool(false), "\(String(describing: outcome))")
        }
        #expect(text == "The store of the node failed.", "the details are for the operator")
        #expect(scene.cell(0).router.statistics.failedEntries == 1)
        #expect(scene.drain(b, on: 1).isEmpty)
        scene.machines[0].store.faults.isUnreserved = false
        guard case .success(let later)? = put(scene, scene.bus(b)), case .accepted = later[0] else {
            return #expect(Bool(false), "sequences are reserved again")
        }
    }

    @Test func anAccountThatNobodyHostsFailsTheEntry() {
        let scene = openScene()
        let outcome = put(scene, scene.bus(PeerScene.c))
        guard case .success(let results)? = outcome, case .refused("InternalFailure", let text) = results[0] else {
            return #expect(Bool(false), "\(String(describing: outcome))")
        }
        #expect(text.contains(PeerScene.c.description))
    }

    @Test func aCallForSeveralCellsIsAnsweredEntryByEntry() {
        let scene = openScene(isAllowed: false)
        scene.collect(a, on: 0)
        var outcome: Result<[PutEventsResult], PutEventsFailure>?
        let entries = [scene.bus(b).arn, nil, scene.bus(b).arn].map { bus in
            PutEventsEntry(source: "s", detailType: "T", detail: Array("{}".utf8), bus: bus)
        }
        let putter = EventPutter(
            account: a,
            arn: "arn:aws:iam::\(a):root",
            region: "us-east-1",
            now: scene.machines[0].now
        )
        scene.cell(0).router.putEvents(entries, by: putter) { outcome = $0 }
        scene.run(.seconds(1))
        guard case .success(let results)? = outcome, results.count == 3, case .accepted = results[1],
            case .refused("AccessDeniedException", _) = results[0],
            case .refused("AccessDeniedException", _) = results[2]
        else { return #expect(Bool(false), "\(String(describing: outcome))") }
        #expect(scene.drain(a, on: 0).count == 1)
    }

    @Test func anEntryThatIsRefusedAndGivenUpIsCountedOnce() {
        let scene = openScene()
        scene.collect(a, on: 0)
        scene.machines[0].store.faults.isStalled = true
        var outcome: Result<[PutEventsResult], PutEventsFailure>?
        let entries = [
            PutEventsEntry(source: "aws.events", detailType: "T", detail: Array("{}".utf8)),
            PutEventsEntry(source: "s", detailType: "T", detail: Array("{}".utf8)),
            PutEventsEntry(source: "s", detailType: "T", detail: Array("{}".utf8), bus: scene.bus(b).arn),
        ]
        let putter = EventPutter(
            account: a,
            arn: "arn:aws:iam::\(a):root",
            region: "us-east-1",
            now: scene.machines[0].now
        )
        let before = scene.cell(0).router.statistics
        scene.cell(0).router.putEvents(entries, by: putter) { outcome = $0 }
        scene.run(.seconds(6))
        guard case .success(let results)? = outcome else {
            return #expect(Bool(false), "\(String(describing: outcome))")
        }
        #expect(results.map(\.isRefused) == [true, true, false])
        guard case .refused("NotAuthorizedForSourceException", _) = results[0],
            case .refused("InternalFailure", _) = results[1]
        else { return #expect(Bool(false), "a refusal does not wait for the disk: \(results)") }
        func failed() -> UInt64 { scene.cell(0).router.statistics.failedEntries - before.failedEntries }
        #expect(failed() == 2)
        scene.machines[0].store.faults = MemoryStoreFaults()
        scene.run(.seconds(60))
        #expect(failed() == 2, "as many as the caller heard of")
        #expect(scene.cell(0).router.statistics.entries - before.entries == 3)
    }

    /// The bus is there, and its policy lets the sender in.
    @Test func aBusOfANewAccountWithoutARuleIsNotCalledMissing() throws {
        let scene = PeerScene()
        scene.addCell([a])
        scene.addCell([PeerScene.c])
        scene.host([b, PeerScene.c], on: 1)
        scene.claim([b], by: 1)
        scene.renew(1, for: [b, PeerScene.c])
        scene.allow(a, on: b, of: 1)
        scene.run(.seconds(2))
        guard case .success(let results)? = put(scene, scene.bus(b)), case .refused(_, let text) = results[0] else {
            return #expect(Bool(false), "the event would match nothing")
        }
        #expect(text.contains("as soon as it has a policy and a rule with a target"))
        #expect(!text.contains("no such bus"))
        scene.collect(b, on: 1)
        guard case .success(let later)? = put(scene, scene.bus(b)), case .accepted = later[0] else {
            return #expect(Bool(false), "now the bus is complete")
        }
    }
}
