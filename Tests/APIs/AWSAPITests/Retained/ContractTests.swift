import EventModel
import SansIO
import Testing

/// A publisher changes a field on which subscribers rely.
@Suite struct ContractTests {
    private static let onTotal = "{'detail-type':['order'],'detail':{'total':[{'numeric':['>',9]}]}}"

    private static func expression(_ text: String) -> String {
        ",'Transformer':{'Type':'JSONATA','JsonataConfiguration':{'Expression':'{% \(text) %}'}}"
    }

    private func listen(_ scene: AccessScene) throws {
        for party in GrantScene.Party.allCases {
            try scene.createQueue("notices", of: party)
            let pattern = GrantScene.quoted("{'source':['aws.busbar'],'detail-type':['Contract Broken']}")
            try scene.must("events:PutRule", "'Name':'n','EventPattern':\(pattern)", by: party)
            let target = "{'Id':'q','Arn':'\(scene.arn("sqs", "notices", of: party))'}"
            try scene.must("events:PutTargets", "'Rule':'n','Targets':[\(target)]", by: party)
        }
    }

    private func fields(in object: JSONObject?) -> [String] {
        (object?["brokenFields"]?.array ?? []).map { item in
            ["field", "was", "now"].compactMap { item.object?[$0]?.string }.joined(separator: " ")
        }
    }

    /// The states of the health records of the owner, and of the other account.
    private func states(_ scene: AccessScene) throws -> [[String]] {
        try GrantScene.Party.allCases.map { party in
            let records = try scene.must("inspect:ListTargetHealth", "", by: party)["targets"]?.array ?? []
            return records.compactMap { $0.object?["state"]?.string }
        }
    }

    private func status(_ grant: GrantScene, _ name: String) throws -> JSONObject {
        try grant.scene.must("inspect:GetSubscriberStatus", "'subscriber':'\(name)'", by: .other)
    }

    @Test(arguments: [false, true])
    func bothAreToldUntilTheFieldReturnsOrTheSubscriberChanges(hasTwoCells: Bool) throws {
        let grant = try GrantScene(hasTwoCells: hasTwoCells)
        try listen(grant.scene)
        try grant.put("{'total':1}", times: 99)
        let arn = try grant.subscribe("s", GrantScene.filter(Self.onTotal))
        #expect(try status(grant, "s")["lastMatch"] == nil)
        try grant.put("{'total':10}")
        try grant.put("{'amount':10}", times: 19)
        grant.scene.wait(50)
        let matched = try #require(try status(grant, "s")["lastMatch"])
        #expect(try states(grant.scene) == [[], []])

        try grant.put("{'amount':10}")
        grant.scene.wait(50)
        for party in GrantScene.Party.allCases {
            let told = try grant.received("notices", by: party)
            #expect(
                told.count == 1 && told.allSatisfy { $0.contains("'field':'Data.detail.total'") && $0.contains(arn) }
            )
        }
        grant.scene.wait(60)
        for party in GrantScene.Party.allCases { grant.scene.restart(party) }
        grant.scene.wait(20)
        #expect(try states(grant.scene) == [["broken"], ["broken"]])
        let listed = try grant.scene.must("inspect:ListBusSubscribers", "'bus':'b'")["subscribers"]?.array?.first?
            .object
        for view in [listed, try status(grant, "s")] {
            #expect(fields(in: view) == ["Data.detail.total number absent"] && view?["lastMatch"] == matched)
        }
        #expect(try grant.received("notices") + grant.received("notices", by: .owner) == [])

