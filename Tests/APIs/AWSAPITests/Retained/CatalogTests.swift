import EventModel
import Router
import SansIO
import Simulation
import Testing

/// docs/reference/catalog.md
@Suite struct CatalogTests {
    typealias Kind = CatalogScene.Kind

    private let orders = [
        "{'total':5,'mail':'canary@example.com','items':[{'sku':'a'},{'sku':'b'}],'stock':{'sku-1001':1,'sku-1002':2}}",
        "{'total':50,'mail':null,'items':[],'stock':{},'coupon':'x'}",
    ]

    @Test(arguments: [false, true]) func theListHasWhatMayBeSubscribedTo(hasTwoCells: Bool) throws {
        let api = try CatalogScene(hasTwoCells: hasTwoCells)
        func listed(_ fields: String = "") throws -> [String?] {
            try api.scene.must("inspect:ListCatalog", fields, by: .other).items("buses").map { $0["bus"]?.string }
        }
        #expect(try listed() == [])
        for kind in Kind.allCases {
            #expect(api.text("DescribeCatalog", kind).hasPrefix("AccessDenied"))
            try api.share(kind)
        }
        #expect(try listed() == [api.arn(.classic), api.arn(.retained)])
        #expect(try listed("'search':'oRDER'") == [api.arn(.retained)])
        try api.share(.classic, adding: "'Effect':'Deny','Action':'events:PutTargets'")
        #expect(try listed() == [api.arn(.retained)])
        api.scene.enforce([
            AccessScene.guardrail("g", "'Action':'events:CreateSubscriber','Resource':'*'", on: [.other])
        ])
        #expect(try listed() == [])
    }

    @Test func aCellThatIsDownIsNamed() throws {
        let api = try CatalogScene()
        try api.share(.retained)
        api.scene.machines[0].crash()
        let list = try api.scene.must("inspect:ListCatalog", "", by: .other)
        #expect(list.items("buses").isEmpty && list.items("silentCells").map { $0["cell"] } == ["c0"])
    }

    @Test(arguments: Kind.allCases) func fieldsHaveTypesAndPresence(kind: Kind) throws {
        let api = try CatalogScene()
        try api.share(kind)
        try api.publish(orders, to: kind)
        try api.publish(["{}"], as: "menu", to: kind)
        let catalog = try api.describe(kind, ",'schemas':true")
        let types = catalog.items("types")
        try #require(types.map { $0["detailType"] } == ["menu", "order"])
        let expected = [
            "coupon string 0.5", "items array 1.0", "items[] object 0.5", "items[].sku string 0.5",
            "mail string|null 1.0",
            "stock object 1.0", "stock.* number 0.5", "total number 1.0",
        ]
        #expect(types[1].detailFields == expected)
        #expect(types[1]["eventsPerHour"]?.double == 120)
        let age = api.scene.cell(of: .owner).router.clock.wall.milliseconds - Int64(types[1]["lastSeen"]?.integer ?? 0)
        #expect((0..<60_000).contains(age))
        #expect(JSONValue.object(catalog).text.contains("canary") == (kind == .retained))
        let detail = try JSONValue(parsing: types[1]["schema"]?.string ?? "").object?["properties"]?.object?["detail"]?
            .object
        #expect(detail?["required"]?.text == #"["total","mail","items","stock"]"#)
        #expect(detail?["properties"]?.object?["stock"]?.object?["additionalProperties"]?.object?["type"] == "number")
        #expect(try api.describe(kind, ",'detailType':'menu'").items("types").count == 1)
    }

