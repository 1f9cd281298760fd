import Assembly
import Cluster
import EventModel
import PeerProtocol
import Router
import SansIO
import ServiceKit
import Simulation
import Testing

@testable import Partners

/// Account a in cell 0 is a partner. Its customers b and c have cells of their own.
@Suite struct PartnerCellTests {
    private let a = PeerScene.a
    private let b = PeerScene.b
    private let c = PeerScene.c
    private let key = ResourceKey(
        PartnerSource.kind,
        region: "us-east-1",
        account: PeerScene.a,
        name: "aws.partner/p/s"
    )
    private var entry: PutEventsEntry { PutEventsEntry(source: key.name, detailType: "t", detail: Array("{}".utf8)) }

    private func makeScene(seed: UInt64 = 1, eventsPerSecond: Double? = nil) -> PeerScene {
        let scene = PeerScene(seed: seed)
        scene.peers.accountRate = eventsPerSecond
        scene.onBoot = { _, cell in
            cell.parts.partners.registry = PartnerRegistry(["aws.partner/p": PeerScene.a])
        }
        for account in [a, b, c] { scene.addCell([account]) }
        return scene
    }

    private func wait<Value>(_ scene: PeerScene, _ begin: (@escaping (Value) -> Void) -> Void) throws -> Value {
        var value: Value?
        begin { value = $0 }
        for _ in 0..<100 where value == nil { scene.run(.milliseconds(100)) }
        return try #require(value)
    }

    private func service(_ scene: PeerScene, _ index: Int) -> PartnerService { scene.cell(index).parts.partners }

    private func state(_ scene: PeerScene, _ index: Int = 1) -> String? {
        service(scene, index).customers.describe(key.bus(of: [a, b, c][index]))?.state.name
    }

    private func activate(_ scene: PeerScene) throws -> Offer {
        try wait(scene) { service(scene, 0).sources.create(key, for: b, completion: $0) }.get()
        _ = try wait(scene) {
            service(scene, 1).customers.createBus(Bus(created: .zero), at: key.bus(of: b), completion: $0)
        }.get()
        return try #require(service(scene, 0).sources.table[key]?.current)
    }

    private func put(_ scene: PeerScene, count: Int = 1) throws -> [PutEventsResult] {
        try wait(scene) {
            service(scene, 0).events.put(
                Array(repeating: entry, count: count),
                by: a,
                region: key.region,
                token: nil,
                completion: $0
            )
        } ?? []
    }

    /// Sends an offer and an event, without the checks of the partner's side.
    private func send(_ offer: Offer, as source: AccountID?, from index: Int, _ scene: PeerScene) throws {
        let body = PartnerRequest(key: key, offer: offer, entries: [entry]).encoded
        for method in [PartnerRequest.eventsMethod, PartnerRequest.offerMethod] {
            let frame = CallFrame(method: method, account: b, source: source, body: body)
            _ = try wait(scene) {
                scene.cell(index).router.forwarder?.call(frame, timeout: .seconds(1), completion: $0)
            }
        }
    }

    @Test func noCellSpeaksForAPartnerThatItDoesNotHost() throws {
        let scene = makeScene()
        let withdrawal = try activate(scene).withdrawn(at: .zero)
        for source in [a, c, nil] { try send(withdrawal, as: source, from: 2, scene) }
        scene.renew(2, for: [a, c])
        scene.crash(2)
        scene.restart(2)
        try send(withdrawal, as: a, from: 2, scene)
        #expect(state(scene) == "ACTIVE" && service(scene, 1).customers.total.accepted == 0)
        try send(withdrawal, as: a, from: 0, scene)
        #expect(state(scene) == "DELETED" && service(scene, 1).customers.total.accepted == 1)
    }

    @Test func delayedRequestsChangeNothing() throws {
        let scene = makeScene()
        // The generation is far ahead, as if the partner's clock had been wrong.
        let old = Offer(customer: b, generation: 1 << 50, time: .zero)
        try send(old.withdrawn(at: .zero), as: a, from: 0, scene)
        try send(old, as: a, from: 0, scene)
        #expect(state(scene) == nil)
        #expect(try activate(scene).generation > old.generation)
        for offer in [old, old.withdrawn(at: .zero)] { try send(offer, as: a, from: 0, scene) }
        #expect(state(scene) == "ACTIVE" && service(scene, 1).customers.total.accepted == 0)
    }

