import EventModel
import SansIO
import Schedules
import Testing

@Suite struct ZoneFileTests {
    /// One part of a zone file.
    private func part(version: UInt8, types: [Int32], times: [(Int64, UInt8)] = [], leapSeconds: Int = 0) -> [UInt8] {
        var bytes = Array("TZif".utf8) + [version] + Array(repeating: 0, count: 15)
        for count in [0, 0, leapSeconds, times.count, types.count, 4] { bytes.appendInteger(UInt32(count)) }
        let isLong = version != 0
        for (time, _) in times {
            if isLong { bytes.appendInteger(time) } else { bytes.appendInteger(Int32(time)) }
        }
        bytes += times.map(\.1)
        for type in types {
            bytes.appendInteger(type)
            bytes += [0, 0]
        }
        bytes += Array("XYZ\0".utf8)
        return bytes + Array(repeating: 0, count: leapSeconds * (isLong ? 12 : 8))
    }

    /// A file of version 2 or later, whose part for old readers is empty.
    private func file(
        _ footer: String,
        version: Character = "2",
        types: [Int32] = [0],
        times: [(Int64, UInt8)] = [],
        leapSeconds: Int = 0
    ) -> [UInt8] {
        let version = version.asciiValue ?? 0
        let first = Array("TZif".utf8) + [version] + Array(repeating: 0, count: 39)
        return first + part(version: version, types: types, times: times, leapSeconds: leapSeconds)
            + Array("\n\(footer)\n".utf8)
    }

    private func seconds(_ text: String) throws -> Int {
        let time = CivilTime(Array(text.utf8).span, form: "0000-11-22T33:44")
        return try #require(time?.secondsSince1970)
    }

    private func offsets(_ zone: ZoneTransitions?, _ times: [String]) throws -> [Int] {
        let zone = try #require(zone)
        return try times.map { zone.offset(atSeconds: try seconds($0)) }
    }

