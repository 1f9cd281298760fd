import ArgumentParser
import EventModel
import RetainedModel
import SansIO
import StackCalls
import TextFiles

struct BusCatalogCommand: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "catalog",
        abstract: "List the buses that you may subscribe to, or the types of events and the fields of one.",
        discussion: """
            The list has the buses of both kinds in all cells. The fields come from a sample of the events that you \
            would get as a subscriber.
            """
    )

    @Argument(help: "The name or the ARN of a bus. Without it, the command lists the buses.")
    var bus: String?
    @Option(
        help: ArgumentHelp("List only buses with this text in their name, owner or description.", valueName: "text")
    )
    var search: String?
    @OptionGroup var type: EventTypeOptions
    @Option(
        help: ArgumentHelp("Sample a retained bus from there on: \(LogPoint.forms).", valueName: "time"),
        transform: { try LogPoint($0) }
    )
    var from: LogPoint?
    @Option(help: ArgumentHelp("Show the events of a retained bus that this filter would match.", valueName: "json"))
    var pattern: String?
    @OptionGroup var options: ClientOptions

    func validate() throws {
        guard bus != nil || type.input.members.isEmpty && from == nil && pattern == nil else {
            throw ValidationError("--source, --detail-type, --from and --pattern need a bus.")
        }
        guard bus == nil || search == nil else { throw ValidationError("Give either a bus or --search.") }
        guard from != .latest else { throw ValidationError("--from takes \(LogPoint.forms).") }
    }

    func run() throws {
        let calls: SubscriptionCalls = try options.account()
        guard let bus else { return try list(calls) }
        var input: JSONObject = type.input
        input["bus"] = .string(try calls.catalogARN(of: bus))
        input["from"] = from?.seconds
        input["pattern"] = pattern.map(JSONValue.string)
        let found: JSONObject = try calls.caller.call(.inspect, "DescribeCatalog", input)
        options.show(found, as: pattern == nil ? CatalogText.types(found) : CatalogText.matches(found))
    }

    private func list(_ calls: SubscriptionCalls) throws {
        let found: JSONObject = try calls.offeredBuses(search: search)
        let rows: [[String]] = found.objects("buses").map { bus in
            ["name", "kind", "owner", "description", "bus"].map { bus[$0]?.string ?? "-" }
        }
        let none: String = search == nil ? "There is no bus that you may subscribe to." : "No such bus was found."
        options.show(
            found,
            as: rows.isEmpty ? [none] : TextTable.lines([["NAME", "KIND", "OWNER", "DESCRIPTION", "ARN"]] + rows)
        )
        if found["isPartial"] == true { calls.warn("there are more buses than these. Narrow the list with --search.") }
    }
}

struct BusSchemaCommand: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "schema",
        abstract: "Print the JSON Schema of the events of a bus.",
        discussion: """
            The schema describes the sample of `busbar bus catalog`, and requires the fields that all of its events \
            have. Several types of events become alternatives of one schema.
            """
    )

    @Argument(help: "The name or the ARN of the bus.")
    var bus: String
    @OptionGroup var type: EventTypeOptions
    @OptionGroup var options: ClientOptions

    func run() throws {
        let calls: SubscriptionCalls = try options.account()
        let input: JSONObject = type.input.adding(["bus": .string(try calls.catalogARN(of: bus)), "schemas": true])
        let found: JSONObject = try calls.caller.call(.inspect, "DescribeCatalog", input)
        let types: [JSONObject] = found.objects("types")
        var schemas: [JSONObject] = try types.compactMap {
            try $0["schema"]?.string.flatMap { try JSONValue(parsing: $0).object }
        }
        guard let first = schemas.first else {
            throw AdvisedFailure("The catalog has no such events with JSON.", "See `busbar bus catalog \(bus)`.")
        }
        if found["isPartial"] == true || types.contains(where: { $0["isPartial"] == true }) {
            calls.warn("the events exceed the limits of the catalog, so the schema lacks some types or fields.")
        }
        var schema: JSONObject = first
        if schemas.count > 1 {
            for index in schemas.indices { schemas[index]["$schema"] = nil }
            schema = ["$schema": first["$schema"] ?? .null, "anyOf": .array(schemas.map(JSONValue.object))]
        }
        CommandOutput.show(schema, as: [], isJSON: true)
    }
}

struct EventTypeOptions: ParsableArguments {
    @Option(help: "Only the events with this source.")
    var source: String?
    @Option(help: "Only the events with this detail type.")
    var detailType: String?

    var input: JSONObject {
        var input: JSONObject = [:]
        input["source"] = source.map(JSONValue.string)
        input["detailType"] = detailType.map(JSONValue.string)
        return input
    }
}

extension SubscriptionCalls {
    /// Warns of the cells that are missing from the list.
    fileprivate func offeredBuses(search: String?) throws -> JSONObject {
        let found: JSONObject = try caller.call(.inspect, "ListCatalog", search.map { ["search": .string($0)] } ?? [:])
        for cell in found.objects("silentCells") {
            let text: String =
                "the buses of cell \(cell["cell"]?.string ?? "") are missing: \(cell["reason"]?.string ?? "")"
            warn(TerminalText.escaped(text))
        }
        return found
    }

    /// A name stands for the caller's own bus, or else for the only bus of that name to which it may subscribe.
    fileprivate func catalogARN(of text: String) throws -> String {
        let named: NamedBus = try NamedBus(text, self)
        guard case .classic(let own) = named, ARN(text) == nil, try NamedBus.exists(own, self) != true else {
            return named.granting.identifier
        }
        let arns: [String] = try offeredBuses(search: "/" + text).objects("buses").filter {
            $0["name"] == .string(text)
        }
        .compactMap { $0["bus"]?.string }
        guard arns.count <= 1 else {
            throw AdvisedFailure(
                "Several buses are named \(text). Give the ARN of one: \(arns.joined(separator: ", "))"
            )
        }
        guard let arn = arns.first else {
            throw AdvisedFailure(
                "You have no bus \(text), and may subscribe to none.",
                "See `busbar bus catalog`."
            )
        }
        return arn
    }
}
