import ArgumentParser
import EventModel
import NodeRuntime
import NodeSettings
import SansIO
import Schedules

struct ScheduleCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "schedule",
        abstract: "Work with schedule expressions.",
        subcommands: [Next.self]
    )

    /// A mistake in an expression or a time zone. The usage of the command, which a `ValidationError` adds, would not help.
    struct Mistake: Error, CustomStringConvertible {
        let description: String
    }

    struct Next: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "next",
            abstract: "Print the next times of a schedule expression, or what is wrong with it.",
            discussion: """
                Needs no node. Times are written 2030-12-31, 2030-12-31T23:59 or 2030-12-31T23:59:00, on the clocks of the \
                time zone, with Z at the end in UTC, or as in RFC 3339 with an offset.
                """
        )

        @Argument(
            help: "The expression in quotes: rate(5 minutes), cron(0 9 ? * MON-FRI *) or at(2030-12-31T23:59:00)."
        )
        var expression: String

        @Option(help: "The time zone of cron(...) and at(...), such as Europe/Berlin. Rules always use UTC.")
        var zone = "UTC"

        @Option(help: "How many times to print, up to 10000.")
        var count = 10

        @Option(help: "Print what comes after this time instead of now. A rate counts from here unless it has a start.")
        var after: String?

        @Option(help: "The schedule's StartDate.")
        var start: String?

        @Option(help: "The schedule's EndDate.")
        var end: String?

        @Flag(help: "Print the times as JSON.")
        var json = false

        func validate() throws {
            guard (1...10_000).contains(count) else { throw ValidationError("--count takes 1 to 10000.") }
        }

        func run() async throws {
            let forecast = try forecast(zones: SystemTimeZones(), now: .system)
            guard !json else { return print(JSONValue.object(forecast.json).text) }
            for line in forecast.lines { print(line) }
        }

        /// What the command prints.
        func forecast(zones: any TimeZones, now: Timestamp) throws -> ScheduleForecast {
            let parsed: ScheduleExpression
            switch parse(.scheduler) {
            case .success(let expression): parsed = expression
            case .failure(let error): throw Mistake(description: error.description)
            }
            guard let found = zones.zone(zone) else { throw Mistake(description: zones.refusal(of: zone)) }
            // Whole seconds, because the times are printed without fractions.
            var range = ScheduleForecast.Range(after: Timestamp(milliseconds: now.seconds * 1_000), count: count)
            if let after { range.after = try Self.time(after, "--after", in: found) }
            range.start = try start.map { try Self.time($0, "--start", in: found) }
            range.end = try end.map { try Self.time($0, "--end", in: found) }
            var forecast = ScheduleForecast(parsed, zoneName: zone, zone: found, range: range)
            if case .rate = parsed, case .failure(let error) = parse(.rule) {
                forecast.notes.append("Only EventBridge Scheduler takes this expression, and rules do not. \(error)")
            }
            if case .at = parsed, let time = parsed.next(after: .zero, anchor: .zero, in: found), time <= now {
                forecast.notes.append("The time has passed: a schedule that is created with it happens at once.")
            }
            return forecast
        }

        private func parse(_ dialect: ScheduleDialect) -> Result<ScheduleExpression, ScheduleError> {
            Result { () throws(ScheduleError) in try ScheduleExpression(expression, dialect: dialect) }
        }

        private static func time(_ text: String, _ option: String, in zone: ZoneTransitions) throws -> Timestamp {
            if let time = Timestamp(rfc3339: text) { return time }
            let isUTC = text.hasSuffix("Z")
            let bytes = Array(text.utf8.dropLast(isUTC ? 1 : 0))
            let forms: [StaticString] = ["0000-11-22T33:44:55", "0000-11-22T33:44", "0000-11-22"]
            guard let seconds = forms.lazy.compactMap({ CivilTime(bytes.span, form: $0)?.secondsSince1970 }).first
            else {
                throw ValidationError("\(option) takes a time such as 2030-12-31T23:59:00, and not '\(text)'.")
            }
            guard let time = (isUTC ? ZoneTransitions.utc : zone).instant(ofLocalSeconds: seconds) else {
                throw ValidationError("\(option): the clocks of the time zone skip \(text).")
            }
            return time
        }
    }
}
