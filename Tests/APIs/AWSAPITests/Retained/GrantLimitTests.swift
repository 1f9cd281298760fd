import EventModel
import SansIO
import Testing

/// What a grant with a pattern or a list of fields lets another account see.
@Suite struct GrantLimitTests {
    private static let whole = ",'Transformer':{'Type':'WITH_METADATA'}"

    @Test func hiddenFieldsGoInEverySpelling() throws {
        let cases: [(given: String, hidden: String?, shown: String?)] = [
            ("{ 'a' : { 'b' : 1 , 'c' : 2.50 } , 'd' : 3 }", "{'a':{'c':2.50},'d':3}", "{'a':{'b':1}}"),
            ("{'a':{'b':1,'b':2},'a':{'b':{'x':[3]}}}", "{'a':{},'a':{}}", "{'a':{'b':1,'b':2},'a':{'b':{'x':[3]}}}"),
            (#"{'\u0061':{'\u0062':1,'c':2}}"#, #"{'\u0061':{'c':2}}"#, #"{'\u0061':{'\u0062':1}}"#),
            ("{'a.b':1,'a.b.c':2,'a.bc':3}", "{'a.bc':3}", "{'a.b':1,'a.b.c':2}"),
            ("{'a':[[{'b':1,'c':2}],7,{'c':3}]}", "{'a':[[{'c':2}],7,{'c':3}]}", "{'a':[[{'b':1}],{}]}"),
            ("[{'a':{'b':1}},5]", "[{'a':{}},5]", "[{'a':{'b':1}}]"),
            ("{'a':'text','z':{'secret':{}}}", "{'a':'text','z':{'secret':{}}}", "{}"),
            ("'a string'", nil, nil),
        ]
        for isHiding in [true, false] {
            let grant = try GrantScene(hasTwoCells: false)
            grant.limit(isHiding ? GrantScene.hiding("'a.b'") : GrantScene.showing("'a.b','a.b.*'"))
            try grant.subscribe("s")
            for (given, hidden, shown) in cases {
                try grant.putRaw(given)
                #expect(try grant.received("s") == [isHiding ? hidden : shown].compactMap(\.self), "\(given)")
            }
            try grant.putRaw("{'a':{'b':1}}", type: "application/octet-stream")
            #expect(try grant.received("s") == [])
        }
    }

    @Test func anEnvelopeStaysOneAndMetadataIsAField() throws {
        let grant = try GrantScene()
        try grant.put("{'total':5,'email':'canary'}")
        let system = ",'EventGroupId':'grouped','DeduplicationId':'digest'"
        try grant.putRaw("{'detail':{'total':6}}", system: system, more: ",'Metadata':{'open':'yes','who':'canary'}")
        func view(_ name: String, _ condition: String, by party: GrantScene.Party = .other) throws -> String {
            grant.limit(condition)
            try grant.subscribe(name, Self.whole, by: party)
            return try grant.received(name, by: party).joined()
        }
        let marks = [
            "'total':5", "'total':6", "'source':'shop'", "'resources':[]", "'open'", "grouped", "digest", "canary",
        ]
        let cases: [(String, [Int])] = [
            (GrantScene.showing("'detail.total'"), [0, 1, 2, 3]),
            (GrantScene.showing("'@metadata.open','@group'"), [2, 3, 4, 5]),
            (GrantScene.hiding("'detail.e*','@metadata.who'"), [0, 1, 2, 3, 4, 5]),
            (GrantScene.hiding("'detail','@metadata','@group'"), [2, 3]),
            (GrantScene.hiding("'source','@metadata'"), [1, 5]),
            (GrantScene.only("{'detail':{'total':[6]}}"), [1, 4, 5, 6, 7]),
            (GrantScene.hiding("'detail'") + ",'StringEquals':{'events:source':'shop'}", [1, 2, 3, 4, 5, 6, 7]),
        ]
        for (index, (condition, expected)) in cases.enumerated() {
            let text = try view("s\(index)", condition)
            #expect(marks.indices.filter { text.contains(marks[$0]) } == expected, "\(condition): \(text)")
        }
        let own = try view("own", GrantScene.showing("'nothing'"), by: .owner)
        #expect(marks.allSatisfy { own.contains($0) }, "\(own)")
    }

    @Test(arguments: [false, true])
    func aChangedGrantHoldsForSubscribersThatWait(hasTwoCells: Bool) throws {
        let grant = try GrantScene(hasTwoCells: hasTwoCells)
        let filters = [("probe", "['x']"), ("absent", "[{'exists':false}]")]
        for (name, values) in filters {
            try grant.subscribe(name, GrantScene.filter("{'detail':{'email':\(values)}}"))
            try grant.subscribe(name, GrantScene.filter("{'detail':{'email':\(values)}}"), by: .owner)
        }
        func counts() throws -> [Int] {
            try grant.put("{'email':'x','region':'eu'}")
            try grant.put("{'email':'x','region':'us'}")
            grant.scene.wait(6)
            return try GrantScene.Party.allCases.flatMap { party in
                try filters.map { try grant.received($0.0, by: party).count }
            }
        }
        #expect(try counts() == [2, 0, 2, 0])
        grant.limit(
            GrantScene.hiding("'detail.email','detail.region'"),
            GrantScene.only("{'detail':{'region':['eu']}}")
        )
        #expect(try counts() == [2, 0, 0, 1])
        grant.limit()
        #expect(try counts() == [2, 0, 2, 0])
    }

    @Test func tailsAndExplanationsShowOnlyWhatIsGranted() throws {
        let grant = try GrantScene()
        grant.limit(GrantScene.hiding("'detail.email'"), GrantScene.only("{'detail':{'region':['eu']}}"))
        try grant.subscribe("s", GrantScene.filter("{'detail':{'$or':[{'email':['canary']},{'total':[1]}]}}"))
        let missed = try grant.put("{'email':'canary','region':'eu','total':2}")
        let matched = try grant.put("{'email':'canary','region':'eu','total':1}")
        let withheld = try grant.put("{'email':'canary','region':'us','total':2}")

        func tail(_ more: String = "") throws -> [Int?] {
            let page = try grant.scene.must(
                "inspect:TailRetainedBus",
                "'bus':'\(grant.bus)','from':1\(more)",
                by: .other
            )
            #expect(!JSONValue.object(page).text.contains("canary"))
            return [page["events"]?.array?.count, page["lost"]?.integer]
        }
        #expect(try tail() == [2, 0])
        #expect(try tail(",'pattern':\(GrantScene.quoted("{'detail':{'email':['canary']}}"))") == [0, 0])

        func reasons(_ event: String?) throws -> [[String]] {
            let fields = "'subscriber':'s'" + (event.map { ",'event':'\($0)'" } ?? "")
            let events = try grant.scene.must("inspect:ExplainSubscriber", fields, by: .other)["events"]?.array ?? []
            return events.map { $0.object?["reasons"]?.array?.compactMap(\.string).sorted() ?? [] }
        }
        let why = [#"Data.detail.email must be "canary", but is absent"#, "Data.detail.total must be 1, but is 2"]
        let cases: [(String?, [[String]])] = [
            (missed, [why]), ("1", [why]), (nil, [why]), (matched, [[]]), (withheld, []), ("3", []), ("4", []),
        ]
        for (event, expected) in cases { #expect(try reasons(event) == expected, "\(event ?? "the latest")") }
    }

    @Test(arguments: [true, false]) func aTailLeavesOutTheKindsThatSubscribersDoNotGet(hasTwoCells: Bool) throws {
        let grant = try GrantScene(hasTwoCells: hasTwoCells)
        try grant.put("{'n':'open'}")
        try grant.put("{'n':'canary'}", type: "internal")
        let isInternal = "'StringEquals':{'events:detail-type':'internal'}"

        func tail(_ statements: String...) throws -> [Bool] {
            let all = ["'Effect':'Allow','Action':'busbar:TailEvents'"] + statements
            let rest = "'Principal':{'AWS':'\(AccessScene.id(.other))'},'Resource':'\(grant.bus)'"
            let policy = PlacementScene.quoted(all.map { "{\($0),\(rest)}" }.joined(separator: ","))
            let input = "'ResourceArn':'\(grant.bus)','PolicyDocument':\(policy)"
            try grant.scene.must("eventbridgev2:PutResourcePolicy", input)
            let page = grant.text("inspect:TailRetainedBus", "'bus':'\(grant.bus)','from':1")
            return ["open", "canary"].map { page.contains($0) }
        }
        let (allow, deny) = (
            "'Effect':'Allow','Action':'events:CreateSubscriber'", "'Effect':'Deny','Action':'events:CreateSubscriber'"
        )
        #expect(try tail() == [true, true])
        #expect(try tail(deny) == [true, true])
        #expect(try tail(allow, "\(deny),'Condition':{\(isInternal)}") == [true, false])
        #expect(try tail("\(deny),'Condition':{\(isInternal)}") == [true, false])
        #expect(try tail("\(allow),'Condition':{'StringEquals':{'events:detail-type':'order'}}") == [true, false])
        #expect(try tail(deny, "\(deny),'Condition':{\(isInternal)}") == [false, false])
    }

    @Test func anExplanationKeepsToTheMetadataThatThePolicyDemands() throws {
        let grant = try GrantScene()
        try grant.subscribe("s", GrantScene.filter("{'tenant':['a']}", scope: "METADATA"))
        try grant.putRaw("{}", more: ",'Metadata':{'tenant':'canary'}")
        #expect(grant.text("inspect:ExplainSubscriber", "'subscriber':'s'").contains("canary"))
        grant.limit(allowedIf: "'StringEquals':{'events:Metadata/tenant':'a'}")
        #expect(grant.text("inspect:ExplainSubscriber", "'subscriber':'s'").contains("\"events\":[]"))
    }

    @Test func aLimitThatCannotBeAppliedIsRefused() throws {
        let grant = try GrantScene(hasTwoCells: false)
        let cases = [
            (GrantScene.only("{'a':1}"), "event pattern is not valid"),
            ("'StringLike':{'busbar:EventPattern':'{}'}", "needs StringEquals or StringNotEquals"),
            ("'Null':{'busbar:Member':'false'}", "needs StringLike"),
            (GrantScene.hiding("'${aws:userid}'"), "no policy variables"),
            (GrantScene.hiding("'a'") + "," + GrantScene.showing("'b'"), "two conditions"),
        ]
        for (condition, text) in cases { #expect(grant.limit(condition).contains(text), "\(condition)") }
        #expect(grant.limit(GrantScene.showing("'a'"), effect: "Allow").contains("only a Deny"))
    }
}
