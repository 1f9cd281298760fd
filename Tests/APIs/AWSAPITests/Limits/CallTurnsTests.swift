import AWSWire
import Accounting
import EventModel
import MemoryPorts
import Router
import SansIO
import Testing

/// Accounts take turns with their calls.
@Suite struct CallTurnsTests {
    /// Notes whose call was answered.
    private final class Log { var accounts: [Character] = [] }

    private final class Reply: HTTPReply {
        let account: Character
        let log: Log
        var onCancel: (() -> Void)?

        init(_ account: Character, _ log: Log) {
            self.account = account
            self.log = log
        }

        func send(_ response: HTTPResponse) { log.accounts.append(account) }
    }

    /// A reply with its own connection.
    private final class Carried: HTTPReply, HTTPConnection {
        var statuses: [Int] = []
        var text = ""
        var onCancel: (() -> Void)?
        var claim: AnyObject?
        var carrier: (any HTTPConnection)? { self }

        func send(_ response: HTTPResponse) {
            statuses.append(response.status)
            text = String(decoding: response.body, as: UTF8.self)
        }
        func endSoon() {}
    }

    private let scene = APIScene()
    private let log = Log()

    private func request(as account: Character) -> HTTPRequest {
        scene.request("AWSEvents.ListEventBuses", "{}", service: "events", as: account)
    }

    private func putEvents() {
        let body = #"{"Entries":[{"Source":"s","DetailType":"d","Detail":"{}"}]}"#
        scene.front.handle(scene.request("AWSEvents.PutEvents", body, service: "events", as: "a"), Reply("p", log))
    }

    private func flood(_ calls: Int) {
        let request = request(as: "a")
        for _ in 0..<calls { scene.front.handle(request, Reply("a", log)) }
    }

    private func makeBothActive() {
        for account in "ba" { scene.events("ListEventBuses", "{}", as: account) }
    }

    @Test func aFloodOfOneAccountDelaysAnotherOneByOneTurn() throws {
        makeBothActive()
        flood(500)
        let request = request(as: "b")
        scene.front.handle(request, Reply("b", log))
        #expect(log.accounts.last == "b", "an account with few calls does not wait")
        for _ in 0..<50 { scene.front.handle(request, Reply("b", log)) }
        #expect(log.accounts.count < 100, "the shard has other things to do in between")
        scene.shard.run()
        #expect(log.accounts.count == 551)
        let place = try #require(log.accounts.lastIndex(of: "b"))
        #expect(place < 200)
        flood(1)
        scene.shard.run()
        #expect(log.accounts.count == 552)
    }

    /// Lets calls wait in this order, and returns the order of their answers. Each is refused at once, so none waits for the store.
    private func order(of calls: String) -> String {
        let targets: [Character: String] = [
            "p": "AWSEvents.PutEvents", "s": "AmazonSQS.SendMessage", "r": "AmazonSQS.ReceiveMessage",
            "d": "AmazonSQS.DeleteMessageBatch",
        ]
        flood(100)
        for call in calls {
            let request = scene.request(targets[call] ?? "", "{}", service: call == "p" ? "events" : "sqs")
            scene.front.handle(request, Reply(call, log))
        }
        scene.shard.run()
        return String(log.accounts.filter { $0 != "a" })
    }

    @Test func receivesAndDeletesOvertakeTheWaitingCallsOfTheirAccount() {
        #expect(order(of: "pspsrdrd") == "rdrdpsps")
    }

    @Test func atMostFourCallsInARowOvertake() throws {
        // The calls of the flood, which are left out, get the places between the first 400.
        let answers = order(of: "ppp" + String(repeating: "r", count: 420))
        let first = try #require(answers.firstIndex(of: "p"))
        #expect(answers[first...].hasPrefix("prrrrprrrrpr"))
    }

    /// The replies to so many puts of an account that has used its time, beside other accounts that wait.
    private func putBehindCrowd(of accounts: UInt64, puts: Int, isKnown: Bool) -> [Carried] {
        makeBothActive()
        let replies = (0..<puts).map { _ in Carried() }
        for reply in replies where isKnown {
            reply.claim = try? scene.router.ledger[scene.accounts[0]].claimConnection().get()
        }
        flood(200)
        for number in 0..<accounts { scene.shard.yield(for: WorkOwner(accountNumber: number)) {} }
        let body = #"{"Entries":[{"Source":"s","DetailType":"d","Detail":"{}"}]}"#
        let put = scene.request("AWSEvents.PutEvents", body, service: "events", as: "a")
        for reply in replies { scene.front.handle(put, reply) }
        return replies
    }