    @Test(arguments: [
        "'Condition':{'StringEquals':{'busbar:Member':'detail.mail'}}",
        "'Condition':{'StringEquals':{'events:detail-type':'salary'}}",
        #"'Condition':{'StringEquals':{'busbar:EventPattern':'{\'detail\':{\'total\':[5]}}'}}"#, nil,
    ])
    func whatIsWithheldAppearsNowhereAndDecidesNoMatch(denial: String?) throws {
        let api = try CatalogScene()
        try api.share(.retained)
        try api.publish([orders[0]], as: "salary", to: .retained)
        try api.publish([orders[1]], to: .retained)
        let probe = ",'schemas':true,'pattern':" + PipeScene.quoted("{'detail':{'mail':[{'prefix':'can'}]}}")
        #expect(try api.describe(.retained, probe).items("types").map { $0["matches"] } == [0, 1])
        if let denial {
            try api.share(.retained, adding: "'Effect':'Deny','Action':'events:CreateSubscriber',\(denial)")
        } else {
            let condition = "'Condition':{'StringEquals':{'events:detail-type':'salary'}}"
            api.scene.enforce([
                AccessScene.guardrail("g", "'Action':'events:PutEvents','Resource':'*',\(condition)", on: [.owner])
            ])
        }
        let seen = try api.describe(.retained, probe)
        #expect(!JSONValue.object(seen).text.contains("canary") && seen["events"] == .array([]))
        #expect(Set(seen.items("types").map { $0["matches"]?.integer }) == [0])
    }

    @Test func aClassicBusIsOnlyForWhoMayHaveEveryEvent() throws {
        let api = try CatalogScene()
        try api.share(
            .classic,
            adding: "'Effect':'Deny','Action':'events:PutRule','Condition':{'StringEquals':{'events:source':'hr'}}"
        )
        #expect(try api.scene.must("inspect:ListCatalog", "", by: .other).items("buses").count == 1)
        #expect(api.text("DescribeCatalog", .classic).contains("every event"))
        try api.share(.classic)
        #expect(api.text("DescribeCatalog", .classic, ",'pattern':'{}'").contains("keeps no events"))
    }

    @Test func aLongLogIsSampledOverItsWholeLength() throws {
        let api = try CatalogScene(hasTwoCells: false)
        try api.publish(Array(repeating: "{}", count: 800), as: "early", to: .retained)
        api.scene.wait(60)
        let middle = api.scene.cell(of: .owner).router.clock.wall.milliseconds / 1_000 - 1
        try api.publish(Array(repeating: "{}", count: 3_200), to: .retained)
        let all = ",'pattern':" + PipeScene.quoted("{'source':['hr']}")
        let types = try api.describe(.retained, all, by: .owner).items("types")
        let sum = { (name: String) in types.reduce(0) { $0 + ($1[name]?.integer ?? 0) } }
        #expect(types.count == 2 && sum("sampled") <= 3_200 && (3_999...4_001).contains(sum("estimatedMatches")))
        #expect(try api.describe(.retained, ",'from':\(middle)", by: .owner).items("types").count == 1)
    }

    @Test func aClassicBusParsesFewEventsAndForgetsItsFormerSelf() throws {
        let api = try CatalogScene(hasTwoCells: false)
        func types() throws -> [JSONObject] { try api.describe(.classic, by: .owner).items("types") }
        try api.publish(Array(repeating: "{'total':1}", count: 100), to: .classic)
        #expect(try types().first?["sampled"]?.integer == SampledShapes.firstSamples)
        api.scene.wait(60)
        try api.publish(["{'amount':1}", "{'sum':1}"], to: .classic)
        #expect(try types().first?.detailFields == ["amount number 0.0476", "total number 0.9523"])
        try api.scene.must("events:DeleteEventBus", "'Name':'b'")
        try api.scene.must("events:CreateEventBus", "'Name':'b'")
        #expect(try types().isEmpty)
        api.scene.wait(1)
        try api.publish(["{'new':true}"], to: .classic)
        #expect(try types().first?.detailFields == ["new boolean 1.0"])
    }

