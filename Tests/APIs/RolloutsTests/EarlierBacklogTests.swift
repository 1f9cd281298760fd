import Assembly
import Authorization
import EventModel
import MemoryPorts
import PeerProtocol
import Queues
import Rollouts
import Router
import SansIO
import StorePorts
import Testing

@Suite struct EarlierBacklogTests {
    private static func rule(_ name: String, _ sources: String, id: String = "t", _ more: String = "") -> String {
        let target = #"{"Id": "\#(id)", "Arn": "\#(SiteScene.queueARN)q"}"#
        let pattern = #"{"source": \#(sources.map(String.init))}"#
        return #"{"Name": "\#(name)", "EventPattern": \#(pattern), "Targets": [\#(target)]\#(more)}"#
    }

    private static func state(_ rules: String...) -> String {
        #""queues": [{"QueueName": "q"}], "rules": [\#(rules.joined(separator: ","))]"#
    }

    private static let first = state(rule("old", "ab"))
    private static let renamed = state(rule("new", "ab"))

    @Test func aDroppedRuleAndItsQueueServeTheBacklogAlsoAfterARestart() throws {
        let before = try SiteScene()
        try before.converge(Self.first)
        before.reconciler.awaitBacklog(true)
        let reason = "it waits for the earlier backlog of the enrolling cell"
        let disks = try before.disks {
            let outcome = try before.apply("")
            #expect(outcome == Reconciliation(kept: ["former rule default/old: \(reason)", "queue q: \(reason)"]))
        }
        let site = try SiteScene(disks.last)
        site.send("a", isRemote: true)
        site.send("b", isRemote: false)
        #expect(try site.received() == "a")
        site.reconciler.awaitBacklog(false)
        site.shard.run()
        site.send("a", isRemote: true)
        #expect(try site.received() == "")
        try site.converge("")
        #expect(site.inventory == [] && site.node.router.catalog.state.revisions.isEmpty)
    }

    @Test(arguments: [
        (state(rule("old", "bc")), "bc"), (state(rule("new", "bc")), "bc"), (state(rule("old", "abc", id: "u")), "abc"),
        (state(rule("old", "a"), rule("new", "bc")), "abc"),
        (state(rule("old", "ab", #", "State": "DISABLED""#), rule("new", "c")), "c"),
    ])
    func oldAndNewKindsOfTheBacklogArriveOnce(next: String, ownEvents: String) throws {
        let site = try SiteScene()
        try site.converge(Self.first)
        site.reconciler.awaitBacklog(true)
        for _ in 0..<2 { #expect(try site.apply(next).failure == nil) }
        site.send("abcd", isRemote: true)
        #expect(try site.received() == "abc")
        site.send("abcd", isRemote: false)
        #expect(try site.received() == ownEvents)
        #expect(try site.apply("").failure == nil)
        site.send("abcd", isRemote: true)
        #expect(try site.received() == "abc", "two revisions later")
    }

    @Test(arguments: [true, false]) func atEachStepOfARenameAnEventArrivesOnce(awaitsBacklog: Bool) throws {
        let before = try SiteScene()
        try before.converge(Self.first)
        before.reconciler.awaitBacklog(awaitsBacklog)
        let disks = try before.disks { _ = try before.apply(Self.renamed) }
        #expect(disks.count > 8)
        for (index, disk) in disks.enumerated() {
            let site = try SiteScene(disk)
            site.reconciler.awaitBacklog(awaitsBacklog)
            for _ in 0..<2 {
                site.send("a", isRemote: true)
                site.send("b", isRemote: false)
                #expect(try site.received() == "ab")
                #expect(try site.apply(index % 2 == 0 ? Self.renamed : Self.first).failure == nil)
            }
        }
    }

    @Test func theBacklogOfARenamedOrderedRuleSharesOneQueue() throws {
        let order = #", "Tags": [{"Key": "busbar:order-by", "Value": "detail.key"}]"#
        let site = try SiteScene()
        try site.converge(Self.state(Self.rule("old", "ab", order)))
        site.reconciler.awaitBacklog(true)
        #expect(try site.apply(Self.state(Self.rule("new", "b", order))).failure == nil)
        let rule = try site.node.router.catalog.state.existingRule("new", on: site.address("default"))
        #expect(site.send("ab", isRemote: true) == (rule.targets + rule.targets).map(\.key))
    }

    @Test func aNewRuleWithTheSameTargetIDAndAnotherQueueReplacesNothing() throws {
        let site = try SiteScene()
        try site.converge(Self.first)
        site.reconciler.awaitBacklog(true)
        #expect(try site.apply(Self.renamed.replacing(#"q""#, with: #"other""#)).failure == nil)
        #expect(site.send("a", isRemote: true).count == 2)
        #expect(try site.received() == "a")
    }

    @Test func withdrawnPermissionsDoNotWait() throws {
        let site = try SiteScene()
        try site.converge(ReconcilerTests.shop)
        site.reconciler.awaitBacklog(true)
        #expect(try site.apply("").failure == nil)
        #expect(site.inventory == ["bus sales", "policy sales", "queue letters", "queue work"])
        #expect(try site.apply(#""buses": [{"Name": "sales"}]"#).failure == nil)
        #expect(site.inventory == ["bus sales", "queue letters", "queue work"])
    }
}

extension SiteScene {
    /// The disk after each write of an action.
    fileprivate func disks(during action: () throws -> Void) throws -> [MemoryStore.Image] {
        var disks: [MemoryStore.Image] = []
        store.replicate = { disk, done in
            disks.append(disk)
            done()
        }
        try action()
        return disks
    }

    /// Gives the default bus an event for each letter, which is its source. Returns the keys of their targets.
    @discardableResult fileprivate func send(_ sources: String, isRemote: Bool) -> [UInt64] {
        let root = "arn:aws:iam::\(account):root"
        let sender = EventSender(
            subject: .principal(arn: root, account: account),
            name: root,
            isRule: false,
            isRoot: true,
            origin: .service(sourceARN: root, account: account)
        )
        let deliverer = isRemote ? DuplicateWindow.Sender(cell: "centre", origin: 1) : nil
        let path = IntakePath(to: address("default"), by: sender, deliverer: deliverer)
        var batch = IntakeBatch(now: node.router.clock.now, capacity: 1)
        for source in sources {
            let envelope = Array(#"{"source":"\#(source)","detail":{"key":1}}"#.utf8)
            let event = path.event(envelope[...], hops: [], traceHeader: "", delivery: DeliveryID(event: 1, target: 1))
            _ = node.router.intake.take(event, by: path, into: &batch)
        }
        node.router.intake.append(batch) { _ in }
        shard.advance(by: .seconds(1))
        return batch.records.flatMap(\.targets)
    }

    /// Empties the queue, and returns the sorted sources of its events.
    fileprivate func received() throws -> String {
        let messages = try call("ReceiveMessage", queue: "q", #""MaxNumberOfMessages": 10"#)["Messages"]?.array ?? []
        return try messages.compactMap(\.object).map { message -> String in
            try call("DeleteMessage", queue: "q", #""ReceiptHandle": \#(message["ReceiptHandle"]?.text ?? "")"#)
            return try JSONValue(parsing: message["Body"]?.string ?? "").object?["source"]?.string ?? "?"
        }.sorted().joined()
    }
}
