import Authorization
import EventModel
import Foundation
import Testing

@testable import AdminAPI
@testable import NodeSettings

/// What a reload makes of accounts, users, roles and access keys: removals always count, additions and changes need a valid
/// entry, and an entry with a mistake keeps its former version.
@Suite struct AccountReloadTests {
    private static let first = "          - {id: ALICE1, secret: 0123456789abcdef-3}\n"
    private static let newAccount = "accounts:\n  - {id: \"999900001111\", keys: [{id: NEW, secret: 0123456789abcdef}]}"

    private static let configurationCases = [
        ReloadCase("nothing is changed", []),
        ReloadCase(
            "a wrong account beside a good one and a removed key",
            [("accounts:", newAccount + "\n  - id: 12"), (first, "")],
            ended: ["ALICE1"],
            added: ["NEW"],
            refused: ["busbar.yaml line 7: account without a name: accounts[1].id must be an account's twelve digits"]
        ),
        ReloadCase(
            "a removed key of a user with a wrong policy",
            [("policies: [{file:", "policies: [{fil:"), (first, "")],
            ended: ["ALICE1"],
            refused: [
                "line 13: user alice of account 111122223333: accounts[0].users[0].policies[0].fil is not a known key"
            ]
        ),
        ReloadCase(
            "a removed key and a new one in an account with a mistake",
            [
                ("organization: {id: o-1}", "organization: {ids: o-1}"),
                (first, first.replacing("ALICE1", with: "ALICE3")),
            ],
            ended: ["ALICE1"],
            refused: ["line 7: account 111122223333: accounts[0].organization.ids is not a known key"]
        ),
        ReloadCase(
            "a removed user and a removed account",
            [
                ("      - name: bob\n        keys: [{id: BOB, secret: 0123456789abcdef-5}]\n", ""),
                ("  - id: \"444455556666\"\n    keys:\n      - {id: OTHER, secret: 0123456789abcdef-6}\n", ""),
            ],
            ended: ["BOB", "OTHER"]
        ),
        ReloadCase(
            "an unreadable secret file of a new key",
            [("{id: ROOT1, secret: 0123456789abcdef-1}", "{id: ROOT3, secretFile: /none}")],
            ended: ["ROOT1"],
            refused: ["line 9: access key ROOT3 of account 111122223333: accounts[0].keys[0].secretFile names a file"]
        ),
        ReloadCase(
            "an unreadable secret file of a key that is in force",
            [("{id: ROOT1, secret: 0123456789abcdef-1}", "{id: ROOT1, secretFile: /none}")],
            refused: ["access key ROOT1 of account 111122223333"]
        ),
        ReloadCase(
            "a mistyped list of users, from which a key is gone",
            [("    users:", "    user:"), (first, "")],
            ended: ["ALICE1"],
            refused: ["account 111122223333: accounts[0].user is not a known key; did you mean 'users'?"]
        ),
        ReloadCase(
            "a mistyped list of accounts, from which a key is gone",
            [("accounts:", "acounts:"), (first, "")],
            ended: ["ALICE1"],
            refused: ["acounts is not a known key; did you mean 'accounts'?"]
        ),
        ReloadCase(
            "a mistyped number of an account, beside an account that is removed",
            [
                ("\"111122223333\"", "\"11112222333\""), ("  - id: \"444455556666\"", "#"),
                ("    keys:\n      - {id: OTHER", "#"),
            ],
            ended: ["OTHER"],
            refused: ["accounts[0].id must be an account's twelve digits"]
        ),
        ReloadCase(
            "a user without a name",
            [("- name: alice", "- path: /x/"), (first, "")],
            ended: ["ALICE1"],
            refused: ["line 12: user without a name of account 111122223333: accounts[0].users[0].name is missing"]
        ),
        ReloadCase(
            "a key for two users",
            [("{id: BOB, secret: 0123456789abcdef-5}", "{id: ALICE2, secret: 0123456789abcdef-5}")],
            ended: ["BOB"],
            refused: ["access key ALICE2 of user alice", "access key ALICE2 of user bob"]
        ),
        ReloadCase(
            "an account that is there twice",
            [("\"444455556666\"", "\"111122223333\"")],
            ended: ["OTHER"],
            refused: ["line 6: account 111122223333: accounts[0] is there twice", "accounts[1] is there twice"]
        ),
        ReloadCase(
            "a mistake elsewhere",
            [("admin: {port: 0}", "admin: {port: 0}\nstore: {journalLimitMegabytes: lots}"), (first, "")],
            ended: ["ALICE1"],
            refused: ["busbar.yaml line 4: store.journalLimitMegabytes must be a whole number"]
        ),
        ReloadCase(
            "a mistyped section of the identity file",
            [("identities:", "identites:")],
            refused: ["identites is not a known key; did you mean 'identities'?"]
        ),
        ReloadCase(
            "no identity file any more",
            [("identities:", "#")],
            refused: ["the identity file is missing, so its accounts and keys stay in force"]
        ),
    ]

    @Test(arguments: configurationCases)
    func theConfigurationChanges(_ example: ReloadCase) throws {
        let bench = try ReloadBench()
        let before = bench.keys
        let refused = try bench.reload(try example.apply(to: bench.configuration))
        example.check(bench, keys: before, refused: refused)
        let again = try bench.reload(bench.configuration)
        #expect(again.count == example.ended.count && again.allSatisfy { $0.contains("was deleted") }, "\(again)")
        #expect(bench.keys == before.filter { !example.ended.contains($0) }, "the former file brings no secret back")
    }