        try grant.put("{'total':1}")
        grant.scene.wait(50)
        #expect(try states(grant.scene) == [[], []])
        try grant.put("{'total':'1'}", times: 20)
        grant.scene.wait(5)
        #expect(fields(in: try status(grant, "s")) == ["Data.detail.total number string"])
        let change = "'SubscriberArn':'\(arn)'" + GrantScene.filter("{'detail':{'total':['1']}}")
        try grant.scene.must("eventbridgev2:UpdateSubscriber", change, by: .other)
        grant.scene.wait(50)
        #expect(try states(grant.scene) == [[], []])
    }

    @Test func onlyWhatASubscriberReliesOnCounts() throws {
        let grant = try GrantScene()
        grant.limit(GrantScene.hiding("'detail.email'"), GrantScene.only("{'detail':{'region':['eu']}}"))
        let (none, afterChange) = ("'id':['none']", "{'detail':{'last':[true]}}")
        let cases: [(fields: String, broken: [String])] = [
            (GrantScene.filter(Self.onTotal), ["Data.detail.total number absent"]),
            (
                GrantScene.filter(afterChange) + Self.expression("$events.Data.detail.items[0].sku"),
                ["Data.detail.items.sku string number"]
            ),
            (GrantScene.filter("{\(none)}") + Self.expression("$events.Data.detail.total"), []),
            (GrantScene.filter("{\(none),'detail':{'total':[7]}}"), []),
            (GrantScene.filter("{'detail':{'$or':[{'total':[7]},{'amount':[7]}]}}"), []),
            (GrantScene.filter(afterChange) + Self.expression("$events.Data.detail.(amount ?? total)"), []),
            (GrantScene.filter("{\(none)}") + Self.expression("$exists($events.Data.detail.total)"), []),
            (GrantScene.filter("{\(none),'detail':{'total':[{'exists':false}]}}"), []),
            (GrantScene.filter("{'detail-type':[{'prefix':'refund'}],'detail':{'total':[7]}}"), []),
            (GrantScene.filter("{'detail':{'note':['sometimes']}}"), []),
            (GrantScene.filter("{'detail':{'email':['hidden']}}"), []),
            (GrantScene.filter("{'detail':{'kept':['in events that it may see']}}"), []),
        ]
        for (index, one) in cases.enumerated() { try grant.subscribe("s\(index)", one.fields) }
        let old = "'region':'eu','total':1,'items':[{'sku':'a'}],'email':'e','kept':'k'"
        try grant.put("{\(old)}")
        try grant.put("{\(old),'note':'n'}", times: 99)
        let new = "'region':'eu','amount':1,'items':[{'sku':1}],'kept':'k'"
        try grant.put("{\(new)}", times: 20)
        grant.scene.wait(5)
        try grant.put("{\(new),'last':true}")
        try grant.put("{'region':'us'}", times: 20)
        grant.scene.wait(10)
        for (index, one) in cases.enumerated() {
            #expect(fields(in: try status(grant, "s\(index)")) == one.broken, "\(one.fields)")
        }
    }

    @Test func onlyTheOwnerIsToldOfAFieldThatAGrantReads() throws {
        let grant = try GrantScene()
        grant.limit(GrantScene.showing("'detail.id'"), GrantScene.only("{'detail':{'region':['eu']}}"))
        try listen(grant.scene)
        try grant.subscribe("s")
        try grant.put("{'region':'us'}", times: 100)
        try grant.put("{'area':'eu'}", times: 20)
        grant.scene.wait(50)
        let told = try grant.received("notices", by: .owner)
        #expect(told.map { $0.contains("'field':'Data.detail.region'") && $0.contains("'readBy':'grant'") } == [true])
        #expect(try grant.received("notices") == [] && fields(in: status(grant, "s")) == [])
        #expect(!grant.text("inspect:ListBusSubscribers", "'bus':'\(grant.bus)'").contains("detail.region"))
        grant.scene.wait(60)
        grant.scene.restart(.owner)
        grant.scene.wait(20)
        #expect(try states(grant.scene) == [["broken"], []])
        grant.limit(GrantScene.only("{'detail':{'area':['none']}}"))
        grant.scene.wait(20)
        #expect(try states(grant.scene) == [[], []])
    }

    @Test(arguments: [false, true])
    func aSubscriptionToAClassicBusIsWatchedToo(hasTwoCells: Bool) throws {
        let grant = try GrantScene(hasTwoCells: hasTwoCells)
        let scene = grant.scene
        try listen(scene)
        try scene.createBus("central", of: .owner)
        try scene.createBus("inbox", of: .other)
        let role = ",'RoleArn':'\(scene.role(of: .other))'"
        try scene.putRule(
            on: "central",
            of: .owner,
            to: scene.arn("events", "event-bus/inbox", of: .other),
            role,
            by: .other
        )
        let place = "'EventBusName':'\(scene.arn("events", "event-bus/central", of: .owner))'"
        try scene.must(
            "events:PutRule",
            "'Name':'r',\(place),'EventPattern':\(GrantScene.quoted(Self.onTotal))",
            by: .other
        )
        func put(_ detail: String, tens: Int) throws {
            let entry = "{'Source':'shop','DetailType':'order','Detail':\(GrantScene.quoted(detail)),\(place)}"
            let entries = repeatElement(entry, count: 10).joined(separator: ",")
            for _ in 0..<tens { try scene.must("events:PutEvents", "'Entries':[\(entries)]") }
            scene.wait(20)
        }
        func described() throws -> JSONObject? {
            let rule = "'rule':'\(scene.arn("events", "rule/central/r", of: .owner))'"
            return try scene.must("inspect:DescribeSubscription", rule, by: .other)["targets"]?.array?.first?.object
        }
        try put("{'total':1}", tens: 9)
        #expect(try described()?["lastMatch"] == nil)
        try put("{'total':10}", tens: 1)
        try put("{'amount':10}", tens: 2)
        #expect(try described()?["lastMatch"] != nil && fields(in: described()) == ["detail.total number absent"])
        for party in GrantScene.Party.allCases {
            #expect(try grant.received("notices", by: party).map { $0.contains("'field':'detail.total'") } == [true])
        }
        scene.restart(.owner)
        #expect(try states(scene) == [["broken"], ["broken"]])
        try put("{'total':1}", tens: 1)
        #expect(try states(scene) == [[], []])
    }
}