    @Test func aSourceThatIsRecreatedDuringAPartitionNeedsNewConsent() throws {
        let scene = makeScene()
        _ = try activate(scene)
        scene.world.network.part([scene.machines[0]], [scene.machines[1]])
        #expect(try put(scene)[0].isRefused)
        try wait(scene) { service(scene, 0).sources.delete(key, for: b, completion: $0) }.get()
        try wait(scene) { service(scene, 0).sources.create(key, for: b, completion: $0) }.get()
        scene.crash(0)
        scene.world.network.heal([scene.machines[0]], [scene.machines[1]])
        scene.restart(0)
        let before = service(scene, 1).customers.total.accepted
        guard case .refused("InvalidStateException", _) = try put(scene)[0] else {
            return #expect(Bool(false), "the new source is not accepted")
        }
        scene.run(.seconds(70))
        #expect(state(scene) == "PENDING" && service(scene, 1).customers.total.accepted == before)
    }

    @Test func aCellWithoutTheRegistrationRefusesAndTheNameStaysFree() throws {
        let scene = makeScene()
        service(scene, 2).registry = PartnerRegistry()
        let error = #expect(throws: PartnerError.self) {
            try wait(scene) { service(scene, 0).sources.create(key, for: c, completion: $0) }.get()
        }
        #expect(error?.message.contains("has not registered account \(a)") == true)
        _ = try activate(scene)
        scene.run(.seconds(10))
        #expect(service(scene, 0).sources.unconfirmedCount == 0)
    }

    @Test func theRateForRemoteAccountsAppliesToPartners() throws {
        let scene = makeScene(eventsPerSecond: 5)
        _ = try activate(scene)
        #expect(try put(scene, count: 20).count { !$0.isRefused } == 5)
    }

    @Test(arguments: 1...12 as ClosedRange<UInt64>) func bothSidesAgreeAfterCrashesAndPartitions(seed: UInt64) throws {
        let scene = makeScene(seed: seed)
        var random = SeededGenerator(seed: seed)
        for _ in 0..<80 {
            let index = Int.random(in: 1...2, using: &random)
            let (bus, customers) = (key.bus(of: [a, b, c][index]), service(scene, index).customers)
            switch Int.random(in: 0..<10, using: &random) {
            case 0, 1: service(scene, 0).sources.create(key, for: bus.account) { _ in }
            case 2, 3: service(scene, 0).sources.delete(key, for: bus.account) { _ in }
            case 4: customers.createBus(Bus(created: .zero), at: bus) { _ in }
            case 5: customers.deleteBus(bus) { _ in }
            case 6: customers.setActive(.random(using: &random), bus) { _ in }
            case 7: scene.world.network.part([scene.machines[0]], [scene.machines[index]])
            case 8: scene.world.network.heal([scene.machines[0]], [scene.machines[index]])
            default:
                let victim = Bool.random(using: &random) ? 0 : index
                scene.crash(victim)
                scene.restart(victim)
            }
            scene.run(.milliseconds(1 << Int.random(in: 0...11, using: &random)))
        }
        for _ in 0..<80 { scene.world.network.heal([scene.machines[0]], Array(scene.machines[1...])) }
        scene.run(.seconds(130))
        let sources = service(scene, 0).sources
        #expect(sources.unconfirmedCount == 0)
        for (index, account) in [(1, b), (2, c)] {
            let isOffered = sources.table[key]?.current?.customer == account
            #expect(["PENDING", "ACTIVE"].contains(state(scene, index)) == isOffered)
        }
    }

    @Test func damagedMessagesAreRefusedOrRoundTrip() {
        var random = SeededGenerator(seed: 1)
        let samples = [
            PartnerRequest(key: key, offer: Offer(customer: b, generation: 7, time: .zero), entries: [entry]).encoded,
            OfferResponse.superseded(by: 1 << 51).encoded, EventsResponse(results: [.accepted(id: "i")]).encoded,
        ]
        for var bytes in Array(repeating: samples, count: 1_000).joined() {
            bytes[.random(in: bytes.indices, using: &random)] = .random(in: 32...127, using: &random)
            if let request = PartnerRequest(decoding: bytes, from: a) {
                #expect(PartnerRequest(decoding: request.encoded, from: a) == request)
            }
            if let response = try? OfferResponse.decode(bytes).get() {
                #expect(OfferResponse.decode(response.encoded) == .success(response))
            }
            if let response = try? EventsResponse.decode(bytes, count: 1).get() { #expect(response.results.count == 1) }
        }
    }
}