    private static let identityCases = [
        ReloadCase(
            "an inactive key of a user with a wrong policy",
            [(#""Version\"#, #""Versoin\"#), (#""active" : true"#, #""active" : false"#)],
            ended: ["CAROL1", "CAROL2", "SEALED"],
            refused: ["user carol of account 777788889999: the policy 1 is not valid"]
        ),
        ReloadCase(
            "a user who lacks a member, and a removed key",
            [(#""path" : "/","#, ""), ("CAROL1", "CAROL3")],
            ended: ["CAROL1"],
            refused: ["user carol of account 777788889999: path is missing"]
        ),
        ReloadCase(
            "a key that was sealed for another one",
            [("CAROL1", "CAROL3")],
            ended: ["CAROL1"],
            refused: [
                "access key CAROL3 of user carol of account 777788889999: the secret of CAROL3 cannot be decrypted"
            ]
        ),
        ReloadCase(
            "a kind that does not exist",
            [(#""kind" : "user""#, #""kind" : "usr""#)],
            refused: ["carol of account 777788889999: account 777788889999: 'usr' is neither user nor role"]
        ),
        ReloadCase("not JSON", [("{", "[")], refused: ["identities.json: nothing of this file changes"]),
        ReloadCase("another version", [(#""version" : 1"#, #""version" : 2"#)], refused: ["has version 2"]),
    ]

    @Test(arguments: identityCases)
    func theIdentityFileChanges(_ example: ReloadCase) throws {
        let bench = try ReloadBench()
        let before = bench.keys
        try bench.write("identities.json", try example.apply(to: bench.identities))
        example.check(bench, keys: before, refused: try bench.reload(bench.configuration))
        try bench.write("identities.json", bench.identities)
        // A configuration that is not YAML does not keep back the identity file.
        let again = try bench.reload("[")
        #expect(again.count == 1 + example.ended.count, "\(again)")
        #expect(bench.keys == before.filter { !example.ended.contains($0) })
    }

    @Test func aUserWhoIsInBothFilesCountsWhereItWasBefore() throws {
        let bench = try ReloadBench()
        let before = bench.keys
        let twice =
            bench.configuration + """
                  - id: "777788889999"
                    users: [{name: Carol, keys: [{id: CAROL9, secret: 0123456789abcdef-9}]}]

                """
        for _ in 0..<2 {
            let refused = try bench.reload(twice)
            #expect(refused.count == 2 && refused[0].contains("busbar.yaml: user carol of account 777788889999"))
            #expect(bench.keys == before)
        }
    }

    @Test func anAccountBeyondTheCertificateBlocksOnlyItself() throws {
        let bench = try ReloadBench()
        let before = bench.keys
        let added = bench.configuration + "  - {id: \"999900001111\", keys: [{id: NEW, secret: 0123456789abcdef}]}\n"
        let refused = try bench.reload(added.replacing(Self.first, with: "")) { $0.description != "999900001111" }
        #expect(refused.count == 1 && refused[0].contains("account 999900001111"), "\(refused)")
        #expect(bench.keys == before.filter { $0 != "ALICE1" })
    }

    @Test func aFileWithoutAnyAccountTakesNoneAway() throws {
        let bench = try ReloadBench()
        let before = bench.keys
        let refused = try bench.reload("data: /d\nlisteners: [{port: 0}]\nadmin: {port: 0}\n")
        #expect(refused.count == 1 && refused[0].contains("accounts needs at least one entry"), "\(refused)")
        #expect(bench.keys == before)
    }

    /// The rules of an account without declared roles may use any role.
    @Test func aRefusedRoleOpensNoOther() throws {
        let bench = try ReloadBench()
        let wrong = "- name: forward\n        trust: {file: /none}"
        let renamed = bench.configuration.replacing("- name: forward", with: wrong.replacing("forward", with: "onward"))
        _ = try bench.reload(renamed)
        let account = try bench.account("111122223333")
        #expect(!account.principals.contains { $0.declaration.kind == .role } && account.declaresRoles)
        #expect(IdentityDirectory([account.declaration]).declaresRoles(account.id))
        _ = try bench.reload(bench.configuration.replacing("- name: forward", with: wrong))
        #expect(try bench.account("111122223333").declaresRoles)
        _ = try bench.reload(bench.configuration.replacing("    roles:\n      - name: forward\n", with: ""))
        #expect(try !bench.account("111122223333").declaresRoles, "the file declares none")
        _ = try bench.reload(bench.configuration.replacing("- name: forward", with: wrong))
        #expect(try !bench.account("111122223333").declaresRoles, "the first role needs a valid entry too")
    }

    /// Libraries write descriptions of the values that they are given to the log.
    @Test func noDescriptionContainsASecret() throws {
        let text = String(reflecting: try ReloadBench().files.accounts)
        #expect(text.contains("ALICE1") && !text.contains("0123456789abcdef"))
    }

    @Test func aMistakeKeepsTheFormerPolicies() throws {
        let bench = try ReloadBench()
        try bench.write("alice.json", "{}")
        let refused = try bench.reload(bench.configuration)
        #expect(refused.count == 1 && refused[0].contains("user alice of account 111122223333"), "\(refused)")
        let alice = try bench.account("111122223333").principals.first { $0.declaration.name == "alice" }
        #expect(alice?.declaration.policies == [ReloadBench.allow])
    }
}
