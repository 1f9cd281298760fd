import AccessPolicy
import AccessReview
import EventModel
import JSONRecords
import MemoryPorts
import Replication
import Router
import SansIO
import StorePorts
import Testing

@testable import NodeSettings
@testable import Offsite
@testable import Trust

/// The comparison of a restore sees what takes access away, and the identities of the configuration.
@Suite struct RestoredRestrictionTests {
    private typealias Rows = [String: String]

    private static let account = "111111111111"
    private static let place = "us-east-1/\(account)"
    private static let tenant = #"{"organization":"o-acme","paths":[],"quotas":{},"hasRefusedRoles":false}"#
    private let rules = RestoreRules(reader: nil)

    /// The entries of the cell state begin with a slash.
    private func store(_ rows: Rows) throws -> MemoryStore {
        var state = CellState()
        let entries = rows.filter { $0.key.hasPrefix("/") }.map {
            StateEdit(key: String($0.key.dropFirst()), value: $0.value)
        }
        state.apply(
            entries + [
                StateEdit(key: "declared/\(Self.account)", value: Self.tenant),
                StateEdit(key: CellState.membersKey, value: "1"),
            ]
        )
        let store = MemoryStore { $0() }
        try store.overwrite(
            CellState().rowChanges(to: state)
                + rows.filter { !$0.key.hasPrefix("/") }.map {
                    ConfigurationChange(key: $0.key, value: Array($0.value.utf8))
                }
        )
        return store
    }

    private func gains(_ earlier: Rows, over later: Rows, carries: Bool = false) throws -> [String] {
        let (latest, result) = (try rules.latestState(of: store(later)), try store(earlier))
        if carries { _ = try rules.carry(latest, into: result) }
        return try rules.change(from: latest, to: result).gains
    }

    private static func policy(denies: Bool, _ principal: String = #""Principal":"*","#) -> String {
        let statement = #"{"Effect":"Deny",\#(principal)"Action":"sqs:\#(denies ? "Secret" : "Other")","Resource":"*"}"#
        let kept = #"{"Effect":"Deny",\#(principal)"Action":"sqs:Other","Resource":"*"}"#
        return #"{"Version":"2012-10-17","Statement":[\#(kept),\#(statement)]}"#
    }

    private static func quoted(_ text: String) -> String { JSONValue.string(text).text }

    /// The rows of something with a later restriction, or without it.
    private static func rows(_ kind: String, denies: Bool) throws -> Rows {
        let (resource, identity) = (quoted(policy(denies: denies)), quoted(policy(denies: denies, "")))
        switch kind {
        case "queue": return ["queue/\(place)/q": #"{"attributes":{"Policy":\#(resource)}}"#]
        case "bus", "default": return ["bus/\(place)/\(kind)": #"{"policy":\#(resource)}"#]
        case "function": return ["function/\(place)/f": #"{"policies":{"$LATEST":\#(resource)}}"#]
        case "user":
            let head = #""kind":"user","id":"U","name":"u","path":"/","created":1,"attached":[],"groups":[]"#
            let later = denies ? #""late":\#(identity)"# : ""
            return ["iam-identity/global/\(account)/U": #"{\#(head),"inline":{\#(later)}}"#]
        case "suspension":
            let id = try #require(AccountID(account))
            return denies ? [Router.Suspension.key(of: id): #"{"earlier":[],"reason":"r","since":1}"#] : [:]
        default:
            let rail = Guardrail(
                name: "rail",
                attachments: [.organization("o-acme")],
                document: policy(denies: denies, "")
            )
            let statement = RegistryStatement(
                key: "guardrail/rail",
                changed: 1,
                revised: 0,
                body: GuardrailRecord(rail).body
            )
            return ["leader/guardrail/of/guardrail/rail": String(decoding: statement.jsonBytes, as: UTF8.self)]
        }
    }

    @Test(arguments: ["queue", "bus", "default", "function", "user", "suspension", "guardrail"])
    func aLaterRestrictionIsKeptOrIsAGain(kind: String) throws {
        let (earlier, later) = (try Self.rows(kind, denies: false), try Self.rows(kind, denies: true))
        let found = try gains(earlier, over: later)
        #expect(!found.isEmpty && found.allSatisfy { $0.contains("is no longer subject to") })
        #expect(try gains(earlier, over: later, carries: true) == [] && gains(later, over: later) == [])
        let outlivesItsRow = ["default", "suspension", "guardrail"].contains(kind)
        #expect(try gains([:], over: later).isEmpty != outlivesItsRow)
        #expect(try gains([:], over: later, carries: true) == [])
    }

    @Test func aKeyOfTheConfigurationIsComparedByItsSecret() throws {
        let key = "/declared/\(Self.account)/key/K"
        for later in [[:], [key: "new"], [key: "old", "/inactive/K": ""]] {
            let found = try gains([key: "old"], over: later)
            #expect(found.count == 1 && found[0].hasPrefix("account \(Self.account) gets the access key K"))
            #expect(try gains([key: "old"], over: later, carries: true) == [])
        }
        #expect(try gains([key: "old", "/revoked/\(Self.account)/old": "deleted"], over: [:]) == [])
    }
}
