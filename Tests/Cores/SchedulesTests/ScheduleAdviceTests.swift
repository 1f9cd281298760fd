import Schedules
import Testing

/// The words for mistakes that people make, and the expressions that are proposed instead.
@Suite struct ScheduleAdviceTests {
    private func refusal(_ text: String, _ dialect: ScheduleDialect) -> ScheduleError? {
        do throws(ScheduleError) {
            _ = try ScheduleExpression(text, dialect: dialect)
            return nil
        } catch {
            return error
        }
    }

    private func check(_ text: String, _ dialect: ScheduleDialect, fault: String, _ proposals: [String]) {
        guard let error = refusal(text, dialect) else {
            Issue.record("\(text) is accepted")
            return
        }
        #expect(error.description.hasPrefix(fault), "\(text): \(error)")
        #expect(error.proposals == proposals, "\(text): \(error)")
        if let last = proposals.last { #expect(error.description.hasSuffix(last)) }
        for proposal in proposals { #expect(refusal(proposal, dialect) == nil, "\(proposal)") }
    }

    /// The whole texts of the most frequent mistakes.
    @Test(arguments: [
        (
            "cron(0 9 * * MON-FRI)",
            "cron needs six fields, and this has five: the year is missing. Write: cron(0 9 ? * MON-FRI *)"
        ),
        (
            "cron(0 9 * * 1-5)",
            "cron needs six fields, and this has five: the year is missing. Weekdays are numbered from 1 for SUN, unlike "
                + "in Unix cron. Write: cron(0 9 ? * MON-FRI *)"
        ),
        (
            "cron(0 9 * * * *)",
            "Day-of-month and day-of-week cannot both be *: exactly one of them must be ?. Write: cron(0 9 * * ? *)"
        ),
        (
            "cron(0 9 1 * MON *)",
            "Day-of-month and day-of-week cannot both select days: exactly one of them must be ?. Write two schedules: "
                + "cron(0 9 1 * ? *) and cron(0 9 ? * MON *)"
        ),
        ("@daily", "@daily is not known here. Write: cron(0 0 * * ? *)"),
        (
            "rate(1 minutes)",
            "The unit of a rate is singular for 1 and plural for every other number. Write: rate(1 minute)"
        ), ("cron(71 * * * ? *)", "minute takes 0 to 59, not 71."),
    ])
    func words(text: String, expected: String) {
        #expect(refusal(text, .rule)?.description == expected)
    }

    @Test(arguments: [
        ("cron(0 9 ? * MON-FRI)", "cron needs six fields", "cron(0 9 ? * MON-FRI *)"),
        ("0 9 * * 1-5", "The expression must have the form cron(...)", "cron(0 9 ? * MON-FRI *)"),
        ("0 9 * * ? *", "The expression must have the form cron(...)", "cron(0 9 * * ? *)"),
        ("cron 0 9 * * ? *", "The expression must have the form cron(...)", "cron(0 9 * * ? *)"),
        ("cron(0 9 * * ? *", "The expression must have the form cron(...)", "cron(0 9 * * ? *)"),
        ("CRON(0 9 * * ? *)", "The expression must have the form cron(...)", "cron(0 9 * * ? *)"),
        (" cron(0 9 * * ? *)", "No blanks may stand before or after", "cron(0 9 * * ? *)"),
        ("cron( 0 9 * * ? *)", "The six fields have blanks between them", "cron(0 9 * * ? *)"),
        ("cron(0 9 ? * ? *)", "Day-of-month and day-of-week cannot both be ?", "cron(0 9 * * ? *)"),
        ("cron(0 9 1 * * *)", "Day-of-month and day-of-week cannot both select", "cron(0 9 1 * ? *)"),
        ("cron(0 9 * * MON *)", "Day-of-month and day-of-week cannot both select", "cron(0 9 ? * MON *)"),
        ("cron(0 9 ? * MONDAY *)", "day-of-week cannot be 'MONDAY'", "cron(0 9 ? * MON *)"),
        ("cron(0 9 ? * 0 *)", "day-of-week takes 1 to 7 or SUN to SAT, not 0", "cron(0 9 ? * SUN *)"),
        ("cron(0 9 * * 0)", "cron needs six fields", "cron(0 9 ? * SUN *)"),
        ("cron(0 9 * * 7)", "cron needs six fields", "cron(0 9 ? * SUN *)"),
        ("cron(0 9 * * 5-7)", "cron needs six fields", "cron(0 9 ? * FRI-SUN *)"),
        ("cron(0 9 * * */2)", "cron needs six fields", "cron(0 9 ? * SUN,TUE,THU,SAT *)"),
        ("cron(0 9 ? * MON/2 *)", "day-of-week has no steps", "cron(0 9 ? * MON,WED,FRI *)"),
        ("cron(0 0 9 ? * MON-FRI)", "cron has no field for seconds", "cron(0 9 ? * MON-FRI *)"),
        ("cron(0 0 9 * * ?)", "cron has no field for seconds", "cron(0 9 * * ? *)"),
        ("cron(0 0 9 * * 1-5)", "cron has no field for seconds", "cron(0 9 ? * MON-FRI *)"),
        ("cron(0 0 9 ? * MON-FRI 2030)", "cron has no field for seconds", "cron(0 9 ? * MON-FRI 2030)"),
        ("rate(5 minute)", "The unit of a rate is singular for 1", "rate(5 minutes)"),
        ("rate(30 seconds)", "A rate has no seconds", "rate(1 minute)"),
        ("rate(120 seconds)", "A rate has no seconds", "rate(2 minutes)"),
        ("rate(1.5 hours)", "A rate is a whole number", "rate(90 minutes)"),
        ("rate(2 weeks)", "A rate counts minutes, hours or days", "rate(14 days)"),
        ("rate(1 month)", "A rate counts minutes, hours or days", "cron(0 0 1 * ? *)"),
        ("rate( 10 minutes )", "A rate is a whole number", "rate(10 minutes)"),
        ("rate(10 MINUTES)", "A rate is a whole number", "rate(10 minutes)"),
        ("5 minutes", "The expression must have the form rate(...)", "rate(5 minutes)"),
    ])
    func proposesWhatWorks(text: String, fault: String, proposal: String) {
        check(text, .rule, fault: fault, [proposal])
    }

    @Test(arguments: [
        ("", "An expression has the form rate(...) or cron(...), such as"), ("nonsense", "An expression has the form"),
        ("@reboot", "An expression has the form"),
        ("at(2030-01-01T09:00:00)", "Rules have rate(...) and cron(...) only"),
        ("cron()", "cron needs six fields (minute, hour, day-of-month, month, day-of-week, year), and this has 0"),
        ("cron(*/0 * * * ? *)", "A step in minute is a number from 1 on"),
        ("cron(0 24 * * ? *)", "hour takes 0 to 23: midnight is 0, not 24"),
        ("cron(0 9 32 * ? *)", "day-of-month takes 1 to 31, not 32"),
        ("cron(0 9 1 13 ? *)", "month takes 1 to 12 or JAN to DEC, not 13"),
        ("cron(0 9 ? * NOT *)", "day-of-week cannot be 'NOT': it takes 1 to 7 or SUN to SAT"),
        ("cron(x 9 * * ? *)", "minute cannot be 'x': it takes numbers from 0 to 59"),
        ("cron(0 9 1 1 ? 2200)", "year takes 1970 to 2199, not 2200"),
        ("cron(0 9 1 1 ? 2030-2020)", "A range in year begins with the lower number"),
        ("cron(L 9 * * ? *)", "L is possible only in day-of-month and day-of-week"),
        ("cron(0 9 L3 * ? *)", "L is the last day of the month"),
        ("cron(0 9 ? * L5 *)", "L stands behind one weekday"), ("cron(0 9 W * ? *)", "W stands behind one day"),
        ("cron(0 9 ? * 15W *)", "W is possible only in day-of-month"),
        ("cron(0 9 ? * MON#6 *)", "# selects one weekday of each month"),
        ("cron(0 9 ? * MON#1,TUE#2 *)", "# selects one weekday of each month"),
        ("cron(0 9 1#2 * ? *)", "# is possible only in day-of-week"),
        ("cron(? 9 * * ? *)", "minute cannot be ?: write * for every minute"),
        ("cron(1,,2 9 * * ? *)", "A comma in minute has no value next to it"),
        ("rate(0 minutes)", "The number of a rate is a whole number from 1 on"),
        ("rate(-10 minutes)", "The number of a rate is a whole number from 1 on"),
        ("rate(90 seconds)", "A rate has no seconds"), ("rate(10)", "A rate is a number and minutes, hours or days"),
        ("rate(10 years)", "A rate counts minutes, hours or days"),
        ("rate(99999999999999999999 days)", "The interval is too long"),
    ])
    func explainsWithoutAProposal(text: String, fault: String) {
        check(text, .rule, fault: fault, [])
    }

    @Test(arguments: [
        ("at(2030-01-01T09:00:00Z)", "at(...) is the time on the clocks of", "at(2030-01-01T09:00:00)"),
        ("at(2030-01-01T09:00:00+02:00)", "at(...) is the time on the clocks of", "at(2030-01-01T07:00:00)"),
        ("at(2030-01-01T23:30:00-0130)", "at(...) is the time on the clocks of", "at(2030-01-02T01:00:00)"),
        ("at(2030-01-01)", "A one-time schedule is a date and a time", "at(2030-01-01T00:00:00)"),
        ("at(2030-01-01 09:00)", "A one-time schedule is a date and a time", "at(2030-01-01T09:00:00)"),
        ("at(2030-01-01T09:00:00.000)", "A one-time schedule is a date and a time", "at(2030-01-01T09:00:00)"),
        ("2030-01-01T09:00:00", "The expression must have the form at(...)", "at(2030-01-01T09:00:00)"),
        ("at(2030-02-30T09:00:00)", "There is no such date or time: 2030-02-30T09:00:00", nil),
        ("at(tomorrow)", "A one-time schedule is a date and a time", nil),
    ])
    func explainsOneTimeSchedules(text: String, fault: String, proposal: String?) {
        check(text, .scheduler, fault: fault, proposal.map { [$0] } ?? [])
    }

    @Test func namesTheTimeZoneOfAnInstant() {
        let text = refusal("at(2030-01-01T09:00:00Z)", .scheduler)?.description ?? ""
        #expect(text.hasSuffix(". With the time zone UTC, write: at(2030-01-01T09:00:00)"))
    }
}
