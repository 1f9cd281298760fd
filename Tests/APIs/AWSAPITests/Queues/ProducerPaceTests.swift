import AWSWire
import MemoryPorts
import Queues
import Router
import SansIO
import Testing

/// While the node limits the consumers of a queue, its producers wait instead, and only then (decision 88).
@Suite struct ProducerPaceTests {
    /// Without the waits, the producers would get 8 of 12 writes, and add 100 messages to the backlog.
    @Test(arguments: SaturatedScene.Way.allCases) func producersDoNotGetAheadOfConsumers(way: SaturatedScene.Way) throws
    {
        let load = try SaturatedScene(backlog: 50)
        load.addConsumers(4)
        let producers = load.addProducers(8, way)
        load.run(milliseconds: 600)
        #expect(producers.held > 0)
        #expect(producers.answers - load.deleted <= 25, "\(producers.answers) and \(load.deleted)")
        #expect(load.writes >= 290, "the store had work all the time")
    }

    /// A wait that suits one queue would let the producers add twice as many events as the consumers take.
    @Test(arguments: [SaturatedScene.Way.putEvents, .putEventsThroughTwoBuses])
    func producersWaitLongerIfEachEventReachesSeveralQueues(way: SaturatedScene.Way) throws {
        let load = try SaturatedScene(backlog: 50, queues: 5, writeMilliseconds: 1)
        load.addConsumers(1)
        let producers = load.addProducers(8, way)
        load.run(milliseconds: 1_000)
        #expect(producers.answers - load.deleted / 5 <= 25, "\(producers.answers) and \(load.deleted)")
    }

    @Test func absentConsumersDelayNobody() throws {
        let load = try SaturatedScene(backlog: 50)
        let producers = load.addProducers(8, .putEvents)
        load.run(milliseconds: 200)
        #expect(producers.held == 0 && producers.answers == 100)
    }

    @Test func slowConsumersDelayNobody() throws {
        let load = try SaturatedScene(backlog: 50)
        load.addConsumers(10, working: .milliseconds(400))
        let producers = load.addProducers(8, .putEvents)
        load.run(milliseconds: 500)
        #expect(load.deleted == 10 && producers.answers == 240)
        #expect(producers.held == 0)
    }

    @Test func whoeverOnlyReceivesDelaysNobody() throws {
        let load = try SaturatedScene(backlog: 50)
        load.addConsumers(2, working: .milliseconds(10), deletes: false)
        let producers = load.addProducers(8, .putEventsOfAnotherAccount)
        load.run(milliseconds: 200)
        #expect(producers.held == 0 && producers.answers == 100)
    }

    @Test func aNodeWithCapacityToSpareDelaysNobody() throws {
        let load = try SaturatedScene(backlog: 50, writeMilliseconds: 20, hasLine: false)
        load.addConsumers(4)
        let producers = load.addProducers(8, .sendMessage)
        load.run(milliseconds: 200)
        #expect(producers.answers == 80 && load.deleted == 40, "the consumers lag")
        #expect(producers.held == 0)
    }

    @Test func producersGoOnWhileABacklogDrains() throws {
        let load = try SaturatedScene(backlog: 300)
        load.addConsumers(12)
        let producers = load.addProducers(4, .sendMessage)
        load.run(milliseconds: 400)
        #expect(producers.held > 0 && producers.answers >= 12)
        #expect(producers.longestCall <= 2 * 16 + 100, "a write behind all others, and the longest wait")
    }

    @Test func anAccountWithFewCallsDoesNotWait() throws {
        let load = try SaturatedScene(backlog: 50)
        load.addConsumers(4)
        let busy = load.addProducers(8, .putEvents)
        let quiet = load.addProducers(1, .putEventsOfAnotherAccount)
        load.run(milliseconds: 300)
        #expect(busy.held > 0 && quiet.held == 0 && quiet.answers > 10)
    }

    @Test func aNodeThatStopsSendsTheAnswersThatWait() throws {
        let load = try SaturatedScene(backlog: 300)
        load.addConsumers(12)
        let producers = load.addProducers(4, .sendMessage)
        load.run(milliseconds: 70)
        let before = producers.answers
        load.scene.router.queues.shutDown()
        #expect(producers.answers > before)
    }
}
