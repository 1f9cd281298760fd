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

@Suite struct LogRecoveryTests {
    private let scene: LogScene

    init() throws { scene = try LogScene() }

    @Test(arguments: [false, true])
    func noReaderSkipsAnEventFromAfterARestore(isFull: Bool) throws {
        try scene.publish(1...5)
        let (image, early) = (scene.backUp(), BusPosition(epoch: try scene.log.head.epoch, next: 3))
        try scene.publish(6...10)
        let ahead = try scene.log.head
        try scene.restore(image, origin: 2, isFull: isFull)
        #expect(try scene.log.head.epoch > ahead.epoch)
        scene.store.faults.isFull = false
        try scene.publish(11...20)
        let head = try scene.log.head
        scene.restart()
        #expect(try scene.log.head == head && scene.log.resolve(head) == head)
        #expect(try scene.numbers(from: scene.log.resolve(ahead).next) == Array(11...20))
        #expect(try scene.log.resolve(early) == BusPosition(epoch: head.epoch, next: 3))
    }

    @Test(arguments: [3_600, -3_600])
    func aSecondRestoreAbandonsTheEpochOfTheFirst(clockStep: Int) throws {
        try scene.publish(1...5)
        let image = scene.backUp()
        scene.advance(by: .seconds(10))
        try scene.restore(image, origin: 2)
        try scene.publish(6...10)
        let abandoned = try scene.log.head
        scene.node.shard.setClock(forwardBy: .seconds(clockStep))
        try scene.restore(image, origin: 3)
        try scene.publish(11...20)
        #expect(try scene.numbers(from: scene.log.resolve(abandoned).next) == Array(11...20))
    }

    @Test func twoRestoresAtOneWallTimeHaveDifferentEpochs() throws {
        let image = scene.backUp()
        try scene.restore(image, origin: 2)
        let first = try scene.log.head.epoch
        try scene.restore(image, origin: 3)
        #expect(try scene.log.head.epoch != first)
    }

    @Test(arguments: [false, true])
    func damageIsAGapOnlyIfNothingHealsIt(heals: Bool) throws {
        for start in [1, 11, 21] { try scene.publish(start...start + 9) }
        scene.restart()
        let heal = try scene.removeBlock(with: 15)
        scene.store.faults.archiveDamage = ["a block"]
        #expect(try scene.page(from: 1).next == 11)
        #expect(throws: StoreError(.corrupt, "")) { try scene.page(from: 11) }
        #expect(try scene.page(from: 21).events.count == 10)
        if heals { heal() } else { scene.advance(by: LogArchive.healingTime) }
        let page = try scene.page(from: 11)
        #expect(page.lost == (heals ? nil : 11..<21) && page.next == 31)
    }

    @Test func theSequencesOfAnUnreadableEndAreNotUsedAgain() throws {
        for start in [1, 11] { try scene.publish(start...start + 9) }
        let heal = try scene.removeBlock(with: 15)
        scene.store.faults.archiveDamage = ["a block"]
        scene.restart()
        #expect(try scene.log.head.next == 256)
        heal()
        scene.store.faults.archiveDamage = []
        scene.restart()
        #expect(try scene.publish(21...21) == [256])
        #expect(try scene.numbers() == Array(1...21))
    }
}
