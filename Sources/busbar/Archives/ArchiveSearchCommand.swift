import AdminAPI
import ArgumentParser
import EventModel
import InspectionAPI
import NodeSupport
import SansIO
import StorePorts
import TextFiles

struct ArchiveSearchCommand: SharedCommand {
    static let scope: CommandScope = .account
    static let configuration = CommandConfiguration(
        commandName: "search",
        abstract: "Find archived events by their fields, and print them as JSON Lines, ordered by minute.",
        discussion: scope.help(
            """
            A search reads every event of its period, so give --from if you can. Times are in UTC, written \
            2030-12-31, 2030-12-31T23:59 or 2030-12-31T23:59:00. The exit status is 1 if events could not be searched.
            """
        )
    )

    @Argument(help: "The archive's name, or its ARN.")
    var archive: String
    @Argument(help: "FIELD=VALUE, such as source=shop or detail.order.id=17. `detail.` can be left out.")
    var fields: [String] = []
    @Option(help: "An event pattern, instead of fields.")
    var pattern: String?
    @Option(help: "The start time.", transform: PeriodText.time)
    var from: Timestamp?
    @Option(help: "The end time, exclusive.", transform: PeriodText.time)
    var to: Timestamp?
    @Option(help: "End after so many matches.")
    var limit: Int?
    @OptionGroup var output: OnlyJSONOption
    @OptionGroup var node: AdminOptions
    @OptionGroup var tenant: TenantOptions

    /// The result of one call.
    private struct Page {
        var events: [[UInt8]] = []
        var searched: Int = 0
        var undecided: Int = 0
        var isDamaged: Bool = false
        var cursor: String?
        var reached: Timestamp?
    }

    func validate() throws {
        if let limit, limit < 1 { throw ValidationError("--limit must be at least 1.") }
        if let from, let to, from >= to { throw ValidationError("--from must be before --to.") }
    }

    var json: Bool { output.json }

    func cells(in group: LocalGroup) throws -> [GroupCell] {
        [try group.cell(ofArchive: archive)]
    }

    func run() async throws {
        let query = try ArchiveQuery(pattern: pattern, fields: fields, work: .unlimited)
        StandardStreams.advise(onPattern: pattern)
        var calls = try tenantCalls(region: ARN(archive)?.region)
        var (total, found, most) = (Page(), 0, limit ?? .max)
        var told = ContinuousClock.now
        repeat {
            let page: Page
            do {
                let answer = try naming(archive, as: [.archive]) {
                    try calls?.call("SearchArchive", input(after: total.cursor, limit: most - found))
                }
                page = try answer.map(Self.page) ?? export(query, after: total.cursor, limit: most - found)
            } catch {
                if total.cursor != nil { StandardStreams.say(Self.summary(total, found)) }
                throw error
            }
            try StandardStreams.export(JSONLines.joined(page.events + [[]])[...])
            found += page.events.count
            total.searched += page.searched
            total.undecided += page.undecided
            total.isDamaged = total.isDamaged || page.isDamaged
            (total.cursor, total.reached) = (page.cursor, page.reached)
            if total.cursor != nil, ContinuousClock.now - told >= .seconds(5) {
                told = .now
                StandardStreams.say(Self.summary(total, found))
            }
        } while total.cursor != nil && found < most
        StandardStreams.say(Self.summary(total, found))
        if total.isDamaged { StandardStreams.say("Part of the archive is corrupt, and was not searched.") }
        if total.undecided > 0 {
            StandardStreams.say(
                "The pattern takes too many comparisons for \(ShortText.count(total.undecided, "event"))."
            )
        }
        if total.isDamaged || total.undecided > 0 { throw ExitCode(1) }
    }

    private static func summary(_ total: Page, _ found: Int) -> String {
        let extent = total.reached.map { ", up to \(CivilTime($0).iso8601)" } ?? ""
        return "Found \(found) of \(ShortText.count(total.searched, "event"))\(extent)."
    }

    private func input(after cursor: String?, limit: Int) -> JSONObject {
        let seconds = { (time: Timestamp) in JSONValue.number(String(Double(time.milliseconds) / 1_000)) }
        var input: JSONObject = [
            "archive": .string(archive), "fields": .array(fields.map(JSONValue.string)),
            "limit": .integer(min(limit, 100)),
        ]
        input["pattern"] = pattern.map(JSONValue.string)
        input["from"] = from.map(seconds)
        input["before"] = to.map(seconds)
        input["after"] = cursor.map(JSONValue.string)
        return input
    }

    private static func page(_ answer: JSONObject) -> Page {
        let events = (answer["events"]?.array ?? []).compactMap(\.string)
        return Page(
            events: events.map(JSONLines.line),
            searched: answer["searched"]?.integer ?? 0,
            undecided: answer["undecided"]?.integer ?? 0,
            isDamaged: answer["isDamaged"]?.bool ?? false,
            cursor: answer["cursor"]?.string,
            reached: answer["reached"]?.integer.map { Timestamp(milliseconds: Int64($0)) }
        )
    }

    /// An operator may export everything, so the command matches the events itself and spares the node.
    private func export(_ query: ArchiveQuery, after cursor: String?, limit: Int) throws -> Page {
        var request = try ExportInput.with { ($0.archive, $0.after) = (archive, cursor) }
        (request.from, request.before) = (from.map { Int($0.milliseconds) }, to.map { Int($0.milliseconds) })
        let exported = try node.client().call(\.exportEvents, request)
        var page = Page(isDamaged: !exported.head.damage.isEmpty, cursor: exported.head.cursor)
        page.reached = page.cursor.flatMap { ArchiveCursor($0) }.map { Timestamp(milliseconds: $0.minute * 60_000) }
        for line in JSONLines.split(exported.events) {
            guard page.events.count < limit else {
                // The rest of the page was not searched.
                let time = (try? JSONValue(parsing: Array(line)))?.object?["time"]?.string
                page.reached = time.flatMap { Timestamp(rfc3339: $0) }.map {
                    Timestamp(milliseconds: $0.minute * 60_000)
                }
                break
            }
            page.searched += 1
            let event = Array(line)
            guard let matches = query.matches(event, work: .ownerless) else {
                page.undecided += 1
                continue
            }
            if matches { page.events.append(event) }
        }
        return page
    }
}