    @Test(arguments: Kind.allCases) func samplesNameTheSubscribersThatTheyWouldBreak(kind: Kind) throws {
        let api = try CatalogScene(hasTwoCells: false)
        let large = "[{'numeric':['>',1000]}]"
        let patterns = [
            "large": "{'detail':{'total':\(large)}}", "coupons": "{'detail':{'coupon':['x']}}",
            "menus": "{'detail-type':['menu'],'detail':{'total':[1]}}",
            "free": "{'detail':{'total':[{'exists':false}]}}",
            "ready": "{'detail':{'$or':[{'total':\(large)},{'amount':\(large)}]}}",
            "any": "{'detail':{'total':[{'exists':true}]}}",
        ]
        try api.publish(["{'total':5,'id':'a'}", "{'total':6,'id':'b','coupon':'x'}"], to: kind)
        for (name, pattern) in patterns.sorted(by: { $0.key < $1.key }) { try api.subscribe(name, pattern, on: kind) }
        try api.subscribe(
            "ids",
            nil,
            reading: "$exists($events.Data.detail.total) ? $events.Data.detail.id : 0",
            on: kind
        )
        let cases: [(samples: String, broken: [String])] = [
            (CatalogScene.samples("{'total':1,'id':'c','more':1}"), []),
            (
                CatalogScene.samples("{'total':1,'id':'c'}", "{'amount':1,'id':'c'}"),
                ["any detail.total", "large detail.total"]
            ),
            (CatalogScene.samples("{'total':'1','id':'c'}"), ["large detail.total", "ready detail.total"]),
            (CatalogScene.samples("{'total':1,'id':null,'coupon':7}"), ["coupons detail.coupon", "ids detail.id"]),
            (CatalogScene.samples("{'total':1,'id':'c','coupon':null}"), []),
            (CatalogScene.samples("{'price':1}", as: "menu"), ["menus detail.total"]),
            (CatalogScene.samples("{}", as: "refund"), []),
        ]
        for (samples, broken) in cases { #expect(try api.broken(kind, samples) == broken, "\(samples)") }
    }

    @Test(arguments: Kind.allCases) func aPublisherOfAnotherAccountGetsOnlyTheNumber(kind: Kind) throws {
        let api = try CatalogScene()
        try api.publish(["{'total':5}"], to: kind)
        try api.subscribe("secret", "{'detail':{'total':[5]}}", on: kind)
        #expect(api.text("TestEvents", kind, CatalogScene.samples("{}")).hasPrefix("AccessDenied"))
        try api.share(
            kind,
            adding:
                "'Effect':'Allow','Action':'events:PutEvents','Condition':{'StringEquals':{'events:detail-type':'order'}}"
        )
        #expect(
            api.text("TestEvents", kind, CatalogScene.samples("{}"))
                == #"{"bus":"\#(api.arn(kind))","broken":1,"newTypes":[]}"#
        )
        #expect(api.text("TestEvents", kind, CatalogScene.samples("{}", as: "menu")).hasPrefix("AccessDenied"))
        for samples in [",'events':[]", ",'events':['{']", ",'events':['{}']", CatalogScene.samples("[]")] {
            #expect(api.text("TestEvents", kind, samples).hasPrefix("Validation"), "\(samples)")
        }
    }

