import Accounting
import Delivery
import EventModel
import PeerProtocol
import Queues
import Router
import SansIO
import Simulation
import Testing

@testable import Router

/// The rate limit for events of an account from remote cells.
@Suite struct QuotaTests {
    private let a = PeerScene.a
    private let b = PeerScene.b
    private let c = PeerScene.c

    /// What b's callers are told when its quota of 1 is reached.
    private func reached(_ quota: String) -> String { "Account \(b) has reached its quota: \(quota) is 1." }

    @Test func anAccountBeyondItsRateIsToldWhenToComeAgainAndOthersAreNot() throws {
        let scene = PeerScene()
        scene.peers.accountRate = 10
        scene.addCell([a])
        scene.addCell([b])
        scene.addCell([c])
        scene.collect(b, on: 1)
        scene.allowEveryone(on: b, of: 1)
        let entries = try (1...15).map { try #require(scene.entry(UInt64($0))) }
        let verdicts = scene.offer(entries, to: 1, as: 0)
        #expect(verdicts.prefix(10).allSatisfy { $0 == .accepted }, "\(verdicts)")
        #expect(verdicts.dropFirst(10).allSatisfy { $0 == .throttled(retryAfter: .milliseconds(100)) }, "\(verdicts)")
        let other = try #require(scene.entry(1, from: c))
        #expect(scene.offer([other], to: 1, as: 2) == [.accepted])
        let figures = scene.cell(1).router.statistics.peers
        #expect(figures.beyondRate == 5 && figures.verdicts["throttled"] == 5)
        #expect(scene.cell(1).receiver.slowedAccounts.map(\.account) == [a])
        #expect(scene.notices[1].contains { $0.kind == "beyondRate" })
        #expect(
            scene.offer(Array(entries.dropFirst(10)), to: 1, as: 0) == [PeerVerdict](repeating: .accepted, count: 5)
        )
        #expect(Set(scene.numbers(b, on: 1)).count == 15)
    }

    /// The sender obeys the limit: every event arrives, and none too early.
    @Test func aQueueOfEventsArrivesAtTheRate() {
        let scene = PeerScene()
        scene.peers.accountRate = 20
        scene.addCell([a])
        scene.addCell([b])
        scene.forward(a, on: 0, to: b)
        scene.collect(b, on: 1)
        scene.allow(a, on: b, of: 1)
        for number in 0..<200 { scene.put("\(number)", by: a, on: 0) }
        scene.run(.seconds(4))
        #expect(scene.book(b, on: 1).accepted <= 20 + 4 * 20)
        scene.run(.seconds(600))
        #expect(Set(scene.numbers(b, on: 1)).count == 200)
        #expect(scene.drain(a, on: 0, queue: "dlq").isEmpty)
    }

