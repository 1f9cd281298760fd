import ArgumentParser
import EventModel
import Foundation
import SansIO
import Schedules
import Testing

@testable import busbar

/// What `busbar schedule next` prints.
@Suite struct ScheduleForecastTests {
    /// A time zone whose clocks go from 02:00 to 03:00 on 2027-03-28, and back from 03:00 to 02:00 on 2027-10-31.
    private final class Zones: TimeZones {
        let edition = ""

        func zone(_ name: String) -> ZoneTransitions? {
            guard name == "Europe/Berlin" else { return OnlyUTC().zone(name) }
            return ZoneTransitions(
                initialOffset: 3_600,
                transitions: [
                    .init(seconds: 1_806_195_600, offset: 7_200), .init(seconds: 1_824_944_400, offset: 3_600),
                ]
            )
        }
    }

    private func forecast(_ arguments: String...) throws -> ScheduleForecast {
        let command = try ScheduleCommand.Next.parse(arguments)
        // 2027-01-01T00:00:00.500Z
        return try command.forecast(zones: Zones(), now: Timestamp(milliseconds: 1_798_761_600_500))
    }

    private func refusal(_ arguments: String...) -> String {
        do {
            let command = try ScheduleCommand.Next.parse(arguments)
            _ = try command.forecast(zones: Zones(), now: .zero)
            return ""
        } catch {
            return ScheduleCommand.Next.message(for: error)
        }
    }

    @Test func countsRatesFromNowOrFromTheStart() throws {
        #expect(
            try forecast("rate(12 hours)", "--count", "2").lines
                == ["UTC", "Fri 2027-01-01T12:00:00Z", "Sat 2027-01-02T00:00:00Z"]
        )
        let started = try forecast("rate(2 days)", "--start", "2027-01-05T06:00Z", "--end", "2027-01-07T06:00Z")
        #expect(
            started.lines
                == [
                    "UTC", "Tue 2027-01-05T06:00:00Z", "Thu 2027-01-07T06:00:00Z", "There are no further occurrences.",
                ]
        )
        let running = try forecast("rate(2 days)", "--start", "2026-12-31T06:00Z", "--count", "1")
        #expect(running.lines == ["UTC", "Sat 2027-01-02T06:00:00Z"])
    }

    @Test func tellsOfTimesThatTheClocksShowTwice() throws {
        let forecast = try forecast(
            "cron(0/30 2 ? OCT SUN *)",
            "--zone",
            "Europe/Berlin",
            "--after",
            "2027-10-31",
            "--count",
            "2"
        )
        #expect(
            forecast.lines
                == [
                    "Europe/Berlin                  UTC", "Sun 2027-10-31T02:00:00+02:00  2027-10-31T00:00:00Z",
                    "Sun 2027-10-31T02:30:00+02:00  2027-10-31T00:30:00Z",
                ]
        )
        let next = try self.forecast(
            "cron(0/30 2 * * ? *)",
            "--zone",
            "Europe/Berlin",
            "--after",
            "2027-10-31",
            "--count",
            "3"
        )
        #expect(next.notes == ["02:00 to 02:30 come twice on 2027-10-31 in Europe/Berlin: only the first time counts"])
    }

    @Test func saysWhenThereIsNothing() throws {
        #expect(try forecast("cron(0 9 30 2 ? *)").lines == ["There is no occurrence."])
        #expect(
            try forecast("at(2027-03-28T02:30:00)", "--zone", "Europe/Berlin").lines
                == [
                    "There is no occurrence.", "02:30 does not exist on 2027-03-28 in Europe/Berlin: no occurrence",
                ]
        )
        let past = try forecast("at(2026-12-31T00:00:00)")
        #expect(past.notes == ["The time has passed: a schedule that is created with it happens at once."])
        let json = try forecast("at(2027-03-28T03:30:00)", "--zone", "Europe/Berlin").json
        let text = #"{"zone":"Europe/Berlin","occurrences":[{"local":"2027-03-28T03:30:00+02:00","#
        #expect(JSONValue.object(json).text == text + #""utc":"2027-03-28T01:30:00Z"}],"isAll":true,"notes":[]}"#)
    }

    @Test func explainsMistakes() throws {
        #expect(refusal("cron(0 9 * * * *)").contains("Write: cron(0 9 * * ? *)"))
        #expect(throws: ScheduleCommand.Mistake.self, "the usage of the command does not help here") {
            _ = try forecast("cron(0 9 * * * *)")
        }
        #expect(refusal("rate(1 day)", "--zone", "Mars").contains("There is no time zone 'Mars'"))
        #expect(refusal("rate(1 day)", "--after", "tomorrow").contains("--after takes a time such as"))
        #expect(
            refusal("rate(1 day)", "--zone", "Europe/Berlin", "--after", "2027-03-28T02:30").contains(
                "clocks of the time zone"
            )
        )
        #expect(refusal("rate(1 day)", "--count", "0").contains("--count takes 1 to 10000"))
        let notes = try forecast("rate(1 hours)").notes
        #expect(notes.count == 1 && notes[0].hasSuffix("Write: rate(1 hour)"))
    }
}
