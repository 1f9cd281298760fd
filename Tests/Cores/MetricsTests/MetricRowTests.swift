import EventModel
import Testing

@testable import Metrics

/// Rows that releases have written must stay readable, so their bytes are fixed here.
@Suite struct MetricRowTests {
    private static let account = AccountID("111122223333")

    private func subject(_ name: String) throws -> MetricSubject {
        MetricSubject(.rule, account: try #require(Self.account), region: "r", name: name, bus: "b")
    }

    @Test func rowsOfReleasesStayReadable() throws {
        var many = MetricValue()
        for value: UInt64 in [5, 5, 300] { many.add(value) }
        var single = MetricValue()
        single.add(0)
        var times = MetricValue()
        times.add(times: 200)
        let values: [Metric: MetricValue] = [.invocations: times, .startLatency: single, .successLatency: many]
        var row = try #require(MetricRow(nil))
        row.append(minute: 59, writer: 7, [(3, values)])
        let bytes: [UInt8] = [
            1, 59, 0, 0, 0, 7, 22, 3, 20,  // version, minute, writer, length; subject, length
            6, 0, 200, 1,  // Invocations: 200 times
            11, 1, 0,  // start latency: one value of 0
            13, 2, 3, 182, 2, 5, 172, 2, 2, 5, 2, 44, 1,  // success latency: number, sum, extremes, histogram
        ]
        #expect(row.bytes == bytes)
        let stored = try #require(MetricRow(bytes))
        for (metric, value) in values {
            var found: [MetricValue] = []
            stored.read(metric, of: 3) { minute, writer, value in
                #expect((minute, writer) == (59, 7))
                found.append(value)
            }
            #expect(found == [value])
        }
        stored.read(.invocations, of: 4) { _, _, _ in Issue.record("another subject has no values") }
        #expect(MetricRow([2]) == nil, "a row of a later version is left alone")
    }

    @Test func directoriesOfReleasesStayReadable() throws {
        var directory = MetricDirectory()
        var tally = Tally(try subject("orders"))
        tally.count(.invocations)
        var figures = MetricFigures()
        figures.add(tally)
        let entry = try #require(figures.entries.first)
        #expect(directory.number(of: entry, hour: 23) == 0)
        let bytes: [UInt8] = [1, 2, 1, 0x72, 1, 0x62, 6] + Array("orders".utf8) + [64, 23]
        #expect(directory.encoded == bytes)
        let account = try #require(Self.account)
        let stored = try #require(MetricDirectory(bytes, of: account))
        #expect(stored.entries == directory.entries)
        #expect(stored.number(of: try subject("orders")) == 0)
        tally = Tally(try subject("other"))
        #expect(stored.number(of: tally.subject) == nil)
    }

    @Test func aDayHasRoomForAThousandNamesAndForSums() throws {
        var directory = MetricDirectory()
        for number in 0..<1_100 {
            let tally = Tally(try subject("rule-\(number)"))
            tally.count(.invocations)
            var figures = MetricFigures()
            figures.add(tally)
            let places = figures.entries.map { directory.number(of: $0, hour: 1) }
            // The rule, the account and the bus.
            #expect(places.count == 3)
            #expect((places.first == .some(nil)) == (number >= 998), "rule \(number)")
            #expect(!places.dropFirst().contains(nil))
        }
    }
}
