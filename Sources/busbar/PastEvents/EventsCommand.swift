import ArgumentParser
import EventModel
import Explain
import NodeSettings
import SansIO

struct EventsCommand: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "events",
        abstract: "List the past events of your account and their deliveries, newest first.",
        discussion: """
            It uses a tenant's access key, found as the aws command finds it. Times are in UTC, written 2030-12-31, \
            2030-12-31T23:59 or 2030-12-31T23:59:00. Gaps of the history are named on standard error. The exit status \
            is 1 if records could not be read. With --json, each line is one event.
            """
    )

    @Argument(help: "FIELD=VALUE, such as source=shop or detail.order.id=17. `detail.` can be left out.")
    var fields: [String] = []
    @Option(help: "Only events on this bus: its name or ARN.")
    var bus: String?
    @Option(help: "Only deliveries of this rule: its name or ARN.")
    var rule: String?
    @Option(help: "Only deliveries to this target: its ID or ARN.")
    var target: String?
    @Option(help: "Only this outcome.")
    var outcome: EventQuery.Outcome?
    @Option(help: "The start time.", transform: PeriodText.time)
    var from: Timestamp?
    @Option(help: "The end time, exclusive.", transform: PeriodText.time)
    var to: Timestamp?
    @Option(help: "End after so many events.")
    var limit: Int = 50
    @OptionGroup var client: ClientOptions

    /// The gaps that a healthy cell has too.
    private static let ordinaryGaps: Set<String> = ["begins", "trimmed", "notRecorded", "busMissing"]

    /// What the calls so far have found.
    private struct Progress {
        /// The events that are not printed yet. A table needs them all.
        var unprinted: [JSONObject] = []
        var found: Int = 0
        var gaps: [JSONObject] = []
        var cursor: JSONValue?
        var reached: Timestamp?

        var summary: String {
            let extent: String = reached.map { ", back to \(CivilTime($0).iso8601)" } ?? ""
            return "Found \(ShortText.count(found, "event"))\(extent)."
        }
    }

    func validate() throws {
        if limit < 1 { throw ValidationError("--limit must be at least 1.") }
        if let from, let to, from >= to { throw ValidationError("--from must be before --to.") }
    }

    func run() throws {
        var progress = Progress()
        do {
            try list(&progress)
        } catch {
            if progress.cursor != nil { show(progress) }
            throw error
        }
        show(progress)
        if progress.cursor != nil { StandardStreams.say("More may follow. Raise --limit, or give --to.") }
        guard progress.gaps.allSatisfy({ Self.ordinaryGaps.contains($0["kind"]?.string ?? "") }) else {
            throw ExitCode(1)
        }
    }

    private func list(_ progress: inout Progress) throws {
        var calls = try client.calls()
        var told: ContinuousClock.Instant = .now
        repeat {
            let page: JSONObject = try calls.call("ListEvents", input(after: progress))
            let events: [JSONObject] = page["events"]?.array?.compactMap(\.object) ?? []
            if client.json {
                for event in events { print(TerminalText.json(JSONValue.object(event).text.utf8)) }
            } else {
                progress.unprinted += events
            }
            progress.found += events.count
            for gap in page["gaps"]?.array?.compactMap(\.object) ?? [] where !progress.gaps.contains(gap) {
                progress.gaps.append(gap)
            }
            progress.cursor = page["cursor"]
            progress.reached = page["reached"]?.integer.map { Timestamp(milliseconds: Int64($0)) }
            if progress.cursor != nil, ContinuousClock.now - told >= .seconds(5) {
                told = .now
                StandardStreams.say(progress.summary)
            }
        } while progress.cursor != nil && progress.found < limit
    }

    private func input(after progress: Progress) -> JSONObject {
        let seconds: (Timestamp) -> JSONValue = { .number(String(Double($0.milliseconds) / 1_000)) }
        var input: JSONObject = [
            "fields": .array(fields.map(JSONValue.string)), "limit": .integer(min(limit - progress.found, 100)),
        ]
        input["bus"] = bus.map(JSONValue.string)
        input["rule"] = rule.map(JSONValue.string)
        input["target"] = target.map(JSONValue.string)
        input["outcome"] = outcome.map { .string($0.rawValue) }
        input["from"] = from.map(seconds)
        input["before"] = to.map(seconds)
        input["after"] = progress.cursor
        return input
    }

    private func show(_ progress: Progress) {
        for line in PastEventText.lines(progress.unprinted) { print(line) }
        // The notes follow the table, also where both streams go to one pipe.
        _ = StandardStreams.flush()
        StandardStreams.say(progress.summary)
        for gap in progress.gaps { StandardStreams.say(gap["text"]?.string ?? "") }
    }
}

extension EventQuery.Outcome: ExpressibleByArgument {}
