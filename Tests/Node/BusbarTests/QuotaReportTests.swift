import EventModel
import NodeSupport
import SansIO
import Testing

@testable import AdminAPI

@Suite struct QuotaReportTests {
    private func read(_ query: String) throws -> QuotaReportInput {
        try QuotaReportInput(.admin("GET", "/quotas" + query), rest: "")
    }

    @Test func theQueryChoosesAccounts() throws {
        #expect(try read("").accounts == nil)
        #expect(try read("?other=1").accounts == nil)
        let query = "?accounts=111122223333,444455556666"
        #expect(try read(query).targetSuffix == query)
        let tooMany = Array(repeating: "111122223333", count: 201).joined(separator: ",")
        for list in ["", "1", "111122223333,x", "111122223333&accounts=444455556666", tooMany] {
            #expect(throws: AdminRefusal.self, "\(list)") { try read("?accounts=" + list) }
        }
    }
}
