import Accounting
import Assembly
import EventModel
import MemoryPorts
import Router
import SansIO
import ServiceKit
import StorePorts
import Testing

@testable import RetainedBuses
@testable import RouterTestSupport

@Suite struct LogDeduplicationTests {
    private let scene: LogScene

    init() throws { scene = try LogScene() }

    private func duplicates(
        _ entries: [PublishedEntry],
        by account: AccountID = RouterScene.a,
        contentBased: Bool = false
    )
        throws -> [Bool]
    {
        try scene.publish(entries, by: account, contentBased: contentBased).map(\.isDuplicate)
    }

    @Test func aKeyHoldsWithinPublisherAndGroup() throws {
        let (plain, grouped) = (LogScene.entry(1, id: "a"), LogScene.entry(2, id: "a", group: "g"))
        let receipts = try scene.publish([plain, grouped, plain])
        #expect(receipts.map(\.sequence) == [1, 2, 1] && receipts[2].id == receipts[0].id)
        #expect(try duplicates([plain, grouped, LogScene.entry(1, id: "ga")]) == [true, true, false])
        #expect(try duplicates([plain], by: RouterScene.b) == [false])
        #expect(scene.usage.takeBillable().events == 4)
    }

    @Test func contentIsDataAndMetadata() throws {
        var (one, reordered, other, envelope) = (
            LogScene.entry(1), LogScene.entry(1), LogScene.entry(1), LogScene.entry(2)
        )
        one.metadata = ["a": .string("1"), "b": .string("2")]
        reordered.metadata = ["b": .string("2"), "a": .string("1")]
        other.metadata = ["a": .string("12")]
        (envelope.metadata, envelope.comparedContent) = (one.metadata, Array("1".utf8))
        #expect(try duplicates([one, reordered, other, envelope], contentBased: true) == [false, true, false, true])
        #expect(try duplicates([one]) == [false])
    }

    @Test(arguments: [false, true])
    func theWindowLastsFiveMinutes(restarts: Bool) throws {
        let first = try scene.publish([LogScene.entry(1, id: "a")])[0]
        try scene.publish(1...3_000)
        scene.advance(by: .seconds(200))
        try scene.publish([LogScene.entry(2, id: "b")])
        try scene.publish(1...3_000)
        scene.advance(by: .seconds(99))
        if restarts { scene.restart() }
        #expect(
            try scene.publish([LogScene.entry(1, id: "a")]) == [
                PublishReceipt(id: first.id, sequence: 1, isDuplicate: true)
            ]
        )
        scene.advance(by: .seconds(1))
        if restarts { scene.restart() }
        #expect(try duplicates([LogScene.entry(1, id: "a"), LogScene.entry(2, id: "b")]) == [false, true])
        scene.advance(by: .seconds(310))
        #expect(try scene.log.host.statedKeys.total == 0)
    }

    @Test func aFullWindowRefusesNewKeysAndForgetsNone() throws {
        scene.node.router.ledger.memory.limits[.messages] = 128 * 80
        var count = 0
        while count < 100, try scene.refusal(of: [LogScene.entry(count, id: "\(count)")]) == nil { count += 1 }
        #expect((40...80).contains(count))
        #expect(try duplicates([LogScene.entry(0, id: "0"), LogScene.entry(1)]) == [true, false])
        scene.advance(by: .seconds(300))
        #expect(try duplicates([LogScene.entry(count, id: "\(count)")]) == [false])
    }

    @Test func aRepeatedDeliveryIsDroppedAndNeverRefused() throws {
        let entries = (0..<30).map { number in
            var entry = LogScene.entry(number)
            entry.repetitionKey = [UInt8(number)]
            return entry
        }
        try scene.publish(Array(entries[..<5]))
        scene.restart()
        scene.node.router.ledger.memory.limits[.messages] = 128 * 80
        #expect(try duplicates(entries) == (0..<30).map { $0 < 5 })
        #expect(try scene.log.host.repetitionKeys == 10)
        #expect(try duplicates([entries[29]]) == [true])
        #expect(try scene.events().allSatisfy { $0.document?[.deduplicationID] == nil })
    }
}
