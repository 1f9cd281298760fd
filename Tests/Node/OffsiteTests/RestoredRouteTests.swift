import AccessReview
import EventModel
import Foundation
import MemoryPorts
import SansIO
import ServiceKit
import StorePorts
import TestSupport
import Testing

@testable import Offsite
@testable import Scheduler

/// What leaves an account after a restore also did so in the latest state. What stays within it goes back.
@Suite struct RestoredRouteTests {
    private static let place = "us-east-1/111111111111"
    private static let own = "arn:aws:sqs:us-east-1:111111111111:q"
    private static let foreign = "arn:aws:sqs:us-east-1:222222222222:q"
    private static let endpoint = "arn:aws:events:us-east-1:111111111111:api-destination/d/1"
    private static let broker = "arn:aws:events:us-east-1:111111111111:mqtt-destination/m"
    private let rule = "rule/\(place)/default/r"

    private struct Outcome {
        let store: MemoryStore
        let notes: String
        let gains: [String]

        func row(_ key: String) throws -> JSONObject {
            try #require(try JSONValue(parsing: store.value(at: key) ?? []).object)
        }
    }

    private static func json(_ text: String) -> [UInt8] { Array(text.replacing("'", with: "\"").utf8) }

    private func store(_ rows: [String: [UInt8]]) throws -> MemoryStore {
        let store = MemoryStore { $0() }
        try store.overwrite(rows.map { ConfigurationChange(key: $0.key, value: $0.value) })
        return store
    }

    private func restore(_ earlier: [String: [UInt8]], over later: [String: [UInt8]]) throws -> Outcome {
        let (rules, result) = (RestoreRules(reader: nil), try store(earlier))
        let latest = try rules.latestState(of: store(later))
        let notes = try rules.carry(latest, into: result).joined(separator: "\n")
        return Outcome(store: result, notes: notes, gains: try rules.change(from: latest, to: result).gains)
    }

    private static func target(_ id: String, _ arn: String, key: Int = 1, _ more: String = "") -> String {
        "{'key':\(key),'id':'\(id)','arn':'\(arn)','definition':{'Arn':'\(arn)'\(more)}}"
    }

    private static func rule(_ targets: String..., pattern: String = "wide", isOn: Bool = true, more: String = "")
        -> [UInt8]
    {
        let head = "'state':'\(isOn ? "ENABLED" : "DISABLED")','createdBy':'111111111111','pattern':'\(pattern)'"
        return json("{\(head),'targets':[\(targets.joined(separator: ","))]\(more)}")
    }

    private static func schedule(to arn: String, input: String, isOn: Bool) -> [UInt8] {
        var schedule = Schedule(expression: "rate(1 minute)", created: .zero)
        schedule.members = ["Target": .object(["Arn": .string(arn), "Input": .string(input)])]
        schedule.isEnabled = isOn
        var progress = ScheduleProgress(after: .zero, offset: 0, anchor: .zero)
        progress.due = isOn ? Timestamp(milliseconds: 60_000) : nil
        return ScheduleRow(schedule, progress: progress, token: nil).value
    }

