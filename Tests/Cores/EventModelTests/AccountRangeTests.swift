import SansIO
import Testing

@testable import EventModel

@Suite struct AccountRangeTests {
    private func covered(_ labels: String) -> AccountScope {
        let identity = CertificateIdentity(uris: [], dnsNames: ["\(labels).account.example.com"])
        return AccountScope(identity, trustDomain: "example.com")
    }

    @Test(arguments: ["7", "7000", "70001234567"])
    func aNameBelowItsRangeCoversOneAccount(prefix: String) {
        #expect(covered("700012345678.\(prefix)") == covered("700012345678"))
    }

    /// A CA for a range, or for one account, can issue each of these.
    @Test(arguments: [
        "111122223333.7000", "7000", "*.7000", "111122223333.1111.7000", "00000001.packed.7000", "70001234567.7000",
        "700012345678..7000", "700012345678.", "111122223333.700012345678", "170001234567.7000",
    ])
    func otherNamesBelowARangeCoverNothing(labels: String) {
        #expect(covered(labels) == AccountScope())
    }

    @Test(arguments: [
        "", "7000", "7000*", "7000xxxxxxx", "7000xxxxxxxxx", "xxxxxxxxxxxx", "700012345678", "70x0xxxxxxxx",
    ])
    func aRangeHasTwelveCharacters(text: String) {
        #expect(AccountRange(text) == nil)
    }

    @Test func theSearchWrapsAroundAndStaysInTheRange() throws {
        let range = try #require(AccountRange("00700000001x"))
        var found: [String] = []
        while let next = range.firstAccount(from: .max, where: { !found.contains($0.description) }) {
            found.append(next.description)
        }
        #expect(found == [5, 6, 7, 8, 9, 0, 1, 2, 3, 4].map { "00700000001\($0)" })
    }
}
