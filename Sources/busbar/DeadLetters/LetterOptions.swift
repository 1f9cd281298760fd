import AdminAPI
import ArgumentParser
import EventModel
import NodeSettings
import NodeSupport
import Router
import SansIO

/// Chooses the dead letters of a command.
struct LetterOptions: ParsableArguments {
    @Option(help: "Only the letters of the event with this ID. Repeat it for several.")
    var event: [String] = []
    @Option(help: "Only the letter with this ID, which `busbar dlq peek` shows. Repeat it for several.")
    var id: [String] = []
    @Option(
        help:
            "Only letters with this error code, for example NO_PERMISSIONS, in any letter case. Repeat it for several."
    )
    var reason: [String] = []
    @Option(help: "Only letters for this target: its ARN, its name, or a queue's URL. Repeat it for several.")
    var target: [String] = []
    @Option(
        help: "Only letters of this rule, schedule, function or MQTT source: its ARN or name. Repeat it for several."
    )
    var rule: [String] = []
    @Option(help: "Only letters that are older than this, such as 30m, 12h or 7d.")
    var olderThan: String?
    @Option(help: "Only letters that are at most this old.")
    var newerThan: String?
    @Option(help: "Only letters from this time on, such as 2030-12-31T23:59:00Z.", transform: PeriodText.time)
    var from: Timestamp?
    @Option(help: "Only letters from before this time.", transform: PeriodText.time)
    var before: Timestamp?

    var isByID: Bool { !event.isEmpty || !id.isEmpty }

    func validate() throws {
        for (name, age) in [("--older-than", olderThan), ("--newer-than", newerThan)] {
            if let age, ShortText.duration(age) == nil {
                throw ValidationError("\(name) takes an age such as 30m, 12h or 7d, and not '\(age)'.")
            }
        }
        if olderThan != nil, before != nil { throw ValidationError("Give either --older-than or --before.") }
        if newerThan != nil, from != nil { throw ValidationError("Give either --newer-than or --from.") }
        if !event.isEmpty, !id.isEmpty { throw ValidationError("Give either --event or --id.") }
        let now: Timestamp = .system
        var choice: LetterChoice = LetterChoice()
        choice.before = end(now: now)
        do throws(LetterFault) {
            try choice.select(ids: Self.list(id), eventIDs: Self.list(event), from: start(now: now))
        } catch {
            throw ValidationError(error.text)
        }
    }

    func input(now: Timestamp) throws -> LetterInput {
        try .with {
            $0.reason = LetterFilter(reason)
            $0.target = LetterFilter(target)
            $0.rule = LetterFilter(rule)
            $0.ids = Self.list(id)
            $0.eventIds = Self.list(event)
            $0.from = start(now: now).map { Int($0.milliseconds) }
            $0.before = end(now: now).map { Int($0.milliseconds) }
        }
    }

    /// Names the IDs that no letter had, and fails if there is one.
    func requireIDs(in sum: LetterSum) throws {
        let missing: [String] = (event + id).filter { !sum.found.contains($0.lowercased()) }
        guard !missing.isEmpty else { return }
        let hasFilters: Bool =
            !(reason + target + rule).isEmpty || (olderThan ?? newerThan) != nil || (from ?? before) != nil
        let letter: String =
            hasFilters ? "No letter that you may read and that the other filters select" : "No letter that you may read"
        for one in missing { StandardStreams.say("\(letter) has the \(id.isEmpty ? "event" : "ID") \(one).") }
        throw ExitCode(1)
    }

    private static func list(_ ids: [String]) -> [String]? { ids.isEmpty ? nil : ids }

    private func start(now: Timestamp) -> Timestamp? { from ?? Self.time(newerThan, before: now) }

    private func end(now: Timestamp) -> Timestamp? { before ?? Self.time(olderThan, before: now) }

    private static func time(_ age: String?, before now: Timestamp) -> Timestamp? {
        age.flatMap { ShortText.duration($0) }.map { now + (.zero - $0) }
    }
}
