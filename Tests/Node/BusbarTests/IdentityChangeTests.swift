import Authorization
import EventModel
import Foundation
import TestSupport
import Testing

@testable import AdminAPI
@testable import NodeSettings
@testable import NodeSupport

/// What commands do to the identities of a cell, whether the configuration or a command has made them.
@Suite struct IdentityChangeTests {
    private static let configured = "111122223333"
    private static let added = "222233334444"
    private static let policy = #"{"Statement":{"Effect":"Allow","Action":"sqs:*","Resource":"*"}}"#
    private var book: TenantBook

    init() throws {
        let text = """
            data: /d
            listeners: [{port: 8080}]
            admin: {port: 9090}
            accounts:
              - id: "\(Self.configured)"
                keys: [{id: AKIAROOT, secret: 0123456789abcdef}]
                users: [{name: ann, keys: [{id: AKIAANN, secret: 0123456789abcdefg}]}]
            """
        book = TenantBook(fixed: try ConfigurationFile.parse(text, file: "f", environment: [:]))
        book.sealing = try SealingKey(file: nil, variable: "K", environment: ["K": String(repeating: "ab", count: 32)])
        try apply(PutAccountInput.self, #""account":"\#(Self.added)""#)
        try apply(PutPrincipalInput.self, #""arn":"\#(Self.ann(Self.added))""#)
    }

    private static func ann(_ account: String) -> String { "arn:aws:iam::\(account):user/ann" }

    @discardableResult
    private mutating func apply<Input: AdminAPI.IdentityInput>(_: Input.Type, _ fields: String) throws
        -> IdentityOutcome
    {
        try book.apply(Input(.admin("POST", "/", "{\(fields)}"), rest: "").change()) { _ in true }
    }

    private mutating func makeKey(for owner: String, token: String = "a") throws -> IdentityOutcome {
        try apply(NewKeyInput.self, #""principal":"\#(owner)","clientToken":"0123456789abcdef\#(token)""#)
    }

    private func keys() -> [String] {
        KeysView(book.identities, IdentityQuery()).keys.map { "\($0.id) \($0.isActive) \($0.origin)" }
    }

    @Test(arguments: [configured, added]) mutating func aFieldOfAnAccountChangesAlone(account: String) throws {
        let steps = [
            (#""organization":"o-1","organizationPaths":["o-1/r/"]"#, "- o-1 [\"o-1/r/\"] 0"),
            (#""quotas":{"queues":2}"#, "- o-1 [\"o-1/r/\"] 1"), (#""name":"shop""#, "shop o-1 [\"o-1/r/\"] 1"),
            (#""organization":"o-1","quotas":{"connections":2}"#, "shop o-1 [\"o-1/r/\"] 2"),
            (#""organization":"o-2""#, "shop o-2 [] 2"), (#""quotas":{"queues":null}"#, "shop o-2 [] 1"),
            (#""noOrganization":true"#, "shop - [] 1"),
        ]
        for (fields, expected) in steps {
            let changes = try (0..<2).map { _ in
                try apply(PutAccountInput.self, #""account":"\#(account)",\#(fields)"#).isChanged
            }
            let tenant = try #require(book.tenants.first { $0.account.description == account })
            let found =
                "\(tenant.name ?? "-") \(tenant.organization ?? "-") \(tenant.organizationPaths) \(tenant.quotas.count)"
            #expect(found == expected && changes == [true, false], "\(fields): \(found)")
        }
    }

    @Test(arguments: [configured, added]) mutating func aFieldOfAUserChangesAlone(account: String) throws {
        let (arn, text) = (Self.ann(account), JSONValue.string(Self.policy).text)
        _ = try makeKey(for: arn)
        let before = keys()
        let steps = [
            (#""policies":[\#(text)],"boundary":\#(text)"#, "policy 1, permissions boundary"),
            (#""tags":[{"key":"a","value":"1"}]"#, "a, policy 1, permissions boundary"),
            (#""tags":[{"key":"b","value":"1"}],"policies":[]"#, "a, b, permissions boundary"),
            (#""removeTags":["a"],"noBoundary":true"#, "b"),
        ]
        for (fields, expected) in steps {
            try apply(PutPrincipalInput.self, #""arn":"\#(arn)",\#(fields)"#)
            let users = PrincipalsView(book.identities, IdentityQuery(id: arn)).principals
            let found = users.flatMap { $0.tags.map(\.key) + ($0.policies ?? []).map(\.name) }.joined(separator: ", ")
            #expect(found == expected && users.count == 1 && keys() == before, "\(fields): \(found)")
        }
        try apply(RemovePrincipalInput.self, #""arn":"\#(arn)""#)
        #expect(!KeysView(book.identities, IdentityQuery()).keys.contains { $0.owner == arn })
    }

    @Test mutating func anyKeyIsDeactivatedAndDeletedInOneWay() throws {
        let made = try #require(try makeKey(for: Self.ann(Self.configured)).key)
        let again = try makeKey(for: Self.ann(Self.configured))
        #expect(again.key?.secret == made.secret && !again.isChanged && book.tenants[0].users == 1)
        for (id, origin) in [("AKIAROOT", "configuration"), ("AKIAANN", "configuration"), (made.id, "operator")] {
            for (action, state) in [("deactivate", "false"), ("activate", "true"), ("delete", nil)] {
                try apply(KeyInput.self, #""id":"\#(id)","action":"\#(action)""#)
                #expect(keys().first { $0.hasPrefix(id) } == state.map { "\(id) \($0) \(origin)" })
            }
        }
        #expect(book.inactive.isEmpty && book.tenants[0].keys == 0)
    }

    @Test mutating func aMoveCarriesRevocationsAlsoAfterItsCopy() throws {
        let account = try #require(AccountID(Self.added))
        let ids = try ["a", "b"].map { try makeKey(for: Self.added, token: $0).key?.id ?? "" }
        var other = book
        other.release(account)
        book.deletedSecrets[Self.added] = ["earlier"]
        try other.take(book.exported(account), of: account)
        #expect(other.deletedSecrets[Self.added] == ["earlier"])
        _ = try other.apply(.changeKey(id: ids[1], .deactivate)) { _ in true }
        _ = try book.apply(.changeKey(id: ids[0], .deactivate)) { _ in true }
        book.deletedSecrets[Self.added]?.insert("later")
        try other.withdraw(book.exported(account), of: account)
        #expect(other.tenant(account)?.keys == 0 && other.deletedSecrets[Self.added] == ["earlier", "later"])
    }

    @Test func aQueryKeepsItsCharacters() throws {
        let query = IdentityQuery(account: AccountID(Self.added), id: "arn:aws:iam::1:user/a&b/c+d=e")
        #expect(try IdentityQuery(.admin("GET", "/keys" + query.targetSuffix, ""), rest: "") == query)
    }
}
