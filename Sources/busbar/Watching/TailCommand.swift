import AdminAPI
import ArgumentParser
import EventModel
import Foundation
import Glibc
import NodeSettings
import NodeSupport
import RetainedModel
import RuleCatalog
import SansIO

struct TailCommand: SharedCommand {
    static let operatorsChooseRegion: Bool = true
    static let scope: CommandScope = .account
    static let configuration = CommandConfiguration(
        commandName: "tail",
        abstract: "Show the events of a bus as they are accepted.",
        discussion: scope.help(
            """
            Operators ask the admin address. Anybody else uses an access key: the \
            policies must allow the action busbar:TailEvents on the bus, and can hide fields. Watching never slows a \
            bus: if this terminal is too slow, it misses events, and says how many. A retained bus always needs an \
            access key, and a slow terminal only falls behind there. Ctrl-C ends the command.
            """
        )
    )

    @Argument(help: "The bus: its name, or its ARN. The default is the bus `default`.")
    var bus: String?
    @Option(help: "An event pattern that chooses events, such as '{\"source\": [\"shop\"]}'.")
    var pattern: String?
    @Option(
        help: ArgumentHelp("Start in the past of a retained bus: \(LogPoint.forms).", valueName: "time"),
        transform: LogPoint.init
    )
    var from: LogPoint?
    @Option(help: "The account of the bus, at an admin address of a cell with several accounts.")
    var account: String?
    @OptionGroup var output: FormatOptions
    @Option(help: "End after so many events.")
    var count: Int?
    @OptionGroup var node: AdminOptions
    @OptionGroup var tenant: TenantOptions

    /// How many seconds a question waits for events.
    private static let wait = 10

    var json: Bool { output.isJSON }
    var impliedCaller: Caller? { needsRetained ? .tenant : account == nil ? nil : .operator }

    private var needsRetained: Bool { from != nil || bus.flatMap { RetainedBusARN($0) } != nil }

    func validate() throws {
        if tenant.isGiven, account != nil {
            throw ValidationError("An access key shows its own account: omit --account.")
        }
        guard !needsRetained || !node.isGiven && account == nil else {
            throw ValidationError(
                "A retained bus needs an access key. Use --profile instead of --admin, --config or --account."
            )
        }
    }

    func cells(in group: LocalGroup) throws -> [GroupCell] {
        if let owner = bus.flatMap({ ARN($0)?.account }) ?? account { return [try group.host(of: owner)] }
        let answers: GroupAnswers<[String]> = group.ask { try $0.client().call(\.accounts).accounts }
        guard answers.failed.isEmpty, answers.found.flatMap(\.value).count == 1 else {
            throw ValidationError("Name the account with --account, or give the ARN of a bus.")
        }
        return answers.found.filter { !$0.value.isEmpty }.map(\.cell)
    }

    func run() async throws {
        if let account { try AccountID.argument(account) }
        let (first, name): (any TailSource, String) = try naming(
            bus ?? "default",
            as: [.classicBus, .retainedBus],
            begin
        )
        var source: any TailSource = first
        StandardStreams.advise(onPattern: pattern)
        if !json { StandardStreams.say("Events of \(name). Ctrl-C ends.") }
        var left = count ?? .max
        while left > 0 {
            let page = try source.next(wait: Self.wait)
            for event in page.events.prefix(left) { print(json ? Self.line(event) : source.text(event)) }
            left -= page.events.count
            if page.lost > 0 {
                StandardStreams.say("\(ShortText.count(page.lost, "event")) left out: \(source.causesOfLoss).")
            }
            guard StandardStreams.flush() else { return }
        }
    }

