import EventModel
import SansIO
import StorePorts
import Testing

@testable import AdminAPI
@testable import Explain

@Suite struct KeptLetterMetricsTests {
    @Test func accountsBeyondAHundredAreAddedUp() throws {
        let totals = try (0..<103).map { number in
            let size = QueueSize(count: 2, bytes: 10, oldest: Timestamp(milliseconds: Int64(number) * 1_000))
            return KeptLetterTotal(account: try #require(AccountID("\(100_000_000_000 + number)")), size: size)
        }
        var page = MetricsPage()
        page.add(kept: totals, now: Timestamp(milliseconds: 150_000))
        let lines = page.text.split(separator: "\n").filter { !$0.hasPrefix("#") }
        let others = lines.filter { $0.contains("other") }.map { $0.split(separator: " ")[1] }
        #expect(lines.count == 3 * 101 && others == ["6", "30", "50"])
    }
}
