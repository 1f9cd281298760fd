import SansIO
import Testing

@testable import EventModel

@Suite struct AccountScopeTests {
    private func scope(_ names: [String], trustDomain: String = "example.com") -> AccountScope {
        AccountScope(CertificateIdentity(uris: [], dnsNames: names), trustDomain: trustDomain)
    }

    private func account(_ text: String) throws -> AccountID { try #require(AccountID(text)) }

    @Test(arguments: [0, 100, 101, 2000, 5000], ["example.com", String(repeating: "abcdefghi.", count: 14) + "com"])
    func writtenNamesAreReadBack(count: Int, domain: String) {
        var generator = SeededGenerator(seed: 5)
        let numbers = [0, 999_999_999_999] + (0..<count).map { _ in generator.next() % 1_000_000_000_000 }
        let written = AccountScope(
            accounts: numbers.prefix(count).compactMap { AccountID(number: $0) },
            organizations: OrganizationScope(paths: ["o-a1/", "o-b2/r-1/ou-1/"])
        )
        let names = written.dnsNames(trustDomain: domain)
        #expect(scope(names, trustDomain: domain) == written)
        #expect(names.allSatisfy { $0.count <= 253 && $0.split(separator: ".").allSatisfy { $0.count <= 63 } })
        #expect(names.contains { $0.contains(".packed.") } == (count > 100))
        if domain == "example.com" { #expect(written.fitsCertificate(trustDomain: domain)) }
    }

    /// A CA that is constrained to one account can issue every name below that account's.
    @Test(arguments: [
        "00000001.packed.123456789012", "00000001.123456789012", "packed", ".packed", "0000001.packed",
        "00000001..packed", "0000000w.packed", "+0000001.packed", "00000001vvvvvvvv.packed", "*.packed",
    ])
    func malformedPackedNamesCoverNothing(prefix: String) {
        #expect(scope(["00000001.packed.account.example.com"]).accounts.map(\.number) == [1])
        #expect(scope(["\(prefix).account.example.com"]) == AccountScope())
    }

    @Test func namedAccountsAreCoveredAndNoOthers() throws {
        let scope = scope(["210987654321.account.example.com", "localhost", "123456789012.account.example.com"])
        #expect(!scope.isEverything)
        let named = [try account("123456789012"), try account("210987654321")]
        #expect(scope.accounts == named)
        #expect(scope.covers(named[0]) && scope.covers(named[1]))
        for other in ["000000000000", "123456789011", "123456789013", "200000000000", "999999999999"] {
            #expect(try !scope.covers(account(other)))
        }
    }

    @Test func theWildcardCoversEverything() throws {
        let scope = scope(["*.account.example.com", "123456789012.account.example.com"])
        #expect(scope.isEverything)
        for other in ["000000000000", "999999999999"] { #expect(try scope.covers(account(other))) }
        #expect(try scope.accounts == [account("123456789012")])
    }

    @Test(arguments: [
        "", "account.example.com", ".account.example.com", "*", "*.example.com", "*.*.account.example.com",
        "**.account.example.com", "*2.account.example.com", "1234*.account.example.com",
        "12345678901.account.example.com",
        "1234567890123.account.example.com", "12345678901a.account.example.com", "a.123456789012.account.example.com",
        "*.123456789012.account.example.com", "123456789012.account.example.com.",
        "123456789012.account.example.com.evil",
        "123456789012.account.example.org", "123456789012.account.a.example.com", "123456789012.accounts.example.com",
        "123456789012account.example.com", "123456789012.account.badexample.com", " 123456789012.account.example.com",
        "\u{661}23456789012.account.example.com", "123456789012.account.*.com", "123456789012.*.example.com",
    ])
    func otherNamesCountForNothing(_ name: String) throws {
        #expect(scope([name]) == AccountScope())
        let beside = scope([name, "123456789012.account.example.com"])
        let named = try account("123456789012")
        #expect(beside.accounts == [named] && !beside.isEverything)
    }

    @Test func namesAreComparedWithoutRegardToCase() throws {
        #expect(try scope(["123456789012.ACCOUNT.Example.COM"]).covers(account("123456789012")))
    }

    @Test func withoutATrustDomainNothingIsCovered() {
        #expect(scope(["*.account.", "123456789012.account."], trustDomain: "") == AccountScope())
    }

    @Test func accountsAreSortedAndEachOnce() throws {
        let accounts = try (0..<50).map { try account("1234567890\($0 % 25 + 10)") }
        let scope = AccountScope(accounts: accounts.reversed())
        #expect(scope.accounts == Array(accounts.prefix(25)))
        for account in accounts { #expect(scope.covers(account)) }
        #expect(AccountScope(accounts: accounts) == scope)
        #expect(!AccountScope().covers(accounts[0]))
    }
}

/// A certificate may name thousands of accounts, and its scope is asked for with every frame.
@Suite struct AccountScopesTests {
    private func identity(_ accounts: Range<UInt64>) -> CertificateIdentity {
        let names = accounts.compactMap { AccountID(number: $0) }.map { "\($0).account.example.com" }
        return CertificateIdentity(uris: [], dnsNames: names)
    }

    @Test func aCertificateIsReadOnceAndNoneIsTakenForAnother() {
        var scopes = AccountScopes(trustDomain: "example.com")
        let connections = [identity(0..<100), identity(100..<200), identity(0..<0)]
        for _ in 0..<10 {
            for connection in connections {
                let request = connection
                #expect(scopes.scope(of: request) == AccountScope(connection, trustDomain: "example.com"))
            }
        }
        #expect(scopes.readings == 3)
        // A renewed certificate, and one that takes a place in memory that became free.
        var renewed = connections[0]
        renewed.dnsNames.removeLast()
        #expect(scopes.scope(of: renewed).accounts.count == 99)
        for first in 0..<1_000 as Range<UInt64> {
            #expect(scopes.scope(of: identity(first..<(first + 2))).accounts.map(\.number) == [first, first + 1])
        }
    }

    @Test func namesOfConnectionsThatAreGoneAreLetGoOf() {
        var scopes = AccountScopes(trustDomain: "")
        let size = 1_000
        for _ in 0..<3 * AccountScopes.maximumNames / size {
            let names = [String](repeating: "x", count: size)
            _ = scopes.scope(of: CertificateIdentity(uris: [], dnsNames: names))
            #expect(scopes.names <= AccountScopes.maximumNames)
        }
    }
}
