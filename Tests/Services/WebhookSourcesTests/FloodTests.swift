import Accounting
import EventModel
import MemoryNode
import MemoryPorts
import SansIO
import Synchronization
import TestSupport
import Testing

@testable import Router
@testable import RouterTestSupport

/// Requests that are short on the wire and costly to read wait for the turns of their account.
@Suite struct FloodTests {
    private final class Count: Sendable {
        private let count = Atomic(0)

        var value: Int { count.load(ordering: .relaxed) }

        func add() { count.add(1, ordering: .relaxed) }
    }

    /// Keeps the work until the test lets it run.
    private final class HeldWork: SidePort {
        var jobs: [() -> Void] = []

        func run<Value: Sendable>(_ work: @escaping @Sendable () -> Value, then: @escaping (Value) -> Void) {
            jobs.append { then(work()) }
        }
    }

    private let source: SourceScene
    private let decoded = Count()
    private let side = HeldWork()

    init() throws {
        source = try SourceScene("hmac", "'Header':'X-Sig'")
        source.scene.use { [decoded, side] in
            $0.side = side
            $0.gunzip = { bytes, limit in
                decoded.add()
                return RunLength.decode(bytes, limit)
            }
        }
    }

    /// A form in Latin-1.
    private func form(_ size: Int) -> [UInt8] { Array("a=".utf8) + [UInt8](repeating: 0xE9, count: size) }

    private func begin(_ count: Int, _ body: [UInt8], signing signed: [UInt8]? = nil) -> [SourceScene.Reply] {
        let headers = [
            "x-sig": Hexadecimal.text(SourceScene.hmac(of: signed ?? body)), "content-encoding": "gzip",
            "content-type": "application/x-www-form-urlencoded",
        ]
        return (0..<count).map { _ in source.begin(body, headers) }
    }

    /// Each reading of the virtual stopwatch takes a tenth of a millisecond, so a whole slice has room for 40 requests.
    /// The flood gets one while it arrives, and at most one more.
    @Test(arguments: [false, true]) func anotherAccountDoesNotWaitForTheFlood(signsContent: Bool) {
        let replies = begin(200, RunLength.encode(form(2_000)), signing: signsContent ? form(2_000) : nil)
        var decodedBefore: Int?
        source.scene.shard.yield(for: .account(RouterScene.b), as: "call") { decodedBefore = decoded.value }
        source.scene.shard.advance(by: .seconds(1))
        #expect(decodedBefore ?? .max <= 80)
        #expect(decoded.value == 200)
        #expect(replies.allSatisfy { $0.status == 200 })
    }

    @Test func aPlainBodyIsParsedInATurnToo() {
        let replies = begin(200, Array("{".utf8))
        #expect(replies.count { $0.status != 0 } <= 40)
        source.scene.shard.run()
        #expect(replies.allSatisfy { $0.status == 400 })
    }

    @Test func whatAQuotaRefusesIsNotDecompressed() {
        source.scene.router.ledger.apply([RouterScene.a: [.callsPerSecond: 10]])
        let body = RunLength.encode(form(2_000))
        let replies = begin(500, body)
        source.scene.shard.advance(by: .seconds(1))
        let accepted = replies.count { $0.status == 200 }
        #expect(accepted >= 1 && decoded.value <= 20 && accepted + replies.count { $0.status == 429 } == 500)
        #expect(replies[499].text.contains("callsPerSecond is 10"))
        let later = begin(1, body)
        source.scene.shard.advance(by: .seconds(1))
        #expect(later[0].status == 200 && source.scene.router.ledger[RouterScene.a].callsUnderWay == 0)
    }

    @Test func forgedRequestsTakeFewThreadsAndDoNotHoldUpAuthenticOnes() {
        // Without runs, the body is too long to decode it on the shard.
        let body = RunLength.encode(Array(("a=" + String(repeating: "xy", count: 2_000)).utf8))
        let forged = begin(20, body, signing: [])
        let authentic = begin(1, body)
        source.scene.shard.run()
        #expect(side.jobs.count == 3)
        for reply in forged.dropFirst(10) { reply.onCancel?() }
        while let job = side.jobs.popLast() {
            job()
            source.scene.shard.run()
            #expect(side.jobs.count <= 2)
        }
        #expect(authentic[0].status == 200 && decoded.value == 11)
        #expect(forged.map(\.status) == Array(repeating: 401, count: 10) + Array(repeating: 0, count: 10))
    }

    @Test func aSourceThatIsDeletedMeanwhileTakesNothing() throws {
        let body = RunLength.encode(Array(("a=" + String(repeating: "xy", count: 2_000)).utf8))
        let replies = begin(3, body)
        try source.call("DeleteSource", "'Name':'s'")
        while let job = side.jobs.popLast() {
            job()
            source.scene.shard.run()
        }
        #expect(replies.map(\.status) == [404, 404, 404])
    }
}
