import AWSWire
import Accounting
import Archiving
import Assembly
import EventModel
import MemoryPorts
import Router
import SansIO
import Testing

@Suite struct ArchiveSearchTests {
    private let keys = KeyScene()
    private var scene: DenyScene { keys.base }
    private var bus: String { scene.arn("events", "event-bus/b") }

    private static func event(_ id: String, minute: Int = 0, detail: String = "{}") -> String {
        let time = CivilTime(Timestamp(milliseconds: Int64(minute) * 60_000)).iso8601
        return #"{"version":"0","id":"\#(id)","detail-type":"t","source":"s","account":"111122223333","#
            + #""time":"\#(time)","region":"us-east-1","resources":[],"detail":\#(detail)}"#
    }

    private func add(_ events: [String]) {
        let address = ArchiveAddress(region: scene.region, account: scene.api.accounts[0], name: "a")
        scene.parts.archives.importEvents(events.map { Array($0.utf8)[...] }, firstLine: 1, into: address) {
            #expect($0 == .success(events.count))
        }
        scene.api.shard.run()
    }

    private func page(_ fields: String) throws -> JSONObject {
        try #require(try scene.call("inspect:SearchArchive", "'archive':'a',\(fields)", asRoot: false).get())
    }

    private func pages(_ fields: String) throws -> [JSONObject] {
        var pages = [try page(fields)]
        while let cursor = pages.last?["cursor"]?.string, pages.count < 100 {
            pages.append(try page("\(fields),'after':'\(cursor)'"))
        }
        return pages
    }

    private func ids(_ pages: [JSONObject]) throws -> [String] {
        try pages.flatMap { $0["events"]?.array ?? [] }.compactMap {
            try JSONValue(parsing: $0.string ?? "").object?["id"]?.string
        }
    }

    private func error(_ fields: String = "'limit':1") -> String {
        scene.error("inspect:SearchArchive", "'archive':'a',\(fields)")
    }

