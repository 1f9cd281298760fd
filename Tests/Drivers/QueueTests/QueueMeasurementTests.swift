import EventModel
import Metrics
import Queues
import Testing

@Suite struct QueueMeasurementTests {
    @Test(arguments: [false, true])
    func aCountInFlightIsDroppedWithItsQueue(removesQueue: Bool) throws {
        let bench = try QueueBench()
        bench.driver.measureQueues {}
        bench.advance(.zero)
        _ = try bench.start("CreateQueue", ["QueueName": "q"])
        _ = try bench.start("SendMessage", ["QueueUrl": "q", "MessageBody": "kept"])
        _ = bench.driver.tallies.take()
        if removesQueue { bench.driver.remove(bench.key("q")) { _ in } }
        bench.driver.measureQueues {}
        bench.turns.run()
        #expect(bench.driver.tallies.take().isEmpty == removesQueue)
    }
}
