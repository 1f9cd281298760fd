import EventModel
import SansIO
import Testing

@Suite struct RFC3339Tests {
    @Test(arguments: [
        ("2026-03-04T05:06:07Z", 0), ("2026-03-04t05:06:07.1z", 100), ("2026-03-04 05:06:07.123999999999Z", 123),
        ("2026-03-04T06:06:07+01:00", 0), ("2026-03-03T23:36:07.05-05:30", 50), ("2026-03-04T05:06:07-00:00", 0),
    ])
    func readsEveryForm(text: String, fraction: Int) {
        #expect(Timestamp(rfc3339: text)?.milliseconds == 1_772_600_767_000 + Int64(fraction))
    }

    @Test func aLeapSecondCountsAsTheSecondBefore() {
        #expect(Timestamp(rfc3339: "2017-01-01T00:59:60+01:00")?.seconds == 1_483_228_799)
    }

    @Test(arguments: [
        "", "2026-03-04", "2026-03-04T05:06:07", "2026-02-30T05:06:07Z", "2026-13-04T05:06:07Z", "2026-03-04T05:06:60Z",
        "2026-03-04T05:06:07.Z", "2026-03-04T05:06:07+24:00", "2026-03-04T05:06:07+01", "2026-03-04_05:06:07Z",
        "2026-03-04T05:06:07Z ",
    ])
    func refuses(text: String) { #expect(Timestamp(rfc3339: text) == nil) }

    @Test func randomTimesRoundTripAndDamagedOnesAreRefused() {
        var random = SeededGenerator(seed: 3_339)
        for _ in 0..<2_000 {
            let time = Timestamp(milliseconds: .random(in: -62_167_219_200_000...253_402_300_799_999, using: &random))
            var bytes = Array(CivilTime(time).iso8601Milliseconds.utf8)
            #expect(Timestamp(rfc3339: bytes[...]) == time)
            let index = Int.random(in: bytes.indices, using: &random)
            #expect(Timestamp(rfc3339: bytes[..<index]) == nil)
            bytes[index] = .random(in: 0...255, using: &random)
            #expect(Timestamp(rfc3339: bytes[...]) == nil || "0123456789-:.TtZz ".utf8.contains(bytes[index]))
        }
    }
}
