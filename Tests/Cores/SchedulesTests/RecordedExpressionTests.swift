import Schedules
import Testing

/// Every expression whose acceptance or refusal by AWS is recorded in docs/internals/aws.
@Suite struct RecordedExpressionTests {
    private func isAccepted(_ text: String, _ dialect: ScheduleDialect) -> Bool {
        (try? ScheduleExpression(text, dialect: dialect)) != nil
    }

    /// spec: patterns §8.3, §8.5, control §17.4, §17.5
    @Test(arguments: [
        "cron(0-15/1 8-8 ? * 2,3,4,5,6,7 *)", "cron(30-30 13-13 ? * 2,4,6 *)", "cron(1-31/30 1-1 ? * 1,7 *)",
        "cron(*/15 * * * ? *)", "cron(0-59/10 0-23/2 ? * * *)", "cron(0 9 ? * SAT#3 *)", "cron(0 9 ? * 6L *)",
        "cron(0,30 9 1-5 * ? *)", "cron(0/15 * * * ? *)", "cron(0 9 ? JAN-MAR MON-FRI *)", "cron(0 9 1 1 ? 2020)",
        "cron(1/10 * * * ? *)", "cron(0-30/10 * * * ? *)", "cron(0 20-2 * * ? *)", "cron(50-10/5 * * * ? *)",
        "cron(0 9 1 NOV-FEB ? *)", "cron(0 9 ? * FRI-MON *)", "cron(0 9 28-3 * ? *)", "cron(0 9 L * ? *)",
        "cron(0 9 L-3 * ? *)", "cron(0 9 15W * ? *)", "cron(0 9 30 2 ? *)", "rate(1 minute)", "rate(5 minutes)",
        "rate(1 hour)", "rate(2 hours)", "rate(1 day)", "rate(7 days)",
    ])
    func bothAccept(text: String) {
        #expect(isAccepted(text, .rule))
        #expect(isAccepted(text, .scheduler))
    }

    /// spec: patterns §8.2, §8.3, control §4.2, §5.2, §17.4
    @Test(arguments: [
        "cron(0 1 * * * *)", "cron(7 20 * * NOT *)", "cron(INVALID)", "cron(0 dummy ? * MON-FRI *)",
        "cron(71 8 1 * ? *)", "cron(71 * * * ? *)", "cron()", "cron(0 1 * * *)", "cron(INVALID * * * ? *)",
        "cron(0 1 1 * MON *)", "0 1 * * ? *", "rate(10 seconds)", "rate(10 years)", "rate()", "rate(10)",
        "rate(10 minutess)", "rate(10 MINUTES)", "rate(0 minutes)", "rate(foo minutes)", "rate(-10 minutes)",
        "rate( 10 minutes )", " rate(10 minutes)", "at(2021-12-31T23:59:59Z)", "at(2021-12-31)",
    ])
    func bothRefuse(text: String) {
        #expect(!isAccepted(text, .rule))
        #expect(!isAccepted(text, .scheduler))
    }

    /// spec: patterns §8.3
    @Test(arguments: [ScheduleDialect.rule, .scheduler]) func aCommaMayFollowAField(dialect: ScheduleDialect) throws {
        for text in ["cron(0, 4, *, *, ?, *)", "cron(0,30, 4 ?, JAN,MAR,  2#1, 2030)", "cron(0, 4, L, *, ?, *)"] {
            let plain = text.replacing(", ", with: " ")
            #expect(try ScheduleExpression(text, dialect: dialect) == ScheduleExpression(plain, dialect: dialect))
        }
        for text in [
            "cron(0,, 4 * * ? *)", "cron(, 4 * * ? *)", "cron(0 4 , * ? *)", "cron(0 4 ? * , *)", "cron(0,4,*,*,?,*)",
            "cron(0 4 * * ? *,)",
        ] {
            #expect(!isAccepted(text, dialect), "\(text)")
        }
    }

    /// spec: patterns §8.2, §8.5, control §4.2, §5.2, §17.5
    @Test(arguments: [
        "rate(1 hours)", "rate(1 minutes)", "rate(10 minute)", "at(2021-12-31T23:59:59)", "at(2030-12-31T23:59:59)",
    ])
    func onlySchedulerAccepts(text: String) {
        #expect(!isAccepted(text, .rule))
        #expect(isAccepted(text, .scheduler))
    }
}
