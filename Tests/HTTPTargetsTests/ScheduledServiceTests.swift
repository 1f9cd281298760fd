import EventModel
import MemoryPorts
import SansIO
import Testing

@testable import Router
@testable import RouterTestSupport

/// External services as targets of schedules.
@Suite struct ScheduledServiceTests {
    @Test func aServiceElsewhereGetsTheParameters() throws {
        let services = ServiceScene()
        let stream = ServiceScene.arn("kinesis", "stream/s")
        let key: JSONObject = ["PartitionKey": "k"]
        services.scene.createSchedule("s", stream, ["KinesisParameters": .object(key), "Input": "hello"])
        services.scene.shard.advance(by: RouterScene.untilOne)
        let request = try #require(services.requests.first)
        let members = try JSONValue(parsing: request.body).object
        #expect(members?["PartitionKey"]?.string == "k")
        #expect(members?["Data"]?.string == "aGVsbG8=")
    }
}
