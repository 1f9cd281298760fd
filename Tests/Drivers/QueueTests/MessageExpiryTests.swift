import EventModel
import MemoryPorts
import SansIO
import StorePorts
import Testing

@testable import Queues

/// What becomes of messages at the end of their retention.
@Suite struct MessageExpiryTests {
    private static let fourDays = Duration.seconds(345_600)

    /// The next process, after the node was off for four days.
    private func later(than former: QueueBench) throws -> QueueBench {
        former.driver.shutDown()
        former.advance(Self.fourDays + .seconds(1))
        return try QueueBench(after: former)
    }

    private func count(_ name: String, in bench: QueueBench) -> [UInt64] {
        [bench.key(name), bench.key(name).keptQueue].map { bench.driver.size(of: $0)?.count ?? 0 }
    }

    private func filled(_ attributes: JSONObject = [:], count: Int = 1) throws -> QueueBench {
        let former = try QueueBench()
        let url = try former.create("q", attributes)
        for number in 0..<count { try former.send("\(number)", to: url) }
        return try later(than: former)
    }

    @Test(arguments: [nil, "345600", "345599"] as [String?]) func onlyAChosenRetentionDeletes(seconds: String?) throws {
        let bench = try filled(seconds.map { ["MessageRetentionPeriod": .string($0)] } ?? [:], count: 600)
        var outcomes: [MessageExpiry.Outcome] = []
        bench.driver.expiry.onOutcome = { outcomes.append($1) }
        try bench.send("young", to: bench.url("q"))
        bench.advance(.seconds(61))
        let isChosen = seconds == "345599"
        #expect(count("q", in: bench) == [1, isChosen ? 0 : 600])
        #expect(outcomes == [isChosen ? .deleted(count: 600) : .kept(count: 600)])
        #expect(bench.driver.statistics.expired == (isChosen ? 600 : 0))
    }

    @Test func aReceiveBeforeTheSweepKeepsThemToo() throws {
        let bench = try filled(count: 3)
        #expect(try bench.receive(bench.url("q"), ["VisibilityTimeout": 0]).isEmpty)
        #expect(count("q", in: bench) == [0, 3])
    }

    @Test func anAccountThatKeepsNothingLosesThem() throws {
        let bench = try filled()
        bench.driver.expiry.handling = { _ in .delete }
        bench.advance(.seconds(61))
        #expect(count("q", in: bench) == [0, 0])
    }

    @Test func onAFullDiskTheyStayAndCanBeReceived() throws {
        let bench = try filled(count: 2)
        bench.store.faults.isFull = true
        #expect(try bench.receive(bench.url("q"), ["VisibilityTimeout": 0]).count == 1)
        bench.advance(.seconds(61))
        #expect(count("q", in: bench) == [2, 0])
        bench.store.faults.isFull = false
        bench.advance(.seconds(61))
        #expect(count("q", in: bench) == [0, 2])
    }

    @Test func nothingMovesWhileTheAccountIsPaused() throws {
        let bench = try filled()
        bench.driver.pause([bench.account])
        bench.advance(.seconds(121))
        #expect(count("q", in: bench) == [1, 0] && bench.driver.isAtRest(bench.account))
        bench.driver.pause([])
        bench.advance(.seconds(61))
        #expect(count("q", in: bench) == [0, 1])
    }

    @Test(arguments: ["PurgeQueue", "DeleteQueue"]) func theyGoWithTheirQueue(operation: String) throws {
        let bench = try filled()
        bench.advance(.seconds(61))
        let number = try #require(bench.driver.keptQueue(bench.key("q").keptQueue)).number
        try bench.call(operation, ["QueueUrl": .string(bench.url("q"))])
        bench.advance(.seconds(1))
        var counts: QueueCounts?
        bench.store.counts(queue: number, now: bench.clock.now) { counts = try? $0.get() }
        bench.turns.run()
        #expect(counts?.visible == 0)
        #expect(count("q", in: try later(than: bench)) == [0, 0])
    }

    @Test func aKeptQueueWithMessagesIsNotRemovedAsUnused() throws {
        let bench = try filled()
        bench.advance(.seconds(61))
        var isHeld: Bool?
        bench.driver.removeIncludingKept(bench.key("q").keptQueue) { _ in }
        bench.driver.holdIfEmpty(bench.key("q")) { isHeld = (try? $0.get()) != nil }
        bench.turns.run()
        #expect(count("q", in: bench) == [0, 1] && isHeld == false)
    }

    @Test func aFIFODeadLetterCanBeSentBackAtOnce() throws {
        let bench = try QueueBench()
        let dead = try bench.create("dead.fifo", ["FifoQueue": "true"])
        let policy = #"{"deadLetterTargetArn":"\#(bench.key("dead.fifo"))","maxReceiveCount":1}"#
        let url = try bench.create("q.fifo", ["FifoQueue": "true", "RedrivePolicy": .string(policy)])
        let sent = try bench.send("x", to: url, ["MessageGroupId": "g", "MessageDeduplicationId": "d"])
        let all: JSONObject = ["MessageSystemAttributeNames": .array(["All"]), "VisibilityTimeout": 0]
        #expect(try bench.receive(url, all).first?["Attributes"]?.object?["MessageDeduplicationId"] == "d")
        #expect(try bench.receive(url).isEmpty)
        let id = try #require(try bench.receive(dead, all).first?["Attributes"]?.object?["MessageDeduplicationId"])
        #expect(id == sent["MessageId"])
        try bench.send("x", to: url, ["MessageGroupId": "g", "MessageDeduplicationId": id])
        #expect(try bench.receive(url).count == 1)
    }
}
