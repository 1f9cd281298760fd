import ArgumentParser
import EventModel
import Glibc
import RetainedModel
import SansIO
import StackCalls
import StackResources

struct BusCommand: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "bus",
        abstract: "Create retained buses and publish to them, and see what any bus offers.",
        discussion: """
            A retained bus keeps its events, so that subscribers can start in the past, pause and rewind: see \
            `busbar subscription`. These commands use a tenant's access key, found as the aws command finds it.
            """,
        subcommands: [
            Create.self, List.self, Show.self, BusPublishCommand.self, BusCatalogCommand.self, BusSchemaCommand.self,
            BusCheckCommand.self,
        ]
    )

    /// How long a bus keeps its events.
    struct Retention {
        static let forms: String = "1d to 365d, or `default` for a day and then until every subscriber has them"

        /// Nil for the default.
        let days: Int?

        init(days: Int?) { self.days = days }

        init(_ text: String) throws {
            days = Int(text.hasSuffix("d") ? String(text.dropLast()) : text)
            guard days.map((1...365).contains) ?? (text == "default") else {
                throw ValidationError("A retention is \(Self.forms), and not '\(text)'.")
            }
        }

        var text: String {
            days.map { ShortText.count($0, "day") } ?? "a day, and then until every subscriber has them"
        }
    }

    struct Create: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Create a retained bus.",
            discussion: """
                With a retention in days, a subscriber that stays behind for longer loses events. With the default, it loses \
                none, but the bus grows until your storage is full and publishers are refused.
                """
        )

        @Argument(help: "The name of the bus.")
        var name: String
        @Option(
            help: ArgumentHelp(
                "How long it keeps events: \(Retention.forms). On a terminal, the command asks.",
                valueName: "days"
            ),
            transform: { try Retention($0) }
        )
        var retention: Retention?
        @Option(help: "What the bus is for.")
        var description: String?
        @Option(help: "The ID, ARN or alias of your KMS key for its events.")
        var key: String?
        @OptionGroup var options: ClientOptions

        func validate() throws {
            guard name.isRetainedName else {
                throw ValidationError(
                    "The name must have 1 to 256 letters, digits, '.', '-' and '_', and begin with a letter or a digit."
                )
            }
        }

        func run() throws {
            let calls: SubscriptionCalls = try options.account()
            let chosen: Retention = try retention ?? ask()
            var input: JSONObject = ["Name": .string(name)]
            input["Description"] = description.map(JSONValue.string)
            input["StorageConfiguration"] = chosen.days.map { .object(["RetentionPeriodInDays": .integer($0)]) }
            input["EncryptionConfiguration"] = key.map { .object(["KmsKeyIdentifier": .string($0)]) }
            let arn: String = try calls.caller.call(.eventsV2, "CreateEventBus", input)["EventBusArn"]?.string ?? ""
            var output: JSONObject = ["bus": .string(arn)]
            output["retentionDays"] = chosen.days.map { .integer($0) }
            options.show(
                output,
                as: ["The retained bus \(name) keeps its events for \(chosen.text). Its ARN is:", "  \(arn)"]
            )
        }

        private func ask() throws -> Retention {
            guard isatty(STDIN_FILENO) == 1 else {
                throw ValidationError("Nobody can be asked here: add --retention with \(Retention.forms).")
            }
            while true {
                StandardStreams.say("How long should the bus keep its events? Give \(Retention.forms).")
                guard let answer = readLine() else { throw Confirmation.Declined() }
                do { return try Retention(answer.filter { !$0.isWhitespace }) } catch {
                    StandardStreams.say("\(error)")
                }
            }
        }
    }

    struct List: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "List your buses of both kinds."
        )

        @OptionGroup var options: ClientOptions

        func run() throws {
            let calls: SubscriptionCalls = try options.account()
            var rows: [[String]] = []
            for (service, kind, field) in [
                (StackService.eventsV2, "retained", "EventBusArn"), (.events, "classic", "Arn"),
            ] {
                rows += try calls.caller.list(service, "ListEventBuses", items: "EventBuses").compactMap(\.object).map {
                    [$0["Name"]?.string ?? "", kind, $0[field]?.string ?? ""]
                }
            }
            let buses: [JSONValue] = rows.map {
                .object(["name": .string($0[0]), "kind": .string($0[1]), "bus": .string($0[2])])
            }
            options.show(["buses": .array(buses)], as: TextTable.lines([["NAME", "KIND", "ARN"]] + rows))
        }
    }

    struct Show: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Show the retention, the events and the subscribers of a retained bus.",
            discussion: "With --json, this includes its policy. Of another account's bus, it shows only the retention."
        )

        @Argument(help: "The name or the ARN of the bus.")
        var bus: String
        @OptionGroup var options: ClientOptions

        func run() throws {
            let calls: SubscriptionCalls = try options.account(in: ARN(bus)?.region)
            let arn: RetainedBusARN = try NamedBus(bus, calls, prefersRetained: true).retained(for: "`bus show`", calls)
            let named: JSONValue = .string(arn.description)
            let found: JSONObject = try calls.caller.call(.eventsV2, "DescribeEventBus", ["EventBusArn": named])
            let storage: JSONObject = found["StorageConfiguration"]?.object ?? [:]
            var output: JSONObject = ["bus": named]
            output["description"] = found["Description"]
            output["retentionDays"] = storage["IsDefault"] == true ? nil : storage["RetentionPeriodInDays"]
            output["key"] = found["EncryptionConfiguration"]?.object?["KmsKeyIdentifier"]
            guard arn.account == calls.account else { return options.show(output, as: Self.lines(output)) }
            output = output.adding(try calls.caller.call(.inspect, "GetRetainedBus", ["bus": named]))
            let subscribers: [JSONObject] = try calls.subscribers(of: arn)
            output["subscribers"] = .array(subscribers.map(JSONValue.object))
            if options.json {
                output["policy"] = try calls.read(.eventsV2, "GetResourcePolicy", ["ResourceArn": named])?[
                    "PolicyDocument"
                ]
            }
            options.show(output, as: Self.lines(output) + [""] + SubscriberText.ofOwner(subscribers))
        }

        private static func lines(_ bus: JSONObject) -> [String] {
            let events: String? = bus["events"]?.integer.map { count in
                guard let oldest = bus["oldest"]?.integer, let newest = bus["newest"]?.integer else {
                    return "\(count)"
                }
                return "\(count), from \(SubscriberText.time(oldest)) to \(SubscriberText.time(newest))"
            }
            let facts: [(String, String?)] = [
                ("bus", bus["bus"]?.string), ("description", bus["description"]?.string),
                ("retention", Retention(days: bus["retentionDays"]?.integer).text), ("events", events),
                ("size", bus["bytes"]?.integer.map { ShortText.count($0, "byte") }), ("key", bus["key"]?.string),
                ("problem", bus["keyProblem"]?.string),
            ]
            return TextTable.lines(facts.compactMap { name, value in value.flatMap { $0.isEmpty ? nil : [name, $0] } })
        }
    }
}
