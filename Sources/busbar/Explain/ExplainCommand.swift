import AdminAPI
import ArgumentParser
import EventModel
import Explain

struct ExplainCommand: SharedCommand {
    static let scope: CommandScope = .account
    static let configuration = CommandConfiguration(
        commandName: "explain",
        abstract: "Show an event's rule matches and deliveries, and why it did not arrive.",
        discussion: scope.help(
            """
            The first line has the most probable cause. Ask the cell where the event was put. Its history has every \
            event for an hour or longer, and what went wrong for 14 days. With --subscription, it tells \
            why the filter of your subscription does not match an event of the owner's bus.
            """
        )
    )

    @Argument(help: "The event's id, as PutEvents returned it, or its reference from `busbar events`.")
    var event: String?
    @Option(
        help: ArgumentHelp(
            "The name or the ARN of your subscription. On a retained bus, the event can be a sequence number, or be left out for the latest ones that do not match.",
            valueName: "name"
        )
    )
    var subscription: String?

    @OptionGroup var node: AdminOptions
    @OptionGroup var tenant: TenantOptions

    @Flag(help: "Show every rule that did not match, and not only the nearest misses. JSON always has all.")
    var all: Bool = false
    @Flag(help: "Print the response as JSON.")
    var json = false

    var impliedCaller: Caller? { subscription == nil ? nil : .tenant }

    func validate() throws {
        guard subscription == nil else {
            if node.isGiven {
                throw ValidationError("--subscription needs the subscriber's access key, as with --profile.")
            }
            return
        }
        guard let event else { throw ValidationError("Give the id of an event, or --subscription.") }
        guard EventStory.namesEvent(event) else {
            throw ValidationError(
                "'\(event)' is no event id. PutEvents returns one, like 5c8a3f0e-0a5c-4e1b-9d53-0f4a3c2b1a00."
            )
        }
    }

    func run() async throws {
        var calls = try tenantCalls(region: subscription.flatMap { ARN($0)?.region })
        if let subscription, var client = calls {
            let explanation: SubscriptionExplanation = SubscriptionExplanation(subscription: subscription, event: event)
            let answer: JSONObject = try explanation.ask(&client)
            return CommandOutput.show(answer, as: explanation.lines(of: answer), isJSON: json)
        }
        let event: String = event ?? ""
        show(try calls?.call("ExplainEvent", ["id": .string(event)]) ?? node.client().call(\.explain, event))
    }

    func run(in group: LocalGroup) async throws {
        let answers: GroupAnswers<JSONObject> = group.ask { try $0.client().call(\.explain, event ?? "") }
        if let place = Self.origin(among: answers.found.map(\.value)) {
            CommandScope.announce("cell \(answers.found[place].cell.name)")
            show(answers.found[place].value)
            return try answers.reportFailures()
        }
        try group.requireAll(answers, toFind: "the event")
        show(answers.found[0].value)
    }

    /// The index of the story that begins where the event was put; nil if no cell knows it. That story has all later hops.
    static func origin(among stories: [JSONObject]) -> Int? {
        let start: (Int) -> String = { stories[$0]["buses"]?.array?.first?.object?["time"]?.string ?? "" }
        let hops: (Int) -> Int = { stories[$0]["hops"]?.array?.count ?? 0 }
        return stories.indices.filter { stories[$0]["buses"]?.array?.isEmpty == false }
            .min { hops($0) == hops($1) ? start($0) < start($1) : hops($0) > hops($1) }
    }

    private func show(_ story: JSONObject) {
        var answer: JSONObject = story
        answer["lines"] = nil
        answer["briefLines"] = nil
        CommandOutput.show(answer, as: Self.lines(story, all: all), isJSON: json)
    }

    /// The answer for a person. Events and other cells can say anything, also to a terminal.
    static func lines(_ answer: JSONObject, all: Bool = false) -> [String] {
        let brief: JSONValue? = all ? nil : answer["briefLines"]
        return ((brief ?? answer["lines"])?.array ?? []).map { ShortText.cut($0.string ?? "", to: .max) }
    }
}
