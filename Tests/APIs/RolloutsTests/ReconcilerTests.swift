import Assembly
import EventModel
import MemoryPorts
import Queues
import Rollouts
import Router
import SansIO
import ServiceKit
import StorePorts
import Testing
import WebhookSources

@Suite struct ReconcilerTests {
    static let policy = """
        {"Version": "2012-10-17", "Statement": [{"Sid": "in", "Effect": "Allow", "Action": "events:PutEvents",
        "Principal": {"AWS": "arn:aws:iam::444455556666:root"}, "Resource": "\(SiteScene.busARN)sales"}]}
        """
    static let shop = """
        "buses": [{"Name": "sales", "Description": "tills", "Policy": \(policy), "Tags": [{"Key": "a", "Value": "1"}]}],
        "queues": [
          {"QueueName": "work", "tags": {"a": "1"}, "Attributes": {"DelaySeconds": 5,
            "RedrivePolicy": {"deadLetterTargetArn": "\(SiteScene.queueARN)letters", "maxReceiveCount": "3"}}},
          {"QueueName": "letters"}],
        "rules": [{"Name": "up", "EventBusName": "sales", "EventPattern": {"source": ["till"]},
          "Targets": [{"Id": "w", "Arn": "\(SiteScene.queueARN)work"}]}],
        "sources": [{"Name": "till", "Kind": "bearer", "EventBusName": "sales", "Secret": "${secret.till}",
          "Settings": {"DetailType": "Sale"}}]
        """
    static let inventory = [
        "bus sales", "policy sales", "queue letters", "queue work", "rule up", "source till", "target w",
    ]

