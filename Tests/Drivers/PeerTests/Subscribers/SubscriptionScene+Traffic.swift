import Accounting
import Assembly
import EventModel
import Queues
import Router
import SansIO
import Simulation
import StorePorts
import Testing

/// Puts numbered events on the bus `central` at a steady rate, and remembers the responses.
final class Publisher {
    private let scene: SubscriptionScene
    private var count = 0
    /// The times of the accepted events, by their numbers.
    private(set) var accepted: [String: Timestamp] = [:]
    private(set) var refusals: [Timestamp] = []
    /// The message of the latest call that was refused as a whole.
    private(set) var reason = ""

    init(_ scene: SubscriptionScene) { self.scene = scene }

    var now: Timestamp { scene.router(of: scene.owner).now }

    func put(kilobytes: Int = 8, detailType: String = "t") {
        count += 1
        let (number, time) = ("\(count)", now)
        let detail = #"{"n":"\#(number)","p":"\#(String(repeating: "x", count: kilobytes * 1_000))"}"#
        let entry = PutEventsEntry(source: "shop", detailType: detailType, detail: Array(detail.utf8), bus: "central")
        let root = "arn:aws:iam::\(scene.owner):root"
        let putter = EventPutter(account: scene.owner, arn: root, region: "us-east-1", now: time)
        scene.router(of: scene.owner).putEvents([entry], by: putter) { [self] result in
            if case .success(let results) = result, case .accepted? = results.first {
                accepted[number] = time
            } else {
                refusals.append(time)
                if case .failure(let failure) = result { reason = failure.text }
            }
        }
    }

    /// Four events a second, which fill 1 MB in half a minute.
    func run(seconds: Int, kilobytes: Int = 8, afterEach: () -> Void = {}) {
        for _ in 0..<seconds * 4 {
            put(kilobytes: kilobytes)
            scene.peers.run(.milliseconds(250))
            afterEach()
        }
    }

    func isRefused(after time: Timestamp) -> Bool { refusals.contains { $0 > time } }
}

extension SubscriptionScene {
    var ownerRouter: EventRouter { router(of: owner) }

    func limitOwner(toMegabytes count: Int) { ownerRouter.ledger.apply([owner: [.storedMegabytes: count]]) }

    /// Gives the owner's data a disk with so much room, until its cell restarts. Of 4 MB, one subscriber gets about 1.5 MB.
    func limitDisk(toMegabytes count: Int = 4) {
        let usage = ownerRouter.ledger[owner]
        ownerRouter.ledger.capacity.freeBytes = { [unowned usage] in
            UInt64(max(0, count << 20 - usage.storedBytes - usage.keptBytes - usage.archivedBytes))
        }
    }

    var shareBytes: Int { ownerRouter.ledger[owner].share(of: subscriber).bytes }

    func setSuspended(_ isSuspended: Bool, _ account: AccountID? = nil) {
        let account = account ?? subscriber
        if isSuspended {
            router(of: account).suspend(account, reason: "unpaid") { #expect($0 == .success(true)) }
        } else {
            router(of: account).resume(account) { #expect($0 == .success(true)) }
        }
        peers.run(.seconds(1))
    }

    func choose(_ value: String, forRule arn: String? = nil) {
        let tags = "'Tags':[{'Key':'busbar:when-full','Value':'\(value)'}]"
        must("events:TagResource", "'ResourceARN':'\(arn ?? rule)',\(tags)", by: owner)
    }

    /// Gives the owner a letter of its own, on another bus.
    func keepOwnLetter() {
        peers.putRule("own", on: peers.bus(owner), of: cell(of: owner), to: "arn:aws:sqs:us-east-1:\(owner):gone")
        peers.put("own", by: owner, on: cell(of: owner))
        peers.run(.seconds(1))
        #expect(keptCount("default") == 1)
    }

    func keptCount(_ bus: String = "central") -> Int {
        let key = QueueKey(keeping: .bus(bus), region: "us-east-1", account: owner)
        return Int(ownerRouter.queues.size(of: key)?.count ?? 0)
    }

    /// The responses to all pages of an operation on letters.
    func pages(_ operation: String, _ fields: String, by account: AccountID? = nil, user: String? = nil) throws
        -> [JSONObject]
    {
        var pages: [JSONObject] = []
        var cursor = ""
        while pages.last?["isLast"]?.bool != true {
            try #require(pages.count < 1_000, "\(operation) does not end")
            let page = try #require(try call("inspect:\(operation)", fields + cursor, by: account, user: user).get())
            pages.append(page)
            if let next = page["cursor"]?.string { cursor = ",'after':'\(next)'" }
        }
        return pages
    }

    @discardableResult func redrive(user: String? = nil) throws -> Int {
        try pages("RedriveSubscriptionLetters", "'rule':'\(rule)'", user: user).reduce(0) {
            $0 + ($1["done"]?.integer ?? 0)
        }
    }

    /// The target as the subscriber sees it.
    func described() throws -> JSONObject {
        let output = try call("inspect:DescribeSubscription", "'rule':'\(rule)'").get()
        return try #require(output?["targets"]?.array?.first?.object)
    }

    /// Expects that the subscriber has every accepted event, except as many as its missing periods count and cover.
    @discardableResult
    func expectNoSilentLoss(of publisher: Publisher, received: [String], _ comment: Comment? = nil) throws -> Int {
        let periods = try described()["missing"]?.array?.compactMap(\.object) ?? []
        let arrived = Set(received)
        let lost = publisher.accepted.filter { !arrived.contains($0.key) }
        let uncovered = lost.filter { _, time in
            !periods.contains { Self.covers($0, time) }
        }
        #expect(uncovered.keys.sorted() == [], comment)
        #expect(periods.reduce(0) { $0 + ($1["count"]?.integer ?? 0) } >= lost.count, comment)
        return lost.count
    }

    private static func covers(_ period: JSONObject, _ time: Timestamp) -> Bool {
        guard let from = period["from"]?.integer, let until = period["until"]?.integer else { return false }
        return (from..<until).contains(Int(time.milliseconds))
    }
}