    /// By its key, each kind of row for a recipient, a filter, and whether it is on.
    private static let kinds: [(key: String, row: @Sendable (String, String, Bool) -> [UInt8])] = [
        ("rule/\(place)/default/r", { rule(target("t", $0), pattern: $1, isOn: $2) }),
        ("rule/\(place)/default/i", { rule(target("t", $0, ",'InputPath':'\($1)'"), isOn: $2) }),
        (
            "rule/\(place)/default/d",
            { rule(target("t", own, ",'DeadLetterConfig':{'Arn':'\($0)'}"), pattern: $1, isOn: $2) }
        ),
        ("schedule/\(place)/default/s", { schedule(to: $0, input: $1, isOn: $2) }),
        (
            "pipe/\(place)/p",
            { json("{'target':'\($0)','parameters':'\($1)','state':'\($2 ? "RUNNING" : "STOPPED")'}") }
        ),
        (
            "pipe/\(place)/e",
            { json("{'enrichment':'\($0)','parameters':'\($1)','state':'\($2 ? "RUNNING" : "STOPPED")'}") }
        ),
        ("event-source-mapping/\(place)/m", { json("{'function':'\($0)','patterns':['\($1)'],'isEnabled':\($2)}") }),
        (
            "subscriber/\(place)/s",
            { json("{'configuration':{'InvokeConfiguration':{'TargetArn':'\($0)'}},'data':'\($1)','isRunning':\($2)}") }
        ),
        (
            "subscriber/\(place)/f",
            {
                json(
                    "{'configuration':{'OnFailureConfiguration':{'Arn':'\($0)'},'Transformer':'\($1)'},'isRunning':\($2)}"
                )
            }
        ),
        ("bus/\(place)/b", { json($2 ? "{'deadLetterConfig':{'Arn':'\($0)'}}" : "{}") }),
        (
            "function/\(place)/f",
            { json($2 ? "{'deployment':{'invokeConfigs':{'live':{'onFailure':'\($0)'}}}}" : "{}") }
        ),
        (
            "function-version/\(place)/f/1",
            { json($2 ? "{'settings':{'DeadLetterConfig':{'TargetArn':'\($0)'}}}" : "{}") }
        ),
    ]

    @Test(arguments: kinds.indices, [own, foreign, endpoint, broker])
    func noLaterChangeOfARouteIsUndoneForAnOutsider(kind: Int, recipient: String) throws {
        let (key, row) = Self.kinds[kind]
        let earlier = [key: row(recipient, "wide", true)]
        let changes = [
            nil, row(recipient, "wide", false), row(recipient, "narrow", true), row(Self.own + "2", "wide", true),
        ]
        for (number, later) in changes.enumerated() {
            let latest = later.map { [key: $0] } ?? [:]
            let outcome = try restore(earlier, over: latest)
            #expect(outcome.gains == [], "change \(number)")
            // The comparison does see what a plain return would give.
            let rules = RestoreRules(reader: nil)
            let plain = try rules.change(from: rules.latestState(of: store(latest)), to: store(earlier)).gains
            let isIntact = recipient == Self.own || later == earlier[key]
            #expect(plain.isEmpty == isIntact && outcome.notes.isEmpty == isIntact, "change \(number)")
            #expect(try (outcome.store.value(at: key) == earlier[key]) == isIntact, "change \(number)")
        }
        #expect(try restore(earlier, over: earlier).store.value(at: key) == earlier[key])
    }

    @Test func aDeletedRuleReturnsWithItsOwnTargets() throws {
        let earlier = Self.rule(Self.target("own", Self.own), Self.target("other", Self.foreign, key: 2))
        let outcome = try restore([rule: earlier], over: [:])
        #expect(try outcome.store.value(at: rule) == Self.rule(Self.target("own", Self.own)))
        #expect(outcome.notes.contains("stay removed: \(Self.foreign) of rule \(Self.place)/default/r"))
    }

    @Test func waitingDeliveriesGetTheLaterTransformer() throws {
        let (wide, narrow) = (Self.target("t", Self.foreign), Self.target("t", Self.foreign, ",'InputPath':'$.id'"))
        let later = Self.rule(Self.target("t", Self.foreign, key: 9, ",'InputPath':'$.id'"), pattern: "narrow")
        let outcome = try restore(
            [rule: Self.rule(wide), "target/1": Self.json("{'target':\(wide)}")],
            over: [rule: later]
        )
        #expect(try outcome.store.value(at: rule) == Self.rule(narrow, pattern: "narrow"))
        #expect(try outcome.store.value(at: "target/1") == Self.json("{'target':\(narrow)}"))
    }

    @Test func aRuleWhoseRouteIsUnchangedIsNotListed() throws {
        let target = Self.target("t", Self.foreign)
        let outcome = try restore(
            [rule: Self.rule(target)],
            over: [rule: Self.rule(target, more: ",'description':'d'")]
        )
        #expect(try outcome.store.value(at: rule) == Self.rule(target) && outcome.notes.isEmpty)
    }

