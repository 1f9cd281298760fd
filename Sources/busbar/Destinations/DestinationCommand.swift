import ArgumentParser
import EventModel

struct DestinationCommand: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "destination",
        abstract: "Publish events to an MQTT broker, and pause or tune API destinations.",
        discussion:
            "A destination is a broker and a topic. Its ARN can be the target of rules, schedules and pipes. These commands use a tenant's access key, found as the aws command finds it.",
        subcommands: [
            Create.self, List.self, Show.self, Update.self, Pause.self, Resume.self, DestinationSettingsCommand.self,
            Delete.self,
        ]
    )

    private static let topicHelp: ArgumentHelp =
        "The topic, with paths in braces: 'shop/{$.detail.shop}/command'. {levels:PATH} may have several levels."
    private static let formatHelp: ArgumentHelp =
        "The payload: json (default) for the target's input, text for a string without its quotes, or binary for one in base64."

    struct Create: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Create a destination, and print its ARN."
        )

        @Argument(help: "The name, which is part of the ARN.")
        var name: String
        @Option(help: topicHelp)
        var topic: String
        @Flag(help: "Let the broker keep the last message for later subscribers.")
        var retain: Bool = false
        @Option(help: formatHelp)
        var payloadFormat: String?
        @OptionGroup(title: "Broker") var broker: BrokerOptions
        @OptionGroup var client: ClientOptions

        func run() throws {
            guard broker.url != nil else { throw ValidationError("Give the broker with --url.") }
            var input = try broker.fields()
            (input["Name"], input["Topic"], input["Retain"]) = (.string(name), .string(topic), .bool(retain))
            input["PayloadFormat"] = payloadFormat.map(JSONValue.string)
            let destination = try client.call("CreateDestination", input)
            client.show(destination, as: [destination["Arn"]?.string ?? ""])
        }
    }

    struct Show: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Show a webhook, or an MQTT destination with its connection and its last failure."
        )

        @Argument(help: "The name of the destination.")
        var name: String
        @OptionGroup var client: ClientOptions

        func run() throws {
            let destination = try client.callDestination("DescribeDestination", ["Name": .string(name)]) { $0 }
            client.show(destination, as: DestinationText.details(destination))
        }
    }

    struct Update: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Change a destination. Its ARN stays, and waiting events use the new settings."
        )

        @Argument(help: "The name of the destination.")
        var name: String
        @Option(help: topicHelp)
        var topic: String?
        @Flag(inversion: .prefixedNo, help: "Set or clear the retain flag of the messages.")
        var retain: Bool?
        @Option(help: formatHelp)
        var payloadFormat: String?
        @OptionGroup(title: "Broker") var broker: BrokerOptions
        @OptionGroup var client: ClientOptions

        func run() throws {
            var input = try broker.fields()
            (input["Topic"], input["Retain"]) = (topic.map(JSONValue.string), retain.map(JSONValue.bool))
            input["PayloadFormat"] = payloadFormat.map(JSONValue.string)
            guard !input.members.isEmpty else { throw ValidationError("Give a setting to change.") }
            input["Name"] = .string(name)
            let destination = try client.callDestination("UpdateDestination", input) { _ in
                throw AdvisedFailure(
                    "\(name) is a webhook (API destination), and this command changes only MQTT destinations.",
                    "See `busbar destination settings \(name)`, or use `aws events update-api-destination`."
                )
            }
            client.show(destination, as: DestinationText.details(destination))
        }
    }

    struct PauseOptions: ParsableArguments {
        enum Kind: String, CaseIterable, ExpressibleByArgument {
            case mqtt, api, connection

            var resource: ResourceSearch.Kind {
                switch self {
                case .mqtt: .destination
                case .api: .webhook
                case .connection: .connection
                }
            }
        }

        @Argument(help: "The name of the destination or connection.")
        var name: String
        @Option(
            help: """
                An MQTT destination, an API destination, or a connection with all its API destinations. By default, the \
                MQTT destination of that name, or else the API destination.
                """
        )
        var kind: Kind?
        @OptionGroup var client: ClientOptions

        func run(_ verb: String) throws {
            var calls: SignedCalls = try client.calls(.sources)
            let searched: [ResourceSearch.Kind] = kind.map { [$0.resource] } ?? [.destination, .webhook]
            try client.tenant.naming(name, as: searched, authority: client.ca) {
                if let kind { return try run(verb, kind, &calls) }
                do { try run(verb, .mqtt, &calls) } catch let first as SignedCalls.Failure where first.isMissing {
                    do { try run(verb, .api, &calls) } catch let second as SignedCalls.Failure where second.isMissing {
                        let text: String = "The MQTT destination or API destination \(name) does not exist."
                        throw SignedCalls.Failure(description: text, isMissing: true)
                    }
                }
            }
        }

        private func run(_ verb: String, _ kind: Kind, _ calls: inout SignedCalls) throws {
            let (operation, noun) =
                switch kind {
                case .mqtt: ("Destination", "destination")
                case .api: ("ApiDestination", "API destination")
                case .connection: ("Connection", "connection")
                }
            var response = try calls.call(verb + operation, ["Name": .string(name)])
            response["Name"] = .string(name)
            response["Kind"] = .string(kind.rawValue)
            response["Paused"] = .bool(verb == "Pause")
            client.show(response, as: ["\(verb)d the \(noun) \(name)."])
        }
    }

    struct Pause: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Stop sending to a destination. Its events wait, and do not expire."
        )

        @OptionGroup var options: PauseOptions

        func run() throws { try options.run("Pause") }
    }

    struct Resume: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Send to a paused destination again."
        )

        @OptionGroup var options: PauseOptions

        func run() throws { try options.run("Resume") }
    }

    struct Delete: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Delete an MQTT destination. Events that wait for it become dead letters."
        )

        @Argument(help: "The name of the destination.")
        var name: String
        @OptionGroup var client: ClientOptions

        func run() throws {
            var response = try client.callDestination("DeleteDestination", ["Name": .string(name)]) { webhook in
                let isMade: Bool = webhook["Description"]?.string?.hasPrefix("Created by busbar subscription") == true
                let subscription: Substring = name.drop { $0 != "-" }.dropFirst()
                throw AdvisedFailure(
                    "\(name) is a webhook (API destination), and this command deletes only MQTT destinations.",
                    isMade ? "It belongs to a subscription. To delete both, run:" : "To delete it, run:",
                    isMade
                        ? "  busbar subscription delete \(subscription)"
                        : "  aws --endpoint-url \"$AWS_ENDPOINT_URL\" events delete-api-destination --name \(name)"
                )
            }
            response["Name"] = .string(name)
            client.show(response, as: ["Deleted the destination \(name)."])
        }
    }
}

extension ClientOptions {
    /// Calls an operation on an MQTT destination. If only a webhook has the name, `ifWebhook` gets its description instead.
    fileprivate func callDestination(
        _ operation: String,
        _ input: JSONObject,
        ifWebhook: (JSONObject) throws -> JSONObject
    ) throws -> JSONObject {
        var brokers: SignedCalls = try calls(.sources)
        var events: SignedCalls = brokers.calling(.events)
        let name: String = input["Name"]?.string ?? ""
        return try tenant.naming(name, as: [.destination, .webhook], authority: ca) { () throws -> JSONObject in
            do { return try brokers.call(operation, input) } catch let first as SignedCalls.Failure
                where first.isMissing
            {
                let webhook: JSONObject
                do {
                    webhook = try events.call("DescribeApiDestination", ["Name": .string(name)])
                } catch let second as SignedCalls.Failure {
                    guard second.isMissing else { throw first }
                    let text: String = "The MQTT destination or API destination \(name) does not exist."
                    throw SignedCalls.Failure(description: text, isMissing: true)
                }
                return try ifWebhook(webhook)
            }
        }
    }
}
