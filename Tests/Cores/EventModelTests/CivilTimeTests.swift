import EventModel
import SansIO
import Testing

@Suite struct CivilTimeTests {
    @Test(arguments: [
        (0, "1970-01-01T00:00:00.000Z"), (-1, "1969-12-31T23:59:59.999Z"),
        (951_782_400_000, "2000-02-29T00:00:00.000Z"),
        (951_868_799_999, "2000-02-29T23:59:59.999Z"), (951_868_800_000, "2000-03-01T00:00:00.000Z"),
        (1_709_164_800_000, "2024-02-29T00:00:00.000Z"), (4_107_542_400_000, "2100-03-01T00:00:00.000Z"),
        (4_107_456_000_000, "2100-02-28T00:00:00.000Z"), (1_735_689_599_000, "2024-12-31T23:59:59.000Z"),
        (-2_203_891_200_000, "1900-03-01T00:00:00.000Z"), (253_402_300_799_999, "9999-12-31T23:59:59.999Z"),
        (-62_135_596_800_000, "0001-01-01T00:00:00.000Z"),
    ])
    func knownInstants(_ milliseconds: Int, _ expected: String) {
        let time = CivilTime(Timestamp(milliseconds: Int64(milliseconds)))
        #expect(time.iso8601Milliseconds == expected)
        #expect(time.iso8601 == String(expected.prefix(19)) + "Z")
    }

    /// Every day of 800 years, counted on by the rules of the calendar.
    @Test func everyDay() {
        var days = CivilTime.days(year: 1600, month: 1, day: 1)
        var date = (year: 1600, month: 1, day: 1)
        while date.year < 2400 {
            let time = CivilTime(Timestamp(milliseconds: Int64(days) * 86_400_000 + 86_399_999))
            if time.year != date.year || time.month != date.month || time.day != date.day
                || CivilTime.days(year: date.year, month: date.month, day: date.day) != days
            {
                Issue.record("\(date) is day \(days) and came back as \(time)")
                return
            }
            let isLeap = date.year % 4 == 0 && (date.year % 100 != 0 || date.year % 400 == 0)
            let lengths = [31, isLeap ? 29 : 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31]
            date.day += 1
            if date.day > lengths[date.month - 1] { date = (date.year, date.month + 1, 1) }
            if date.month > 12 { date = (date.year + 1, 1, 1) }
            days += 1
        }
        #expect(days == CivilTime.days(year: 2400, month: 1, day: 1))
        #expect(CivilTime.days(year: 1970, month: 1, day: 1) == 0)
    }

    @Test func partsOfADay() {
        let time = CivilTime(Timestamp(milliseconds: (3_600 * 13 + 60 * 45 + 59) * 1_000 + 7))
        #expect([time.hour, time.minute, time.second, time.millisecond] == [13, 45, 59, 7])
    }

    /// RFC 9110 §5.6.7
    @Test(
        arguments: [
            ("Sunday, 06-Nov-94 08:49:37 GMT", "1994-11-06T08:49:37Z"),
            ("Sun Nov  6 08:49:37 1994", "1994-11-06T08:49:37Z"),
            ("Wed Nov 16 08:49:37 1994", "1994-11-16T08:49:37Z"),
            ("Wednesday, 01-Jan-76 00:00:00 GMT", "2076-01-01T00:00:00Z"),
            ("Saturday, 01-Jan-77 00:00:00 GMT", "1977-01-01T00:00:00Z"),
            ("Sat, 31 Dec 2016 23:59:60 GMT", "2016-12-31T23:59:59Z"),
            ("Sunday, 06-Nvo-94 08:49:37 GMT", nil), ("Sun Nov 6 08:49:37 1994", nil),
            ("day, 06-Nov-94 08:49:37 GMT", nil),
        ] as [(String, String?)]
    )
    func otherDatesOfHTTP(_ text: String, _ expected: String?) {
        let seconds = CivilTime(httpDate: text.utf8.span, currentYear: 2026)?.secondsSince1970
        #expect(seconds.map { CivilTime(seconds: $0).iso8601 } == expected)
    }

    @Test(arguments: [
        (784_111_777, "Sun, 06 Nov 1994 08:49:37 GMT"), (0, "Thu, 01 Jan 1970 00:00:00 GMT"),
        (951_782_399, "Mon, 28 Feb 2000 23:59:59 GMT"), (4_107_542_400, "Mon, 01 Mar 2100 00:00:00 GMT"),
        (-1, "Wed, 31 Dec 1969 23:59:59 GMT"),
    ])
    func datesOfHTTP(_ seconds: Int, _ text: String) {
        #expect(Timestamp(milliseconds: Int64(seconds) * 1000).httpDate == text)
        #expect(CivilTime(httpDate: text.utf8.span, currentYear: 2026)?.secondsSince1970 == seconds)
    }

    @Test(arguments: [
        ("2024-02-29T23:59:59", 1_709_251_199), ("2023-02-29T00:00:00", nil), ("2024-13-01T00:00:00", nil),
        ("2024-00-01T00:00:00", nil), ("2024-01-00T00:00:00", nil), ("2024-01-01T24:00:00", nil),
        ("2024-01-01T00:60:00", nil), ("2024-01-01T00:00:60", nil), ("2024-01-01 00:00:00", nil),
        ("2024-01-01T00:00:0", nil), ("2024-01-01T00:00:0/", nil), ("2024-01-01T00:00:0:", nil), ("", nil),
    ])
    func textsOfAForm(_ text: String, _ seconds: Int?) {
        #expect(CivilTime(text.utf8.span, form: "0000-11-22T33:44:55")?.secondsSince1970 == seconds)
    }

    @Test func theEndsOfTime() {
        for milliseconds in [Int64.min, .max] {
            #expect((0...999).contains(CivilTime(Timestamp(milliseconds: milliseconds)).millisecond))
        }
    }
}