    @Test(arguments: [
        "api-destination endpoint", "mqtt-destination url", "mqtt-destination topic", "mqtt-source url",
        "mqtt-source bus",
    ])
    func anEndpointThatWasChangedPausedOrDeletedReturnsPaused(table: String) throws {
        let words = table.split(separator: " ")
        let (key, earlier) = ("\(words[0])/\(Self.place)/e", Self.json("{'\(words[1])':'a'}"))
        for later in ["{'\(words[1])':'b'}", "{'\(words[1])':'a','paused':true}", nil] {
            let outcome = try restore([key: earlier], over: later.map { [key: Self.json($0)] } ?? [:])
            #expect(try outcome.row(key) == [String(words[1]): "a", "paused": true] && outcome.gains.isEmpty)
        }
        let described = Self.json("{'\(words[1])':'a','description':'d'}")
        #expect(try restore([key: earlier], over: [key: described]).store.value(at: key) == earlier)
    }

    @Test(arguments: [("111111111111", true), ("222222222222", false), ("unknown", false)])
    func aUniversalTargetStaysInItsAccountOnlyIfItsInputSaysSo(account: String, returns: Bool) throws {
        let key = "schedule/\(Self.place)/default/s"
        let row = Self.schedule(to: "arn:aws:scheduler:::aws-sdk:sqs:sendMessage", input: "/\(account)/q", isOn: true)
        let restored = try #require(try restore([key: row], over: [:]).store.value(at: key).flatMap { ScheduleRow($0) })
        #expect(restored.schedule.isEnabled == returns && (restored.progress.due != nil) == returns)
    }

    @Test func anOwnRouteThatFeedsOneOutOfTheAccountIsAGain() throws {
        let bus = "arn:aws:events:us-east-1:111111111111:event-bus/"
        let chain = [
            "rule/\(Self.place)/a/r": Self.rule(Self.target("t", bus + "b")),
            "rule/\(Self.place)/b/r": Self.rule(Self.target("t", bus + "a"), Self.target("u", Self.foreign)),
        ]
        let outcome = try restore(chain.merging([rule: Self.rule(Self.target("t", bus + "a"))]) { $1 }, over: chain)
        #expect(outcome.gains.count == 1 && outcome.gains[0].hasPrefix("\(bus)a, from which events leave the account"))
    }

    @Test(arguments: LaterTags.tables.map(\.prefix)) func aResourceKeepsItsLatestTags(prefix: String) throws {
        let table = try #require(LaterTags.tables.first { $0.prefix == prefix })
        let key = "\(prefix)\(Self.place)/n"
        func row(_ name: String) -> [UInt8] {
            var row: JSONObject = ["description": .string(name)]
            let isList = ["bus/", "rule/"].contains(prefix)
            row[path: table.path] =
                isList ? .array([.object(["key": .string(name), "value": "v"])]) : .object([name: "v"])
            return JSONValue.object(row).bytes
        }
        let restored = try restore([key: row("old")], over: [key: row("new")]).row(key)
        #expect(table.tags(in: restored).map(\.key) == ["new"] && restored["description"] == "old")
    }

    @Test func aRuleKeepsTheOrderOfItsWaitingDeliveriesAndTheDefaultBusItsFirstTags() throws {
        let (order, bus) = ("{'key':'busbar:order-by','value':'a'}", "bus/\(Self.place)/default")
        let earlier = Self.rule(more: ",'tags':[{'key':'k','value':'v'},\(order)]")
        let tagged = Self.json("{'created':1,'modified':2,'tags':[{'key':'k','value':'v'}]}")
        let outcome = try restore([rule: earlier], over: [rule: Self.rule(), bus: tagged])
        #expect(try outcome.store.value(at: rule) == Self.rule(more: ",'tags':[\(order)]"))
        #expect(try outcome.store.value(at: bus) == tagged)
    }