    static func rule(targets: [String]) -> String {
        let list = targets.map { #"{"Id": "\#($0)", "Arn": "\#(SiteScene.queueARN)\#($0)"}"# }.joined(separator: ",")
        return #""rules": [{"Name": "up", "EventPattern": {"source": ["till"]}, "Targets": [\#(list)]}]"#
    }

    @Test func aStateIsCreatedOnceAndRemovedWhole() throws {
        let site = try SiteScene()
        try site.converge(Self.shop)
        #expect(site.inventory == Self.inventory)
        #expect(site.audit.count == Self.inventory.count)
        #expect(site.audit.allSatisfy { $0["sourceIPAddress"] == "fleet:centre" })
        // Nothing differs, so nothing needs the disk.
        site.store.faults.isFull = true
        try site.converge(Self.shop)
        #expect(site.audit.count == Self.inventory.count)
        site.store.faults.isFull = false
        try site.converge("")
        #expect(site.inventory == [] && site.notes == 0)
    }

    @Test func whatAStateOmitsIsResetAndWhatTheSiteAddedStays() throws {
        let site = try SiteScene()
        try site.converge(Self.shop)
        try site.call("SetQueueAttributes", queue: "work", #""Attributes": {"VisibilityTimeout": "99"}"#)
        try site.call("TagQueue", queue: "work", #""Tags": {"site": "x"}"#)
        try site.converge(
            """
            "buses": [{"Name": "sales", "Tags": [{"Key": "b", "Value": "2"}]}], "queues": [{"QueueName": "work"}],
            "rules": [{"Name": "up", "EventBusName": "sales", "EventPattern": {"source": ["scale"]}, "State": "DISABLED"}],
            "sources": [{"Name": "till", "Kind": "bearer", "Secret": "${secret.till}"}]
            """
        )
        #expect(site.inventory == ["bus sales", "queue work", "rule up", "source till"])
        let (queue, catalog) = (try #require(site.queue("work")), site.node.router.catalog.state)
        #expect(queue.attributes.delay == .zero && queue.attributes.redrive == nil)
        #expect(queue.attributes.visibilityTimeout == .seconds(99) && queue.tags.map(\.key) == ["site"])
        let bus = try catalog.existingBus(site.address("sales"))
        #expect(bus.description == nil && bus.tags.map(\.key) == ["b"])
        let rule = try catalog.existingRule("up", on: site.address("sales"))
        #expect(rule.state == .disabled && rule.pattern == #"{"source":["scale"]}"#)
        let source = try site.call("sources:DescribeSource", #"{"Name": "till"}"#)
        #expect(source["EventBusName"] == "default" && source["Settings"] == .object([:]))
        #expect(source["ManagedBy"] == "fleet")
        _ = try site.call("sources:DeleteSource", #"{"Name": "till"}"#)
        site.shard.advance(by: .seconds(1))
        _ = try site.call("sources:CreateSource", #"{"Name": "till", "Kind": "bearer"}"#)
        #expect(try site.call("sources:DescribeSource", #"{"Name": "till"}"#)["ManagedBy"] == nil)
    }

    @Test func theDefaultBusGetsAndLosesItsSettings() throws {
        let site = try SiteScene()
        let policy = Self.policy.replacing("/sales", with: "/default")
        try site.converge(#""buses": [{"Name": "default", "Description": "main", "Policy": \#(policy)}]"#)
        #expect(site.inventory == ["policy default"])
        #expect(site.node.router.catalog.state.bus(site.address("default"))?.description == "main")
        try site.converge("")
        #expect(site.inventory == [] && site.notes == 0)
        #expect(site.node.router.catalog.state.bus(site.address("default"))?.description == nil)
    }

    @Test func aResourceOfTheSiteIsUsedIfEqualAndNeverAdopted() throws {
        let site = try SiteScene()
        try site.call("sqs:CreateQueue", #"{"QueueName": "work", "Attributes": {"DelaySeconds": "5"}}"#)
        let other = #""buses": [{"Name": "b"}], "queues": [{"QueueName": "work", "Attributes": {"DelaySeconds": 6}}]"#
        let text = "queue work was made on site, and differs from the template"
        #expect(try site.apply(other).failure == .init(.lasting, text, line: 7))
        #expect(site.inventory == ["queue work"])
        try site.converge(#""queues": [{"QueueName": "work", "Attributes": {"DelaySeconds": 5}}]"#)
        try site.converge("")
        #expect(site.queue("work")?.attributes.delay == .seconds(5))
    }

    @Test func aResourceThatWasReplacedOnSiteBelongsToTheSite() throws {
        let site = try SiteScene()
        try site.converge(#""queues": [{"QueueName": "work"}, {"QueueName": "gone"}]"#)
        for name in ["work", "gone"] { try site.call("DeleteQueue", queue: name) }
        try site.call("sqs:CreateQueue", #"{"QueueName": "work"}"#)
        try site.converge(#""queues": [{"QueueName": "gone"}]"#)
        #expect(site.inventory == ["queue gone", "queue work"] && site.notes == 1)
    }

    @Test func whatTheSiteUsesIsKeptUntilItDoesNoMore() throws {
        let site = try SiteScene()
        try site.converge(Self.shop)
        let rule = #""Rule": "up", "EventBusName": "sales""#
        try site.call(
            "events:PutTargets",
            #"{\#(rule), "Targets": [{"Id": "own", "Arn": "\#(SiteScene.queueARN)work"}]}"#
        )
        let kept = [
            "bus sales: it has the rule up", "queue letters: it is the dead-letter queue of work",
            "queue work: up sends to it", "rule sales/up: it has the target own",
        ]
        #expect(try site.apply("") == Reconciliation(kept: kept))
        #expect(site.inventory == ["bus sales", "queue letters", "queue work", "rule up", "target own"])
        try site.call("events:RemoveTargets", #"{\#(rule), "Ids": ["own"]}"#)
        try site.converge("")
        #expect(site.inventory == [])
    }

    @Test(arguments: ManagedPart.allCases) func aStateOutsideOfWhatIsManagedChangesNothing(part: ManagedPart) throws {
        let site = try SiteScene()
        site.manage.remove(part)
        let rest =
            #""link": {"metered": true}, "destinations": [{"Name": "d", "Url": "\#(SiteScene.brokerURL)", "Topic": "t"}]"#
        let failure = try site.apply("\(Self.shop), \(rest)").failure
        #expect(failure?.cause == .refused && failure?.message.hasSuffix("does not list \(part.rawValue)") == true)
        #expect(site.inventory == [] && site.notes == 0)
    }

    @Test func whatIsNoLongerManagedIsNeitherChangedNorDeleted() throws {
        let site = try SiteScene()
        let policy = Self.policy.replacing("events:PutEvents", with: "sqs:SendMessage")
        let state = #""buses": [{"Name": "b"}], "queues": [{"QueueName": "q", "Attributes": {"Policy": \#(policy)}}]"#
        try site.converge(state)
        site.manage = [.buses, .queues]
        #expect(try site.apply(state).failure?.cause == .refused)
        site.manage = [.queues]
        #expect(
            try site.apply(#""queues": [{"QueueName": "q"}]"#).kept == [
                "bus b: uplink.fleet.manage does not list buses"
            ]
        )
        #expect(site.queue("q")?.attributes.policy != nil)
    }

    @Test func secretsComeFromTheEdgeAndAppearNowhere() throws {
        let site = try SiteScene()
        let secrets = site.secrets
        site.secrets = [:]
        #expect(try site.apply(Self.shop).failure?.message == "source till: the secret till: No such file")
        #expect(site.inventory == Self.inventory.filter { $0 != "source till" })
        site.secrets = secrets
        try site.converge(Self.shop)
        site.secrets["till"] = "the-second-secret-of-the-till"
        try site.converge(Self.shop)
        let key = try #require(site.node.webhookSources.table.keys(of: site.account).first)
        #expect(site.node.webhookSources.hasSecret("the-second-secret-of-the-till", at: key))
        site.secrets["till"] = String(repeating: "secret-of-the-till", count: 100)
        let failure = try #require(try site.apply(Self.shop).failure)
        let shown = site.audit.map { JSONValue.object($0).text }.joined() + failure.message
        #expect(shown.contains("RotateSourceSecret") && !shown.contains("secret-of-the-till"))
    }

    @Test func aStateThatNoTemplateRendersIsRefused() throws {
        let site = try SiteScene()
        let stranger = try #require(AccountID("444455556666"))
        let changes: [(inout DesiredResource) -> Void] = [
            { $0.account = stranger }, { $0.fields["Secret"] = "a-literal-secret-of-the-till" },
            { $0.fields["Secret"] = "${secret.../node.key}" }, { $0.name = SiteScene.busARN }, { $0.region = "a/b" },
        ]
        for change in changes {
            var state = try site.state(Self.shop)
            change(&state.resources[state.resources.count - 1])
            #expect(try site.apply(state).failure?.cause == .refused)
        }
        #expect(site.inventory == [])
    }

    @Test func aDenyStopsTheStateAndNothingIsDeleted() throws {
        let site = try SiteScene()
        try site.converge(#""queues": [{"QueueName": "old"}]"#)
        let deny = """
            {"Version": "2012-10-17", "Statement": [{"Sid": "no", "Effect": "Deny", "Principal": "*",
            "Action": "events:PutRule", "Resource": "arn:aws:events:us-east-1:111122223333:rule/*"}]}
            """
        try site.call("events:PutPermission", #"{"Policy": \#(JSONValue.string(deny).text)}"#)
        let failure = try #require(try site.apply(Self.rule(targets: [])).failure)
        #expect(failure.cause == .lasting && failure.line == 7 && failure.message.contains("explicit deny"))
        #expect(site.inventory == ["policy default", "queue old"] && site.notes == 1)
        #expect(site.audit.last?["errorCode"] != nil)
    }

    @Test(arguments: [true, false]) func aDenyThatTheSiteAddsToAPolicyIsNeverRemoved(isOfBus: Bool) throws {
        let (action, resource) =
            isOfBus ? ("events:PutEvents", SiteScene.busARN + "b") : ("sqs:SendMessage", SiteScene.queueARN + "q")
        func policy(denying accounts: String...) -> String {
            let statements = accounts.map {
                #"{"Sid": "s\#($0)", "Effect": "Deny", "Principal": {"AWS": "arn:aws:iam::44445555666\#($0):root"}, "#
                    + #""Action": "\#(action)", "Resource": "\#(resource)"}"#
            }
            return #"{"Version": "2012-10-17", "Statement": [\#(statements.joined(separator: ","))]}"#
        }
        func state(_ policy: String) -> String {
            isOfBus
                ? #""buses": [{"Name": "b", "Policy": \#(policy)}]"#
                : #""queues": [{"QueueName": "q", "Attributes": {"Policy": \#(policy)}}]"#
        }
        let site = try SiteScene()
        try site.converge(state(policy(denying: "0")))
        try site.converge(state(policy(denying: "1")))
        let changed = #""Policy": \#(JSONValue.string(policy(denying: "1", "2")).text)"#
        if isOfBus {
            try site.call("events:PutPermission", #"{"EventBusName": "b", \#(changed)}"#)
            #expect(try site.apply("").kept.contains("policy of bus b: its policy has a Deny that was added on site"))
        } else {
            try site.call("SetQueueAttributes", queue: "q", #""Attributes": {\#(changed)}"#)
            #expect(try site.apply(#""queues": [{"QueueName": "q"}]"#).failure != nil)
        }
        #expect(try site.apply(state(policy(denying: "1"))).failure?.message.contains("added on site") == true)
        try site.converge(state(policy(denying: "1", "2")))
        try site.converge(state(policy(denying: "1")))
    }

    @Test func aTargetThatWouldLoseItsEventsFails() throws {
        let site = try SiteScene()
        let missing = try site.apply(Self.rule(targets: ["q"])).failure
        #expect(
            missing?.message.hasSuffix(":q is neither in the template nor on the edge") == true && site.inventory == []
        )
        let policy = Self.policy.replacing("events:PutEvents", with: "sqs:SendMessage")
        let queue = #", "queues": [{"QueueName": "q", "Attributes": {"Policy": \#(policy)}}]"#
        let refused = try site.apply(Self.rule(targets: ["q"]) + queue).failure
        #expect(refused?.cause == .lasting && refused?.message.hasPrefix("target default/up/q: ") == true)
        try site.converge(Self.rule(targets: ["q"]) + #", "queues": [{"QueueName": "q"}]"#)
    }

    /// Events of other cells wait while the bus has no policy.
    @Test func aBusGetsItsFirstPolicyOnlyWithAllItsRules() throws {
        let site = try SiteScene()
        let failing = Self.shop.replacing(#""Id": "w","#, with: #""Id": "w", "InputPath": "none","#)
        #expect(try site.apply(failing).failure?.message.hasPrefix("target sales/up/w: ") == true)
        #expect(site.inventory.contains("rule up") && !site.inventory.contains("policy sales"))
    }

    @Test func aQuotaApplies() throws {
        let site = try SiteScene()
        site.settings.router.quotas.queuesPerAccount = 1
        let failure = try site.apply(#""queues": [{"QueueName": "a"}, {"QueueName": "b"}]"#).failure
        #expect(failure?.message.hasPrefix("queue b: CreateQueue: ") == true)
        #expect(site.inventory == ["queue a"] && site.notes == 1)
    }

    @Test func aFullRuleExchangesItsTargets() throws {
        let site = try SiteScene()
        for name in "abcdexy" { try site.call("sqs:CreateQueue", #"{"QueueName": "\#(name)"}"#) }
        try site.converge(Self.rule(targets: ["a", "b", "c", "d", "e"]))
        try site.converge(Self.rule(targets: ["a", "b", "c", "x", "y"]))
        let rule: [String] = site.inventory.filter { !$0.hasPrefix("queue ") }
        #expect(rule == ["rule up"] + ["a", "b", "c", "x", "y"].map { "target \($0)" })
    }

    @Test func aFullDiskFailsForNow() throws {
        let site = try SiteScene()
        #expect(site.inventory == [])
        site.store.faults.isFull = true
        #expect(try site.apply(Self.shop).failure?.cause == .passing)
        site.store.faults.isFull = false
        try site.converge(Self.shop)
    }

    @Test func anAccountThatHasLeftIsNotTouched() throws {
        let site = try SiteScene()
        try site.converge(Self.shop)
        site.node.router.host([])
        #expect(try site.apply(Self.shop).failure?.cause == .refused)
        try site.converge("")
        site.node.router.host([site.account])
        #expect(site.inventory == Self.inventory)
        try site.converge("")
        #expect(site.inventory == [])
    }

    @Test func aPausedAccountFailsForNow() throws {
        let site = try SiteScene()
        try site.converge(Self.shop)
        site.node.router.note(.purge, of: site.account) { _ in }
        site.shard.run()
        #expect(try site.apply(Self.shop).failure?.cause == .passing)
        #expect(try site.apply("").kept.contains("queue work: its account is moving"))
        #expect(site.notes == Self.inventory.count)
    }

    @Test func statesApplyInTheirOrder() throws {
        let site = try SiteScene()
        site.begin(try site.state(Self.shop))
        try site.converge(#""queues": [{"QueueName": "last"}]"#)
        #expect(site.inventory == ["queue last"])
    }

    @Test func theLargestStateConverges() throws {
        let site = try SiteScene()
        let queues = (0..<FleetTemplate.maximumResources).map { #"{"QueueName": "q\#($0)"}"# }
        for _ in 0..<2 { try site.converge(#""queues": [\#(queues.joined(separator: ","))]"#) }
        #expect(site.inventory.count == queues.count)
    }

    /// After a crash at any write, the edge can finish or undo its state, and has forgotten nothing that it made.
    @Test(arguments: [("", shop), (shop, "")])
    func aCrashAtAnyStepLeavesNothingBehind(before: String, interrupted: String) throws {
        let first = try SiteScene()
        try first.converge(before)
        var disks: [MemoryStore.Image] = []
        first.store.replicate = { disk, done in
            disks.append(disk)
            done()
        }
        try first.converge(interrupted)
        #expect(disks.count >= 2 * Self.inventory.count)
        for disk in disks {
            for after in [interrupted, before] {
                let site = try SiteScene(disk)
                site.shard.advance(by: .seconds(60))
                try site.converge(after)
                #expect(site.inventory == (after.isEmpty ? [] : Self.inventory) && site.notes == site.inventory.count)
            }
        }
    }
}
