import AccessPolicy
import EventModel
import Foundation
import Testing

@testable import Offsite

/// A state that comes from two times has the Denies of both. The rig's store is encrypted.
@Suite struct RestoredDenyTests {
    private let rig: RestoreRig
    private let place = "us-east-1/111111111111"
    private let user = "iam-identity/global/111111111111/U"

    init() throws { rig = try RestoreRig() }

    private func goBack(from earlier: [String: String?], over later: [String: String?]) throws -> [String: String] {
        try rig.write(earlier, event: "kept")
        let time = rig.now
        try rig.restart()
        try rig.write(later, event: "lost")
        _ = try rig.restore().restore(until: time)
        return try rig.contents().rows
    }

    /// A policy as a JSON string. Each statement is its effect and its action.
    private func policy(_ statements: String..., principal: Bool = true) -> String {
        let texts = statements.map { statement in
            let words = statement.split(separator: " ")
            let whom = principal ? #""Principal":"*","# : ""
            return #"{"Effect":"\#(words[0])",\#(whom)"Action":"sqs:\#(words[1])","Resource":"*"}"#
        }
        return JSONValue.string(#"{"Statement":[\#(texts.joined(separator: ","))]}"#).text
    }

    private func identity(
        _ kind: String,
        id: String,
        name: String = "n",
        inline: String = "",
        attached: String = "",
        groups: String = "",
        more: String = ""
    ) -> String {
        #"{"kind":"\#(kind)","id":"\#(id)","name":"\#(name)","path":"/","created":1,"inline":{\#(inline)},"#
            + #""attached":[\#(attached)],"groups":[\#(groups)]\#(more)}"#
    }

    private func field(_ path: String, of row: String?) throws -> JSONValue? {
        try path.split(separator: ".").reduce(JSONValue(parsing: #require(row))) { $0?.object?[String($1)] }
    }

    private func statements(_ path: String, of row: String?) throws -> [String] {
        let document = try JSONValue(parsing: #require(try field(path, of: row)?.string))
        return try #require(document.object?["Statement"]?.array).map { statement in
            ["Sid", "Effect", "Action"].compactMap { statement.object?[$0]?.string }.joined(separator: " ")
        }
    }

    @Test(arguments: ["queue attributes.Policy", "bus policy", "log-delivery policy", "retained-bus policy"])
    func aResourceKeepsItsLaterDeniesButNotItsLaterAllows(table: String) throws {
        let words = table.split(separator: " ").map(String.init)
        let key = "\(words[0])/\(place)/r"
        func row(_ text: String) -> String {
            words[1].split(separator: ".").reversed().reduce(text) { #"{"\#($1)":\#($0)}"# }
        }
        let rows = try goBack(
            from: [key: row(policy("Allow A", "Deny B", "Deny C"))],
            over: [key: row(policy("Allow A", "Deny C", "Allow D", "Deny E"))]
        )
        let expected = ["Allow sqs:A", "Deny sqs:B", "Deny sqs:C", "BusbarRestored1 Deny sqs:E"]
        #expect(try statements(words[1], of: rows[key]) == expected)
    }

    @Test(arguments: [
        "queue attributes.Policy", "bus policy", "log-delivery policy", "function policies.live", "retained-bus policy",
    ])
    func aWithdrawnAllowStaysWithdrawn(table: String) throws {
        let words = table.split(separator: " ").map(String.init)
        let (partly, wholly, replaced) = ("\(words[0])/\(place)/p", "\(words[0])/\(place)/w", "\(words[0])/\(place)/r")
        func row(_ text: String) -> String {
            words[1].split(separator: ".").reversed().reduce(text) { #"{"\#($1)":\#($0)}"# }
        }
        let both = row(policy("Allow A", "Allow B"))
        let rows = try goBack(
            from: [partly: both, wholly: both, replaced: both],
            over: [partly: row(policy("Allow B")), wholly: "{}", replaced: row(policy("Allow C"))]
        )
        #expect(try statements(words[1], of: rows[partly]) == ["Allow sqs:B"])
        #expect(try field(words[1], of: rows[wholly]) == nil)
        // Without a policy, a queue or a function would admit the rules of its account.
        if let service = ["queue": "sqs", "function": "lambda"][words[0]] {
            #expect(try statements(words[1], of: rows[replaced]) == ["BusbarRestored0 Deny \(service):None"])
        } else {
            #expect(try field(words[1], of: rows[replaced]) == nil)
        }
    }

    private func retainedBus(id: String = "1", _ policy: String? = nil, revision: String = "a") -> String {
        let fields = policy.map { #","policy":\#($0),"policyRevision":"\#(revision)""# } ?? ""
        return #"{"arn":"event-busv2/b/\#(id)"\#(fields)}"#
    }

    @Test func aRetainedBusHasARevisionOnlyWithAPolicy() throws {
        let (emptied, denying) = ("retained-bus/\(place)/e", "retained-bus/\(place)/d")
        let rows = try goBack(
            from: [emptied: retainedBus(policy("Allow A")), denying: retainedBus()],
            over: [emptied: retainedBus(), denying: retainedBus(policy("Allow A", "Deny B"), revision: "b")]
        )
        #expect(rows[emptied]?.contains("policy") == false)
        #expect(try statements("policy", of: rows[denying]) == ["BusbarRestored1 Deny sqs:B"])
        #expect(try field("policyRevision", of: rows[denying]) == "b-r")
    }

    @Test func aRetainedBusThatWasDeletedReturnsWithoutItsAllows() throws {
        let (deleted, again, new) = ("retained-bus/\(place)/d", "retained-bus/\(place)/a", "retained-bus/\(place)/n")
        let earlier = retainedBus(policy("Allow A", "Deny B"))
        let later = retainedBus(id: "2", policy("Allow A"))
        let rows = try goBack(
            from: [deleted: earlier, again: earlier],
            over: [deleted: nil, again: later, new: later]
        )
        for key in [deleted, again] {
            #expect(try statements("policy", of: rows[key]) == ["Deny sqs:B"])
            #expect(try field("arn", of: rows[key]) == "event-busv2/b/1")
        }
        #expect(rows[new] == nil)
    }

    /// Finds the records that go back in time and have a field for a policy, by their source files.
    @Test func everyRecordWithAPolicyIsAmended() throws {
        let root = (0..<4).reduce(URL(fileURLWithPath: #filePath)) { url, _ in url.deletingLastPathComponent() }
        var found: Set<String> = []
        for folder in ["Drivers", "Services"].map({ "\(root.path)/Sources/\($0)" }) {
            for file in try FileManager.default.subpathsOfDirectory(atPath: folder) where file.hasSuffix(".swift") {
                let text = try String(contentsOfFile: "\(folder)/\(file)", encoding: .utf8)
                guard text.contains("Restoration = .goesBack"),
                    text.contains(#"object["polic"#) || text.contains(#"object["document"]"#)
                else { continue }
                for rest in text.components(separatedBy: #"ResourceKey.Kind(""#).dropFirst() {
                    found.insert(String(rest.prefix { $0 != "\"" }) + "/")
                }
            }
        }
        #expect(found.contains("retained-bus/"))
        // The policy of a deleted bus only hides fields.
        let known = LaterResourcePolicies().prefixes + LaterLogPolicies().prefixes + ["deleted-bus-policy/"]
        #expect(found.subtracting(known).isEmpty)
    }

    @Test func aQueueThatGotItsFirstPolicyLaterAdmitsOnlyTheServicesOfThat() throws {
        let key = "queue/\(place)/q"
        let allowed =
            #"{"Effect":"Allow","Principal":{"Service":"events.amazonaws.com"},"Action":"sqs:A","Resource":"*"}"#
        let other = #"{"Effect":"Allow","Principal":{"AWS":"222222222222"},"Action":"sqs:B","Resource":"*"}"#
        let later = JSONValue.string(#"{"Statement":[\#(allowed),\#(other)]}"#).text
        let rows = try goBack(from: [key: #"{"attributes":{}}"#], over: [key: #"{"attributes":{"Policy":\#(later)}}"#])
        #expect(try statements("attributes.Policy", of: rows[key]) == ["Allow sqs:A"])
    }

    @Test func aLogPolicyKeepsWhatAnyLaterOneAllows() throws {
        func row(_ text: String) -> String { #"{"updated":1,"document":\#(text)}"# }
        let (one, two, new) = ("log-policy/\(place)/one", "log-policy/\(place)/two", "log-policy/\(place)/new")
        let rows = try goBack(
            from: [one: row(policy("Allow A", "Allow B")), two: row(policy("Allow C"))],
            over: [one: nil, two: nil, new: row(policy("Allow A", "Allow D"))]
        )
        #expect(try statements("document", of: rows[one]) == ["Allow sqs:A"])
        #expect(rows[two] == nil && rows[new] == nil)
    }

    /// The earlier fields of a statement, the later ones, and those of the result; nil if it stays, and empty if it goes.
    @Test(
        arguments: [
            ("'Principal':{'AWS':['1','2']}", "'Principal':{'AWS':['2','3']}", "'Principal':{'AWS':'2'}"),
            ("'Principal':{'AWS':'1'}", "'Principal':{'AWS':['3','1']}", nil),
            ("'Principal':{'AWS':'1'}", "'Principal':{'AWS':'2'}", ""),
            ("'Principal':'*'", "'Principal':{'AWS':'2'}", "'Principal':{'AWS':'2'}"),
            ("'Principal':'*'", "'NotPrincipal':{'AWS':'2'}", ""),
            (
                "'Principal':'*'", "'Principal':'*','Condition':{'Bool':{'a:k':'true'}}",
                "'Principal':'*','Condition':{'Bool':{'a:k':'true'}}"
            ),
            ("'Principal':'*','Condition':{'Bool':{'a:k':'true'}}", "'Principal':'*'", nil),
            (
                "'Principal':'*','Condition':{'StringLike':{'a:k':'a*'}}",
                "'Principal':'*','Condition':{'StringLike':{'A:K':['ab','c']}}",
                "'Principal':'*','Condition':{'StringLike':{'a:k':'ab'}}"
            ),
            (
                "'Principal':'*','Condition':{'StringEquals':{'a:k':'a*'}}",
                "'Principal':'*','Condition':{'StringEquals':{'a:k':'ab'}}", ""
            ),
            (
                "'Principal':'*','Condition':{'StringNotEquals':{'a:k':'a'}}",
                "'Principal':'*','Condition':{'StringNotEquals':{'a:k':'b'}}",
                "'Principal':'*','Condition':{'StringNotEquals':{'a:k':['a','b']}}"
            ),
        ] as [(String, String, String?)]
    )
    func aChangedAllowKeepsWhatBothTimesAllow(earlier: String, later: String, expected: String?) throws {
        func statement(_ fields: String) -> String {
            let accounts = ["1", "2", "3"].reduce(fields) { $0.replacing("'\($1)'", with: "'11111111111\($1)'") }
            return "{'Effect':'Allow','Action':'sqs:*','Resource':'*',\(accounts)}".replacing("'", with: "\"")
        }
        let result = AllowSet(in: [#"{"Statement":\#(statement(later))}"#])
            .narrowing(#"{"Statement":\#(statement(earlier))}"#)
        let wanted = try expected.map { try $0.isEmpty ? [] : [JSONValue(parsing: statement($0))] }
        #expect(result?.map { DenySet.normalized($0).text } == wanted?.map { DenySet.normalized($0).text })
    }

    @Test func onlyWhatExistsWithoutARowGetsOne() throws {
        let later = #"{"created":1,"modified":2,"description":"d","policy":\#(policy("Allow A", "Deny B"))}"#
        let logs = #"{"updated":1,"document":\#(policy("Deny C"))}"#
        let rows = try goBack(
            from: [user: "{}"],
            over: ["bus/\(place)/default": later, "bus/\(place)/new": later, "log-policy/\(place)/p": logs]
        )
        #expect(try statements("policy", of: rows["bus/\(place)/default"]) == ["BusbarRestored1 Deny sqs:B"])
        #expect(try field("description", of: rows["bus/\(place)/default"]) == nil && rows["bus/\(place)/new"] == nil)
        #expect(
            try statements("document", of: rows["log-policy/\(place)/BusbarRestored"]) == ["BusbarRestored1 Deny sqs:C"]
        )
        #expect(rows["log-policy/\(place)/p"] == nil)
    }

    @Test func spellingIsNoChangeAndASecondRestoreTakesTheNextName() {
        func denies(_ statement: String) -> DenySet { DenySet(in: [text(statement)], attachment: .identity) }
        func text(_ statement: String) -> String { #"{"Statement":{"Effect":"Deny",\#(statement)}}"# }
        let first = #""Sid":"BusbarRestored1","Action":["sqs:A","sqs:B"],"Resource":"*""#
        #expect(denies(#""Resource":["*"],"Action":["sqs:B","sqs:A"]"#).subtracting(denies(first)).isEmpty)
        #expect(denies(#""Action":"sqs:C","Resource":"*""#).added(to: text(first)).contains("BusbarRestored2"))
        #expect(DenySet(in: ["{"], attachment: .identity).added(to: nil).contains(#""Action":"*""#))
    }

    @Test func aUserGetsBackTheDeniesOfItsPoliciesGroupsAndBoundary() throws {
        func arn(_ name: String) -> String { #""arn:aws:iam::111111111111:policy/\#(name)""# }
        func managed(_ name: String, _ statement: String) -> String {
            #"{"arn":\#(arn(name)),"id":"P","created":1,"default":1,"last":1,"#
                + #""versions":[{"number":1,"created":1,"text":\#(policy(statement, principal: false))}]}"#
        }
        let group = "iam-identity/global/111111111111/G"
        let policies = "iam-policy/global/111111111111/"
        let kept = #""kept":\#(policy("Deny E", principal: false))"#
        let rows = try goBack(
            from: [
                user: identity(
                    "user",
                    id: "U",
                    inline: #""p":\#(policy("Deny A", "Allow X", "Deny E", principal: false))"#,
                    attached: arn("m"),
                    groups: #""G""#,
                    more: #","boundary":\#(arn("b"))"#
                ),
                group: identity("group", id: "G", inline: #""p":\#(policy("Deny B", principal: false))"#),
                policies + "m": managed("m", "Deny C"), policies + "b": managed("b", "Deny D"),
            ],
            over: [
                user: identity(
                    "user",
                    id: "U",
                    name: "renamed",
                    inline: kept,
                    attached: arn("m"),
                    more: #","tags":[7]"#
                ),
                policies + "m": managed("m", "Allow C"),
            ]
        )
        let expected = ["A", "B", "C", "D"].enumerated().map { "BusbarRestored\($0 + 1) Deny sqs:\($1)" }
        #expect(try statements("inline.BusbarRestored", of: rows[user]) == expected)
        #expect(try field("tags", of: rows[user])?.text == "[7]" && field("name", of: rows[user]) == "renamed")
        #expect(try field("inline.p", of: rows[user]) == nil && field("inline.kept", of: rows[user]) != nil)
    }

    @Test func aKeyAndATrustPolicyGetBackTheirDenies() throws {
        let key = "kms-key/\(place)/k"
        let fields = #""created":1,"enabled":true,"material":["\#(String(repeating: "00", count: 32))"]"#
        func role(_ effect: String, _ ids: String) -> String {
            let text = #"{"Statement":{"Effect":"\#(effect)","Principal":{"AWS":"*"},"Action":"sts:AssumeRole"}}"#
            let more = #","trust":\#(JSONValue.string(text).text),"trustedIDs":{\#(ids)},"sessionSeconds":3600"#
            return identity("role", id: "U", more: more)
        }
        let rows = try goBack(
            from: [key: #"{\#(fields),"policy":\#(policy("Deny A"))}"#, user: role("Deny", #""a":"A""#)],
            over: [key: "{\(fields)}", user: role("Allow", "")]
        )
        let ofKey = ["Enable IAM User Permissions Allow kms:*", "BusbarRestored1 Deny sqs:A"]
        #expect(try statements("policy", of: rows[key]) == ofKey)
        #expect(
            try statements("trust", of: rows[user]) == ["Allow sts:AssumeRole", "BusbarRestored1 Deny sts:AssumeRole"]
        )
        #expect(try field("trustedIDs.a", of: rows[user]) == "A")
    }

    @Test func aUserThatWasMadeAgainGetsThemToo() throws {
        let successor = user + "2"
        let rows = try goBack(
            from: [user: identity("user", id: "U", inline: #""p":\#(policy("Deny A", principal: false))"#)],
            over: [user: nil, successor: identity("user", id: "U2")]
        )
        #expect(rows[user] == nil)
        #expect(try statements("inline.BusbarRestored", of: rows[successor]) == ["BusbarRestored1 Deny sqs:A"])
    }
}