    @Test(arguments: ["team", "other"]) func aDeletedResourceWithATagThatAPolicyTestsIsAGain(tested: String) throws {
        let policy = JSONValue.string(#"{"Condition":{"StringEquals":{"aws:ResourceTag/\#(tested)":"a"}}}"#).text
        let fields = "'kind':'user','id':'U','name':'u','path':'/','created':1,'attached':[],'groups':[]"
        let user = ["iam-identity/global/111111111111/U": Self.json("{\(fields),'inline':{'p':\(policy)}}")]
        let queue = ["queue/\(Self.place)/q": Self.json("{'tags':{'Team':'a'}}")]
        #expect(try restore(user.merging(queue) { $1 }, over: user).gains.count == (tested == "team" ? 1 : 0))
    }

    @Test(arguments: [
        ("{'AWS':'222222222222'}", "{}", false), ("'*'", "{}", false),
        ("{'AWS':['*']}", "{'StringEquals':{'aws:PrincipalOrgID':'o-a'}}", false),
        ("'*'", "{'StringNotEquals':{'aws:SourceAccount':'111111111111'}}", false),
        ("{'Service':'events.amazonaws.com'}", "{'StringEquals':{'aws:SourceAccount':'222222222222'}}", false),
        ("{'Service':'events.amazonaws.com'}", "{}", true), ("{'AWS':'111111111111'}", "{}", true),
        ("'*'", "{'ArnEquals':{'aws:SourceArn':'arn:aws:events:us-east-1:111111111111:rule/r'}}", true),
    ])
    func aDeletedQueueAdmitsOnlyItsOwnAccount(principal: String, condition: String, isKept: Bool) throws {
        let statement =
            "{'Effect':'Allow','Principal':\(principal),'Action':'sqs:*','Resource':'*','Condition':\(condition)}"
        let text = JSONValue.string(String(decoding: Self.json("{'Statement':[\(statement)]}"), as: UTF8.self))
        let key = "queue/\(Self.place)/q"
        let outcome = try restore([key: Self.json("{'attributes':{'Policy':\(text.text)}}")], over: [:])
        let policy = try #require(try outcome.row(key)[path: ["attributes", "Policy"]]?.string)
        #expect(policy.contains("Allow") == isKept && outcome.gains.isEmpty)
    }

    @Test func anAccountThatReturnsToItsDataIsComparedWithItsLaterCell() throws {
        let (rules, account) = (RestoreRules(reader: nil), "111111111111")
        func access(_ targets: String...) throws -> StoredAccess {
            let rows = targets.enumerated().map { ("\(rule)\($0.offset)", Self.rule(Self.target("t", $0.element))) }
            return try rules.access(in: rules.latestState(of: store(Dictionary(uniqueKeysWithValues: rows))))
        }
        var home = AccountHistory(earlier: [account: "same"], latest: [:])
        var holder = AccountHistory(earlier: [:], latest: [account: "same"])
        (home.restoredAccess, holder.latestAccess) = (
            try access(Self.endpoint, Self.foreign), try access(Self.endpoint)
        )
        let gains = AccountFates(["hub": home, "hub-b": holder], canGrant: true).gains
        #expect(gains.count == 1 && gains[0].hasPrefix(Self.foreign))
        #expect(AccountFates(["hub": home, "hub-b": holder], canGrant: false).gains == [])
    }

    @Test(arguments: ["cell-state/entry/suspended/a", "iam-former-name/global/111111111111/user/u"])
    func suspensionsAndFormerNamesStayLatest(key: String) throws {
        #expect(try restore([:], over: [key: [0x31]]).store.value(at: key) == [0x31])
    }

    /// Finds the records that have tags and go back in time, by their source files.
    @Test func everyRecordWithTagsKeepsTheLatestOnes() throws {
        var found: Set<String> = []
        for folder in ["Drivers", "Services"].map({ "\(ProjectRoot.url.path)/Sources/\($0)" }) {
            for file in try FileManager.default.subpathsOfDirectory(atPath: folder) where file.hasSuffix(".swift") {
                let text = try String(contentsOfFile: "\(folder)/\(file)", encoding: .utf8)
                guard text.contains("Restoration = .goesBack"), text.contains("var tags: ") else { continue }
                found.insert(text.firstMatch(of: /Kind\("([a-z-]+)"\)/).map { "\($0.1)/" } ?? file)
            }
        }
        // The tags of a deleted bus never change.
        #expect(found.count > 5 && found.subtracting(LaterTags.tables.map(\.prefix)) == ["deleted-bus-policy/"])
    }
}
