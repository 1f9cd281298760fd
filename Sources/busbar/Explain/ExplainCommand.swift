import AdminAPI
import ArgumentParser
import EventModel
import Explain

struct ExplainCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "explain",
        abstract: "Show an event's rule matches and deliveries, and why it did not arrive.",
        discussion: CommandScope.cell.help(
            """
            The first line has the most probable cause. Ask the cell where the event was put. Its history has every \
            event for an hour or longer, and what went wrong for 14 days.
            """
        )
    )

    @Argument(help: "The event's id, as PutEvents returned it.")
    var event: String

    @OptionGroup var node: AdminOptions
    @OptionGroup var tenant: TenantOptions

    @Flag(help: "Print the response as JSON.")
    var json = false

    func run() async throws {
        guard EventStory.isID(event) else {
            throw ValidationError(
                "'\(event)' is no event id. PutEvents returns one, like 5c8a3f0e-0a5c-4e1b-9d53-0f4a3c2b1a00."
            )
        }
        var calls = try tenant.calls(beside: node)
        var answer = try calls?.call("ExplainEvent", ["id": .string(event)]) ?? node.client().call(\.explain, event)
        guard json else {
            for line in Self.lines(answer) { print(line) }
            return
        }
        answer["lines"] = nil
        print(JSONValue.object(answer).text)
    }

    /// The answer for a person. Events and other cells can say anything, also to a terminal.
    static func lines(_ answer: JSONObject) -> [String] {
        (answer["lines"]?.array ?? []).map { ShortText.cut($0.string ?? "", to: .max) }
    }
}