    /// Refused events do not count, even if the last check refuses them.
    @Test func eventsForAFullQueueUseUpNoRate() throws {
        let scene = PeerScene()
        scene.peers.accountRate = 2
        scene.peers.queues.maximumDeliveries = 1
        scene.addCell([a])
        scene.addCell([b])
        scene.addCell([c])
        scene.forward(b, on: 1, to: c)
        scene.allow(a, on: b, of: 1)
        scene.crash(2)
        let entries = try (1...10).map { try #require(scene.entry(UInt64($0))) }
        #expect(scene.offer([entries[0]], to: 1, as: 0) == [.accepted])
        scene.run(.seconds(5))
        let verdicts = scene.offer(Array(entries.dropFirst()), to: 1, as: 0)
        let full = PeerVerdict.throttled(retryAfter: .seconds(5), reason: PeerVerdict.fullTargetReason)
        #expect(verdicts == [PeerVerdict](repeating: full, count: 9))
        #expect(scene.cell(1).router.statistics.peers.beyondRate == 0)
    }

    /// The quotas of the receiving account, whoever sends.
    @Test func anAccountAtItsQuotaTakesNothingForAWhile() throws {
        let scene = PeerScene()
        scene.addCell([a])
        scene.addCell([b])
        scene.collect(b, on: 1)
        scene.allowEveryone(on: b, of: 1)
        let ledger = scene.cell(1).router.ledger
        let entries = try (1...40).map { try #require(scene.entry(UInt64($0))) }
        ledger.apply([b: [.storedMegabytes: 1]])
        ledger[b].store(1 << 20)
        let stored = PeerVerdict.throttled(retryAfter: .seconds(5), reason: reached("storedMegabytes"))
        #expect(scene.offer([entries[0]], to: 1, as: 0) == [stored])
        ledger.apply([b: [.unwrittenMegabytes: 1]])
        ledger[b].write(1 << 20)
        let unwritten = PeerVerdict.throttled(retryAfter: .milliseconds(250), reason: reached("unwrittenMegabytes"))
        #expect(scene.offer([entries[0]], to: 1, as: 0) == [unwritten])
        ledger[b].write(-1 << 20)
        ledger.apply([b: [.kilobytesPerSecond: 1]])
        let verdicts = scene.offer(entries, to: 1, as: 0)
        #expect(verdicts.first == .accepted)
        guard case .throttled(let delay, let reason)? = verdicts.last else {
            return #expect(Bool(false), "more than a kilobyte came in a moment: \(verdicts)")
        }
        #expect(delay > .zero && delay <= .seconds(1))
        #expect(reason == reached("kilobytesPerSecond"))
        scene.run(.seconds(2))
        #expect(scene.offer([entries[39]], to: 1, as: 0) == [.accepted])
    }

    /// Otherwise senders that try again would use up what the consumers of the account need to make room.
    @Test func anEventWithoutRoomUsesUpNoRateOfItsReceiver() throws {
        let scene = PeerScene()
        scene.addCell([a])
        scene.addCell([b])
        scene.collect(b, on: 1)
        scene.allowEveryone(on: b, of: 1)
        let ledger = scene.cell(1).router.ledger
        ledger.apply([b: [.storedMegabytes: 1, .kilobytesPerSecond: 1]])
        ledger[b].store(1 << 20)
        let entries = try (1...40).map { try #require(scene.entry(UInt64($0))) }
        let verdicts = scene.offer(entries, to: 1, as: 0)
        let stored = PeerVerdict.throttled(retryAfter: .seconds(5), reason: reached("storedMegabytes"))
        #expect(verdicts == [PeerVerdict](repeating: stored, count: 40))
    }

    @Test func aDeadLetterNamesTheQuotaOfTheOtherCell() throws {
        let scene = PeerScene()
        scene.peers.retention = .seconds(3)
        scene.addCell([a])
        scene.addCell([b])
        scene.forward(a, on: 0, to: b)
        scene.collect(b, on: 1)
        scene.allow(a, on: b, of: 1)
        let ledger = scene.cell(1).router.ledger
        ledger.apply([b: [.storedMegabytes: 1]])
        ledger[b].store(1 << 20)
        scene.put("1", by: a, on: 0)
        scene.run(.seconds(10))
        let letter = try #require(scene.drain(a, on: 0, queue: "dlq").first)
        #expect(letter.attribute("ERROR_CODE") == "THROTTLING")
        #expect(letter.attribute("ERROR_MESSAGE") == reached("storedMegabytes"))
    }

    /// One certificate may cover any account.
    @Test func manyAccountsMakeNoMoreBucketsThanThereMayBe() throws {
        var quotas = AccountQuotas(rate: 1, maximum: 3)
        let start = Timestamp(milliseconds: 1_000_000)
        let accounts = try (1...9).map { try #require(AccountID("00000000000\($0)")) }
        let first = accounts.map { quotas.delay(of: $0, now: start) }
        #expect(first.filter { $0 == nil }.count == 4, "three of their own, one for all others")
        #expect(quotas.delay(of: accounts[0], now: start + .milliseconds(250)) == .milliseconds(750))
        let later = accounts.dropFirst(3).map { quotas.delay(of: $0, now: start + .seconds(5)) }
        #expect(later.filter { $0 == nil }.count == 4, "full buckets make room")
    }
}