    @Test func readsTheFirstVersion() throws {
        let bytes = part(version: 0, types: [3_600, 7_200], times: [(-1_000, 1), (1_000_000_000, 0)])
        let zone = try #require(ZoneTransitions(zoneFile: bytes))
        #expect(
            [-1_001, -1_000, 999_999_999, 1_000_000_000, 9_000_000_000].map(zone.offset) == [
                3_600, 7_200, 7_200, 3_600, 3_600,
            ]
        )
    }

    /// The rule applies after the last transition, until the end of 2199.
    @Test(arguments: ["2", "3", "4"] as [Character])
    func continuesWithTheRule(version: Character) throws {
        // 2026-03-29T01:00Z
        let bytes = file(
            "CET-1CEST,M3.5.0,M10.5.0/3",
            version: version,
            types: [3_600, 7_200],
            times: [(1_774_746_000, 1)]
        )
        let times = ["2026-03-29T00:59", "2026-03-29T01:00", "2026-10-25T00:59", "2026-10-25T01:00"]
        #expect(try offsets(ZoneTransitions(zoneFile: bytes), times) == [3_600, 7_200, 7_200, 3_600])
        // The last Sundays of March and October 2199 are the 31st and the 27th.
        let late = ["2199-03-31T00:59", "2199-03-31T01:00", "2199-10-27T00:59", "2199-10-27T01:00"]
        #expect(try offsets(ZoneTransitions(zoneFile: bytes), late) == [3_600, 7_200, 7_200, 3_600])
    }

    /// Each time is the last minute before a change or the first one after it.
    @Test(arguments: [
        ("<+03>-3", ["1990-01-01T00:00", "2199-12-31T23:59"], [10_800, 10_800]),
        ("<-0330>3:30", ["2030-01-01T00:00"], [-12_600]),
        // J60 is 1 March in every year, and 60 is 1 March only in years without a 29 February.
        (
            "AAA0BBB,J60/0,J300/0", ["2027-02-28T23:59", "2027-03-01T00:00", "2028-02-29T23:59", "2028-03-01T00:00"],
            [0, 3_600, 0, 3_600]
        ),
        (
            "AAA0BBB,59/0,299/0", ["2027-02-28T23:59", "2027-03-01T00:00", "2028-02-28T23:59", "2028-02-29T00:00"],
            [0, 3_600, 0, 3_600]
        ),
        // Without a time it is 02:00, and the second offset can differ by 30 minutes.
        ("LHST-10:30LHDT-11,M10.1.0,M4.1.0", ["2027-10-02T15:29", "2027-10-02T15:30"], [37_800, 39_600]),
        // One hour before the Sunday begins.
        ("<-02>2<-01>,M3.5.0/-1,M10.5.0/0", ["2027-03-28T00:59", "2027-03-28T01:00"], [-7_200, -3_600]),
        ("IST-2IDT,M3.4.4/26,M10.5.0", ["2027-03-25T23:59", "2027-03-26T00:00"], [7_200, 10_800]),
        ("AAA0BBB,M3.1.0/167,M10.5.0/-167", ["2027-03-13T22:59", "2027-03-13T23:00"], [0, 3_600]),
        // Daylight saving time that never ends, and the negative one of Ireland.
        (
            "EST5EDT,0/0,J365/25", ["1980-01-01T05:00", "2030-01-01T05:00", "2030-07-01T00:00"],
            [-14_400, -14_400, -14_400]
        ),
        ("IST-1GMT0,M10.5.0,M3.5.0/1", ["2027-01-01T00:00", "2027-07-01T00:00"], [0, 3_600]),
    ])
    func understandsRules(rule: String, times: [String], expected: [Int]) throws {
        let zone = ZoneTransitions(zoneFile: file(rule, version: "3"))
        #expect(try offsets(zone, times) == expected)
    }

    @Test(arguments: [
        "CET", "CE-1", "CET-25", "CET-1CEST", "CET-1CEST,M3.5.0", "CET-1CEST,M3.6.0,M10.5.0",
        "CET-1CEST,M13.5.0,M10.5.0",
        "CET-1CEST,M3.5.7,M10.5.0", "CET-1CEST,J0,J365", "CET-1CEST,0,366", "CET-1CEST,M3.5.0/168,M10.5.0",
        "CET-1CEST,M3.5.0,M10.5.0x", "<+03-3", "CET-1:60", "CET-1CEST,M3.5.0,", "-3",
    ])
    func refusesRules(rule: String) {
        #expect(ZoneTransitions(zoneFile: file(rule)) == nil)
    }

    @Test func refusesFilesThatBreakTheFormat() {
        let good = file("CET-1", types: [3_600, 7_200], times: [(0, 1), (10, 0)])
        #expect(ZoneTransitions(zoneFile: good) != nil)
        for length in 0..<good.count { #expect(ZoneTransitions(zoneFile: Array(good[..<length])) == nil) }
        let bad = [
            file("CET-1", types: []), file("CET-1", types: [100_000]), file("CET-1", types: [.min]),
            file("CET-1", times: [(0, 1)]), file("CET-1", times: [(0, 0), (0, 0)]),
            file("CET-1", times: [(1, 0), (0, 0)]),
            file("CET-1", times: [(.max, 0)]), file("CET-1", leapSeconds: 1), file("CET-1", version: "1"),
        ]
        for bytes in bad { #expect(ZoneTransitions(zoneFile: bytes) == nil) }
    }

    @Test func ignoresTheBigBang() throws {
        let zone = ZoneTransitions(zoneFile: file("CET-1", types: [0, 3_600], times: [(.min, 1)]))
        #expect(zone == ZoneTransitions(initialOffset: 3_600, transitions: []))
    }

    @Test func listsTransitions() throws {
        let all = [(10, 3_600), (20, 0), (30, 7_200)].map { ZoneTransitions.Transition(seconds: $0, offset: $1) }
        let zone = ZoneTransitions(initialOffset: 0, transitions: all)
        #expect(zone.transitions(after: .min, through: .max) == all)
        #expect(zone.transitions(after: 10, through: 20) == [all[1]])
        #expect(zone.transitions(after: 30, through: 5) == [])
    }
}