    @Test(arguments: [false, true]) func inACrowdOnlyTheExcessOfPutsIsRefusedAndAtOnce(isKnown: Bool) {
        let replies = putBehindCrowd(of: 127, puts: 40, isKnown: isKnown)
        #expect(replies.map { $0.statuses.isEmpty } == (0..<40).map { $0 < 32 })
        #expect(
            replies.suffix(8).allSatisfy {
                $0.text.contains("ThrottlingException") && $0.text.contains("callsUnderWay")
            }
        )
        let other = Carried()
        scene.front.handle(request(as: "a"), other)
        scene.shard.run()
        #expect(replies.prefix(32).allSatisfy { $0.statuses == [200] } && other.statuses == [200])
        #expect(scene.router.ledger[scene.accounts[0]].callsUnderWay == 0)
    }

    @Test func aSmallPoolOfConnectionsIsNeverRefused() {
        let replies = putBehindCrowd(of: 1_000, puts: 17, isKnown: true)
        scene.shard.run()
        #expect(replies.count { $0.statuses == [200] } == 16)
    }

    @Test func anAccountWithItsOwnQuotaMayWaitWithAllOfIt() {
        scene.router.ledger.apply([scene.accounts[0]: [.callsUnderWay: 1_000]])
        let replies = putBehindCrowd(of: 1_000, puts: 40, isKnown: true)
        scene.shard.run()
        #expect(replies.allSatisfy { $0.statuses == [200] })
    }

    @Test func aCallWhoseKeyLeavesTheCellWhileItWaitsCanBeRetried() {
        makeBothActive()
        let reply = Carried()
        let request = request(as: "a")
        scene.front.handle(request, reply)
        scene.shard.run()
        flood(500)
        scene.front.handle(request, reply)
        #expect(reply.statuses == [200])
        scene.front.keys = AccessKeys()
        scene.shard.run()
        #expect(reply.text.contains("ThrottlingException"), "\(reply.text)")
        scene.front.handle(request, reply)
        scene.shard.run()
        #expect(reply.text.contains("UnrecognizedClientException"), "\(reply.text)")
    }

    @Test func bodiesThatAreHashedTogetherKeepTheirOwnSignatures() {
        makeBothActive()
        let replies = (0..<20).map { _ in Carried() }
        for reply in replies { scene.front.handle(request(as: "a"), reply) }
        scene.shard.run()
        flood(500)
        for (index, reply) in replies.enumerated() {
            let body = #"{"Entries":[{"Source":"s\#(index)","DetailType":"d","Detail":"{}"}]}"#
            var request = scene.request("AWSEvents.PutEvents", body, service: "events")
            if index % 3 == 1 { request.body.append(0x20) }
            scene.front.handle(request, reply)
        }
        #expect(replies.allSatisfy { $0.statuses.count == 1 }, "the calls wait before their signatures are verified")
        scene.shard.run()
        #expect(replies.map { $0.statuses == [200, 200] } == replies.indices.map { $0 % 3 != 1 })
        #expect(replies.allSatisfy { $0.statuses.count == 2 })
    }

    @Test(arguments: [false, true])
    func othersGetATurnAfterTheSignatureOfALargeCall(isCancelled: Bool) {
        makeBothActive()
        let body = "{" + String(repeating: " ", count: 300_000) + "}"
        let reply = Reply("a", log)
        scene.front.handle(scene.request("AWSEvents.ListEventBuses", body, service: "events", as: "a"), reply)
        #expect(log.accounts.isEmpty)
        if isCancelled { reply.onCancel?() }
        scene.shard.run()
        #expect(log.accounts == (isCancelled ? [] : ["a"]))
    }

    @Test func aCallThatWaitedForTheSignatureOfALargeOneEndsBeforeTheRest() throws {
        let url = try #require(scene.queues("CreateQueue", #"{"QueueName":"q"}"#, as: "b").body["QueueUrl"]?.string)
        makeBothActive()
        let body = "{" + String(repeating: " ", count: 300_000) + "}"
        scene.front.handle(scene.request("AWSEvents.ListEventBuses", body, service: "events", as: "a"), Reply("a", log))
        let receive = scene.request("AmazonSQS.ReceiveMessage", #"{"QueueUrl":"\#(url)"}"#, service: "sqs", as: "b")
        scene.front.handle(receive, Reply("b", log))
        #expect(log.accounts.isEmpty, "the store answers on a later turn")
        scene.shard.run()
        #expect(log.accounts == ["b", "a"])
    }

    @Test func anAccountWhoseCallsTakeLongWaitsBehindTheOthers() {
        makeBothActive()
        let stopwatch = scene.shard.stopwatch
        stopwatch.extraNanoseconds = { [log] in Int64(log.accounts.count { $0 == "a" }) * 5_000_000 }
        flood(20)
        #expect(log.accounts == ["a"], "one call has used the time")
        for _ in 0..<40 { scene.front.handle(request(as: "b"), Reply("b", log)) }
        scene.shard.run()
        #expect(log.accounts.count == 60 && log.accounts.suffix(15).allSatisfy { $0 == "a" }, "\(log.accounts)")
    }

    @Test func othersGetATurnBetweenLargeReceives() throws {
        var receives: [Character: HTTPRequest] = [:]
        for (account, size) in [("a" as Character, 300_000), ("b", 1)] {
            let url = try #require(
                scene.queues("CreateQueue", #"{"QueueName":"q"}"#, as: account).body["QueueUrl"]?.string
            )
            let text = String(repeating: "x", count: size)
            _ = scene.queues("SendMessage", #"{"QueueUrl":"\#(url)","MessageBody":"\#(text)"}"#, as: account)
            let body = #"{"QueueUrl":"\#(url)","VisibilityTimeout":0}"#
            receives[account] = scene.request("AmazonSQS.ReceiveMessage", body, service: "sqs", as: account)
        }
        scene.shard.stopwatch.extraNanoseconds = { [log] in Int64(log.accounts.count { $0 == "a" }) * 2_000_000 }
        for account in "aaab" { scene.front.handle(try #require(receives[account]), Reply(account, log)) }
        scene.shard.run()
        #expect(log.accounts.count == 4 && log.accounts.suffix(2) == ["a", "a"])
    }

    @Test func aFloodPausesUntilAWriteOfAnotherAccountIsAnswered() throws {
        let url = try #require(scene.queues("CreateQueue", #"{"QueueName":"q"}"#, as: "b").body["QueueUrl"]?.string)
        makeBothActive()
        flood(500)
        let body = #"{"QueueUrl":"\#(url)","MessageBody":"m"}"#
        let usage = scene.router.ledger[scene.accounts[0]]
        #expect(!usage.givesWay)
        scene.front.handle(scene.request("AmazonSQS.SendMessage", body, service: "sqs", as: "b"), Reply("b", log))
        #expect(usage.givesWay)
        scene.shard.run()
        #expect(log.accounts.count == 501 && !usage.givesWay)
    }

    @Test func theCallsOfAFloodWaitForTheEndOfAPause() throws {
        makeBothActive()
        flood(500)
        let quiet = scene.router.ledger[scene.accounts[1]]
        let pass = try #require(quiet.goFirst())
        let before = log.accounts.count
        scene.shard.advance(by: .milliseconds(20))
        flood(1)
        scene.front.handle(request(as: "b"), Reply("b", log))
        scene.shard.run()
        #expect(log.accounts.dropFirst(before) == ["b"])
        quiet.precedence.end(pass)
        scene.shard.run()
        #expect(log.accounts.count == 502)
    }

    private func cloudEvent(spaces: Int, as account: Character) -> HTTPRequest {
        let event = #"{"specversion":"1.0","id":"1","source":"s","type":"t"}"#
        var request = scene.plain("", event + String(repeating: " ", count: spaces))
        request.target = "/cloudevents/default"
        request.headers = [
            HTTPField("host", "127.0.0.1:8010"), HTTPField("content-type", "application/cloudevents+json"),
        ]
        return scene.signed(request, service: "events", as: account)
    }

    @Test func aFloodPausesForACloudEventOfAnotherAccount() {
        makeBothActive()
        flood(500)
        let usage = scene.router.ledger[scene.accounts[0]]
        scene.front.handle(cloudEvent(spaces: 0, as: "b"), Reply("c", log))
        #expect(usage.givesWay)
        scene.shard.run()
        #expect(log.accounts.count == 501 && !usage.givesWay)
    }

    @Test func aLargeCloudEventGetsASecondTurn() {
        makeBothActive()
        scene.front.handle(cloudEvent(spaces: 300_000, as: "a"), Reply("c", log))
        scene.front.handle(request(as: "b"), Reply("b", log))
        scene.shard.run()
        #expect(log.accounts == ["b", "c"])
    }

    @Test func cloudEventsWaitForTheirTurnToo() {
        makeBothActive()
        flood(500)
        scene.front.handle(cloudEvent(spaces: 0, as: "a"), Reply("c", log))
        #expect(!log.accounts.contains("c"))
        scene.shard.run()
        #expect(log.accounts.count == 501 && log.accounts.contains("c"))
    }

    @Test func theShardDoesOtherThingsBetweenTheManyCallsOfALoneAccount() {
        var answered = [0]
        func look() {
            answered.append(log.accounts.count)
            if log.accounts.count < 500, answered.count < 1_000 {
                _ = scene.shard.schedule(after: .zero, for: .node, look)
            }
        }
        _ = scene.shard.schedule(after: .zero, for: .node, look)
        flood(10)
        #expect(log.accounts.count == 10, "a few calls do not wait")
        flood(490)
        #expect(log.accounts.count < 50 && !scene.front.hasWaitingCalls, "nothing waits for another account")
        scene.shard.run()
        #expect(log.accounts.count == 500)
        #expect(answered.last == 500 && zip(answered, answered.dropFirst()).allSatisfy { $1 - $0 < 50 }, "\(answered)")
        flood(1)
        #expect(log.accounts.count == 501)
    }

    @Test(arguments: [false, true]) func aFloodOfEventsRestsWhileMuchIsOnItsWayToTheDisk(hasNeighbours: Bool) {
        if hasNeighbours { makeBothActive() } else { scene.events("ListEventBuses", "{}") }
        let usage = scene.router.ledger[scene.accounts[0]]
        usage.write(9 << 20)
        putEvents()
        scene.shard.run()
        #expect(log.accounts == ["p"], "a few calls run as they come")
        for _ in 0..<100 { putEvents() }
        scene.shard.advance(by: .milliseconds(100))
        let answered = log.accounts.count
        #expect(answered < 50 && scene.front.hasWaitingCalls)
        flood(1)
        #expect(log.accounts.count == answered + 1, "only calls that put events rest")
        usage.write(-(9 << 20))
        scene.shard.advance(by: .milliseconds(2))
        #expect(log.accounts.count == 102 && usage.callsUnderWay == 0)
    }

    /// Lets a flood wait for a write that does not end, and returns how many of its 100 calls are answered 20 ms later.
    private func floodOfStalledDisk(afterShortWrite: Bool) -> Int {
        makeBothActive()
        let (flooder, quiet) = (scene.router.ledger[scene.accounts[0]], scene.router.ledger[scene.accounts[1]])
        flood(100)
        if afterShortWrite {
            scene.events("PutEvents", #"{"Entries":[{"Source":"s","DetailType":"d","Detail":"{}"}]}"#, as: "b")
        }
        scene.shard.run()
        log.accounts = []
        flooder.write(2)
        // The account has used its time, so no call runs as it comes.
        scene.shard.turns.run(for: .account(flooder.account), as: "call") {
            scene.shard.stopwatch.spend(milliseconds: 1)
        }
        for _ in 0..<100 { putEvents() }
        // Calls take no time here, so a pause lets the time pass while they wait.
        let pass = quiet.goFirst()
        scene.shard.advance(by: .milliseconds(5))
        if let pass { quiet.precedence.end(pass) }
        scene.shard.advance(by: .milliseconds(15))
        return log.accounts.count
    }

    @Test func aFloodPutsNoEventsWhileTheDiskStandsStillAfterAShortWrite() {
        #expect(floodOfStalledDisk(afterShortWrite: true) == 0)
        flood(1)
        #expect(log.accounts == ["a"], "only calls that put events rest")
        scene.router.ledger[scene.accounts[0]].write(-1)
        scene.shard.advance(by: .milliseconds(1))
        #expect(log.accounts.count == 101, "the disk has finished one of two bytes")
    }

    @Test func withoutShortWritesAFloodGoesOnWhileTheDiskStandsStill() {
        #expect(floodOfStalledDisk(afterShortWrite: false) == 100)
    }

    @Test func aRestForShortWritesEndsWhenItsTimeIsUsedUp() {
        #expect(floodOfStalledDisk(afterShortWrite: true) == 0)
        scene.shard.advance(by: .milliseconds(30))
        #expect(log.accounts.count == 100)
    }

    @Test func eventsDoNotRestLongForADiskThatStandsStill() {
        scene.events("ListEventBuses", "{}")
        let usage = scene.router.ledger[scene.accounts[0]]
        usage.write(9 << 20)
        for _ in 0..<100 { putEvents() }
        scene.shard.advance(by: .milliseconds(510))
        #expect(log.accounts.count == 100)
        usage.write(-(9 << 20))
    }

    @Test func aCallWhoseClientHasGoneIsDropped() throws {
        makeBothActive()
        flood(500)
        let reply = Reply("a", log)
        scene.front.handle(request(as: "a"), reply)
        reply.onCancel?()
        scene.shard.run()
        #expect(log.accounts.count == 500)
        for usage in scene.router.ledger.accounts { #expect(usage.callsUnderWay == 0) }
    }

    @Test func aCallThatWaitedIsRefusedWhenItsAccountMovesMeanwhile() {
        makeBothActive()
        flood(500)
        var refused = 0
        scene.front.observer = { _, _, status, code in
            if status == 400, code == "ThrottlingException" { refused += 1 }
        }
        var answered = 500
        scene.router.catalog.note(.purge, of: scene.accounts[0]) { [log] _ in answered = log.accounts.count }
        scene.shard.run()
        #expect(log.accounts.count == 500 && refused == 500 - answered && refused > 0)
    }
}