    private func begin() throws -> (any TailSource, String) {
        func begun(_ new: some TailSource) throws -> (any TailSource, String) {
            var source = new
            let name: String = try source.begin()
            return (source, name)
        }
        if from != nil, let classic = bus.flatMap({ BusAddress(arn: $0) }) {
            throw NamedBus.needsRetained("--from", classic)
        }
        guard let calls = try tenantCalls(.events, region: bus.flatMap { ARN($0)?.region }) else {
            do { return try begun(AdminTail(client: try node.client(), command: self)) } catch let failure
                as AdminClient.Failure where failure.status == 404
            {
                throw AdvisedFailure(failure.description, "For a retained bus, add --profile or --endpoint.")
            }
        }
        let retained: RetainedBusTail = RetainedBusTail(calls, bus: bus ?? "default", pattern: pattern, from: from)
        if needsRetained { return try begun(retained) }
        let classic: Result<(any TailSource, String), any Error> = Result { try begun(SignedTail(calls, self)) }
        guard let bus, ARN(bus) == nil else { return try classic.get() }
        switch (classic, Result { try begun(retained) }) {
        case (.success, .success((_, let other))):
            StandardStreams.say("This is the classic bus \(bus). For the retained one, give its ARN, \(other).")
        case (.failure(let failure as SignedCalls.Failure), let second)
        where failure.isMissing || failure.isUnavailable:
            guard case .failure(let other as SignedCalls.Failure) = second, other.isMissing || !failure.isMissing
            else { return try second.get() }
        default: break
        }
        return try classic.get()
    }

    /// An event in one line. Outside of strings, which have none, the end of a line is only white space.
    static func line(_ event: String) -> String {
        TerminalText.json(event.utf8)
    }

    /// An event for a person: time, source, detail type and detail.
    static func text(_ event: String) -> String {
        guard let object = (try? JSONValue(parsing: Array(event.utf8)))?.object else { return line(event) }
        let instant = object["time"]?.string.flatMap { Timestamp(rfc3339: $0) }
        let time = instant.map { String(CivilTime($0).iso8601.dropFirst(11).prefix(8)) } ?? "--:--:--"
        let source = ShortText.cut(object["source"]?.string ?? "-", to: 60)
        let type = ShortText.cut(object["detail-type"]?.string ?? "-", to: 60)
        let detail = TerminalText.escaped((object["detail"] ?? .object([:])).text)
        return "\(time)  \(source)  \(type)  \(detail)"
    }
}

/// Where the events of a tail come from.
protocol TailSource {
    /// Begins the tail; returns the bus.
    mutating func begin() throws -> String
    /// Waits for events.
    mutating func next(wait: Int) throws -> (events: [String], lost: Int)
    /// An event for a person.
    func text(_ event: String) -> String
    var causesOfLoss: String { get }
}

extension TailSource {
    func text(_ event: String) -> String { TailCommand.text(event) }
    var causesOfLoss: String { "this terminal is too slow for the bus, or filtering exceeds a limit" }
}

/// A tail at the admin address.
private struct AdminTail: TailSource {
    let client: AdminClient
    let command: TailCommand
    var id: String?

    mutating func begin() throws -> String {
        var input = try TailInput.with { ($0.bus, $0.pattern) = (command.bus, command.pattern) }
        (input.account, input.region) = (command.account, command.tenant.region)
        let answer = try client.call(\.tail, input)
        id = answer.tail
        return answer.bus ?? ""
    }

    mutating func next(wait: Int) throws -> (events: [String], lost: Int) {
        let page = try client.call(\.tail, .with { ($0.tail, $0.wait) = (id, wait) })
        return (page.events ?? [], page.lost ?? 0)
    }
}

/// A tail at the API listener, with an access key.
private struct SignedTail: TailSource {
    var calls: SignedCalls
    let bus: String
    let pattern: String?
    var id: JSONValue?

    init(_ calls: SignedCalls, _ command: TailCommand) {
        self.calls = calls
        bus = command.bus ?? "default"
        pattern = command.pattern
    }

    mutating func begin() throws -> String {
        id = try ask(wait: 0)["Tail"]
        return bus
    }

    mutating func next(wait: Int) throws -> (events: [String], lost: Int) {
        let page = try ask(wait: wait)
        return ((page["Events"]?.array ?? []).compactMap(\.string), page["Lost"]?.integer ?? 0)
    }

    private mutating func ask(wait: Int) throws -> JSONObject {
        var input: JSONObject = ["EventBusName": .string(bus), "WaitSeconds": .integer(wait)]
        input["EventPattern"] = pattern.map(JSONValue.string)
        input["Tail"] = id
        return try calls.call("TailEvents", input)
    }
}