    @Test func fieldsPatternsAndPeriodsSelectEvents() throws {
        let details = [#"{"o":{"n":17}}"#, #"{"o":{"n":"17"},"k":"a=b"}"#, #"{"o":[{"n":18}],"k":"1e999"}"#]
        add(details.enumerated().map { Self.event("e\($0)", minute: $0, detail: $1) })
        for (fields, expected) in [
            ("'fields':['o.n=17']", "e0 e1"), ("'fields':['detail.o.n=17','o.n=18','source=s']", "e0 e1 e2"),
            ("'fields':['o.n=17','k=a=b']", "e1"), ("'fields':['k=1e999']", "e2"), ("'fields':['id=e0']", "e0"),
            (#"'pattern':'{\'detail\':{\'k\':[{\'prefix\':\'a\'}]}}'"#, "e1"), ("'from':60,'before':120", "e1"),
            ("'fields':['k=']", ""),
        ] {
            #expect(try ids(pages(fields)).joined(separator: " ") == expected, "\(fields)")
        }
    }

    @Test func anEventIsFoundBeforeItsBlockIsWritten() throws {
        scene.root("events:PutEvents", "'Entries':[{\(DenyScene.event),'EventBusName':'b'}]")
        #expect(try ids(pages("'fields':['source=s']")).count == 1)
    }

    @Test func pagesHaveEachMatchOnce() throws {
        let padding = String(repeating: "x", count: 30_000)
        add((0..<40).map { Self.event("e\($0)", minute: $0 / 3, detail: #"{"k":\#($0 % 2),"p":"\#(padding)"}"#) })
        let found = try pages("'fields':['k=1'],'limit':3")
        #expect(try ids(found) == (0..<20).map { "e\(2 * $0 + 1)" })
        #expect(found.compactMap { $0["searched"]?.integer }.reduce(0, +) == 40)
        #expect(found[0]["reached"] == 60_000 && found.last?["reached"] == nil)
    }

    @Test func aLateEventHidesNoOther() throws {
        add((1...3).map { Self.event("e\($0)", minute: $0) })
        let cursor = try #require(try page("'limit':2")["cursor"]?.string)
        add([Self.event("late")])
        #expect(try ids([page("'after':'\(cursor)'")]) == ["late", "e1", "e2", "e3"])
    }

    @Test func theLargestEventsBoundTheScanAndTheResponse() throws {
        let detail = #"{"p":"\#(String(repeating: "x", count: 1 << 20))"}"#
        add((0..<7).map { Self.event("e\($0)", minute: $0, detail: detail) })
        let none = try pages("'fields':['k=1']")
        #expect(none.map { $0["searched"] } == [5, 2] && none[0]["events"] == .array([]))
        #expect(try ids([page("'fields':['source=s']")]) == ["e0"])
    }

    @Test func aCostlyEventIsCountedAndPassed() throws {
        let many = Array(repeating: "1", count: 20_000).joined(separator: ",")
        add([Self.event("costly", detail: #"{"k":[\#(many)]}"#), Self.event("plain", detail: #"{"k":"7"}"#)])
        let values = (0..<200).map { #"\'\#($0)\'"# }.joined(separator: ",")
        let found = try pages(#"'pattern':'{\'detail.k\':[\#(values)]}'"#)
        #expect(try ids(found) == ["plain"] && found[0]["undecided"] == 1)
    }

    @Test func aCursorBelongsToItsSearch() throws {
        add((0..<3).map { Self.event("e\($0)") })
        let cursor = try #require(try page("'limit':1")["cursor"]?.string)
        let wrong = "cursor of an earlier response"
        for forged in ["x", "___", "1.1.1", "_-1_0_0", cursor + "0", cursor.replacing("_1_", with: "_2_")] {
            #expect(error("'after':'\(forged)'").contains(wrong), "\(forged)")
        }
        for other in ["'from':0", "'before':60", "'fields':['source=s']"] {
            #expect(error("\(other),'after':'\(cursor)'").contains(wrong), "\(other)")
        }
        #expect(error("'after':'\(cursor)'") == "")
        scene.root("events:DeleteArchive", "'ArchiveName':'a'")
        #expect(error().contains("does not exist"))
        scene.root("events:CreateArchive", "'ArchiveName':'a','EventSourceArn':'\(bus)'")
        #expect(error("'after':'\(cursor)'").contains(wrong))
    }

    @Test func badInputIsNamed() {
        let many = (0...16).map { "'k=\($0)'" }.joined(separator: ",")
        for (fields, text) in [
            ("'fields':['k']", "FIELD=VALUE"), ("'fields':['=1']", "FIELD=VALUE"), ("'fields':[\(many)]", "at most 16"),
            ("'pattern':'{'", "not valid"), ("'pattern':'{}','fields':['k=1']", "either"),
            ("'from':5,'before':5", "before its end"), ("'field':'k=1'", "Unknown field"),
        ] {
            #expect(error(fields).contains(text), "\(fields)")
        }
        let foreign = scene.arn("events", "archive/a", of: "444455556666")
        #expect(scene.error("inspect:SearchArchive", "'archive':'\(foreign)'").contains("of your account"))
    }

    @Test func aSearchNeedsTheRightToReplay() {
        let allow = { (actions: String) in
            scene.permit("{'Effect':'Allow','Action':[\(actions)],'Resource':'\(scene.arn("events", "archive/a"))'}")
        }
        allow("'busbar:SearchArchive','events:DescribeArchive'")
        #expect(error().contains("events:StartReplay"))
        allow("'busbar:SearchArchive','events:DescribeArchive','events:StartReplay'")
        #expect(error() == "")
    }

    /// Counts and cursors would reveal a hidden field as well as events do, so there is no response at all.
    @Test(arguments: [true, false]) func aCallerWithHiddenFieldsLearnsNothing(byBusPolicy: Bool) throws {
        add((0..<2).map { Self.event("e\($0)", detail: #"{"card":"4111"}"#) })
        let cursor = try #require(try page("'limit':1")["cursor"]?.string)
        let hiding =
            "'Action':'busbar:TailEvents','Resource':'\(bus)','Condition':{'StringEquals':{'busbar:Member':'detail.card'}}"
        if byBusPolicy {
            let policy = "{'Statement':[{'Effect':'Deny','Principal':'*',\(hiding)}]}".replacing("'", with: #"\'"#)
            scene.root("events:PutPermission", "'EventBusName':'b','Policy':'\(policy)'")
        } else {
            scene.deny(hiding)
        }
        let errors = Set(["'fields':['card=4111']", "'fields':['card=0']", "'after':'\(cursor)'"].map { error($0) })
        #expect(errors.count == 1 && errors.first?.contains("hides fields") == true)
    }

    @Test func anEncryptedArchiveNeedsItsKey() {
        let keys = KeyScene()
        let search = { keys.base.call("inspect:SearchArchive", "'archive':'a'", asRoot: false) }
        keys.root("events:UpdateArchive", "'ArchiveName':'a','KmsKeyIdentifier':'\(keys.key)'")
        keys.root("events:PutEvents", "'Entries':[{\(DenyScene.event),'EventBusName':'b'}]")
        #expect((try? search().get())?["events"]?.array?.count == 1)
        keys.base.deny("'Action':'kms:Decrypt','Resource':'\(keys.key)'")
        #expect(keys.base.error("inspect:SearchArchive", "'archive':'a'").contains("kms:Decrypt"))
        keys.kms("DisableKey")
        #expect(keys.code("inspect:SearchArchive", "'archive':'a'") == "IllegalStatusException")
    }

    @Test func damageIsReported() throws {
        scene.api.store.faults.archiveDamage = ["a block is corrupt"]
        #expect(try page("'limit':1")["isDamaged"] == true)
    }

    @Test func anAccountRunsFourSearchesAtATime() {
        var successes = 0
        for _ in 0..<5 {
            scene.begin("inspect:SearchArchive", "'archive':'a'", asRoot: false) {
                if case .success = $0 { successes += 1 }
            }
        }
        #expect(scene.router.ledger.memory.bytes(for: .responses) == 4 * (6 << 20))
        scene.api.shard.advance(by: .seconds(1))
        #expect(successes == 5)
    }
}