    @Test func aGrantReliesOnFieldsToo() throws {
        let api = try CatalogScene()
        let condition = #"'Condition':{'StringNotEquals':{'busbar:EventPattern':'{\'detail\':{\'land\':[\'fr\']}}'}}"#
        try api.share(.retained, adding: "'Effect':'Deny','Action':'events:CreateSubscriber',\(condition)")
        try api.subscribe("partner", nil, reading: "$events.Data.detail.total", on: .retained, by: .other)
        try api.publish(["{'total':5,'land':'de'}", "{'total':5,'land':'fr'}"], to: .retained)
        #expect(try api.broken(.retained, CatalogScene.samples("{'total':5,'land':'it'}")) == [])
        #expect(
            try api.broken(.retained, CatalogScene.samples("{'total':5,'country':'fr'}")) == ["partner detail.land"]
        )
        #expect(try api.broken(.retained, CatalogScene.samples("{'sum':5,'land':'fr'}")) == ["partner detail.total"])
        #expect(try api.broken(.retained, CatalogScene.samples("{'sum':5,'land':'de'}")) == [])
    }

    @Test(arguments: Kind.allCases) func bothNamesArraysAndNumberedKeysAreChecked(kind: Kind) throws {
        let api = try CatalogScene(hasTwoCells: false)
        try api.publish(["{'total':5,'amount':5,'vip':false,'codes':{'200':1}}"], to: kind)
        try api.subscribe("both", "{'detail':{'$or':[{'total':[9]},{'amount':[9]}]}}", on: kind)
        try api.subscribe("codes", "{'detail':{'codes':{'200':[7]}}}", on: kind)
        try api.subscribe("vip", "{'detail':{'$or':[{'total':[9]},{'vip':[true]}]}}", on: kind)
        try api.subscribe("double", nil, reading: "$events.Data.detail.(total * 2)", on: kind)
        try api.subscribe("either", nil, reading: "$events.Data.detail.($exists(amount) ? amount : total)", on: kind)
        let cases: [(fields: String, broken: [String])] = [
            ("'amount':1,'codes':{'200':1}", ["double", "vip"]),
            ("'codes':{'200':1}", ["both", "double", "either", "vip"]),
            ("'total':[1,2],'codes':{'200':1}", ["double", "either"]), ("'total':1,'codes':{'404':1}", ["codes"]),
        ]
        for (fields, broken) in cases {
            let found = try api.broken(kind, CatalogScene.samples("{'vip':false,\(fields)}"))
            #expect(found.map { String($0.prefix { $0 != " " }) } == broken, "\(fields)")
        }
    }

    @Test func theCheckTellsNothingOfWhatAGrantWithholds() throws {
        let api = try CatalogScene()
        let deny = "'Effect':'Deny','Action':'events:CreateSubscriber','Condition':"
        try api.share(
            .retained,
            adding: "'Effect':'Allow','Action':'events:PutEvents'",
            deny + "{\(GrantScene.hiding("'detail.mail'"))}",
            deny + "{\(GrantScene.only("{'detail':{'land':['fr']}}"))}"
        )
        try api.publish(["{'land':'fr','mail':'m','total':1}"], to: .retained)
        try api.publish(["{'land':'de'}"], as: "salary", to: .retained)
        try api.subscribe("probe", "{'detail':{'mail':['x']}}", on: .retained, by: .other)
        try api.subscribe("mails", "{'detail':{'mail':['x']}}", on: .retained)
        try api.subscribe("totals", "{'detail':{'total':[2]}}", on: .retained)
        let (withoutMail, withoutBoth) = (
            CatalogScene.samples("{'land':'fr','total':1}"), CatalogScene.samples("{'land':'fr'}")
        )
        #expect(try api.broken(.retained, withoutMail) == ["mails detail.mail"])
        #expect(api.text("TestEvents", .retained, withoutMail).contains(#""broken":0"#))
        #expect(api.text("TestEvents", .retained, withoutBoth).contains(#""broken":1"#))
        #expect(api.text("TestEvents", .retained, CatalogScene.samples("{}", as: "salary")).contains("salary"))
    }

    @Test func theCheckTellsNothingOfTypesThatAClassicBusWithholds() throws {
        let api = try CatalogScene()
        try api.share(
            .classic,
            adding: "'Effect':'Allow','Action':'events:PutEvents'",
            "'Effect':'Deny','Action':'events:PutRule','Condition':{'StringEquals':{'events:detail-type':'salary'}}"
        )
        for type in ["order", "salary"] {
            try api.publish(["{}"], as: type, to: .classic)
            #expect(
                api.text("TestEvents", .classic, CatalogScene.samples("{}", as: type)).contains(type)
                    == (type == "salary")
            )
        }
    }
}
