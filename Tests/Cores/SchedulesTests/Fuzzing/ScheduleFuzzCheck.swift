import SansIO
import Schedules

/// Passes any bytes to the readers of zone files and of schedule expressions. Nothing may trap, and what is read must
/// agree with itself.
public enum ScheduleFuzzCheck {
    /// A result that contradicts another one.
    public struct Contradiction: Error {
        var text: String
    }

    /// Checks a zone file if the input begins like one, and an expression otherwise.
    public static func check(_ input: [UInt8]) throws {
        if input.starts(with: "TZif".utf8) {
            try checkZone(input)
        } else {
            let text = String(decoding: input, as: UTF8.self)
            for dialect in [ScheduleDialect.rule, .scheduler] { try checkExpression(text, dialect) }
        }
    }

    private static func checkZone(_ input: [UInt8]) throws {
        guard let zone = ZoneTransitions(zoneFile: input) else { return }
        let transitions = zone.transitions(after: .min / 2_000, through: .max / 2_000)
        for seconds in [0, 1_900_000_000, 7_258_118_399]
            + transitions.prefix(1_000).flatMap({ [$0.seconds - 1, $0.seconds] })
        {
            let local = seconds + zone.offset(atSeconds: seconds)
            // Clocks may have shown the time before.
            guard let first = zone.instant(ofLocalSeconds: local), first.seconds <= seconds,
                Int(first.seconds) + zone.offset(atSeconds: Int(first.seconds)) == local
            else { throw Contradiction(text: "no right instant for the local time \(local)") }
        }
        let daily = try ScheduleExpression("cron(30 2 * * ? *)", dialect: .rule)
        var time = Timestamp.zero
        for _ in 0..<10 {
            guard let next = daily.next(after: time, anchor: time, in: zone) else { break }
            guard next > time else { throw Contradiction(text: "an occurrence that is not later") }
            time = next
        }
    }

    private static func checkExpression(_ text: String, _ dialect: ScheduleDialect) throws {
        do throws(ScheduleError) {
            let expression = try ScheduleExpression(text, dialect: dialect)
            _ = expression.next(after: .zero, anchor: .zero)
        } catch {
            guard !error.description.isEmpty else { throw Contradiction(text: "no words for a refusal") }
            for proposal in error.proposals { _ = try ScheduleExpression(proposal, dialect: dialect) }
        }
    }
}
