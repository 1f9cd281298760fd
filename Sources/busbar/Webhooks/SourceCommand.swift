import ArgumentParser
import EventModel
import SourcesAPI

struct SourceCommand: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "source",
        abstract: "Receive events from webhooks, object stores, AWS and MQTT brokers.",
        discussion:
            "A source is a URL with a secret, or a subscription at an MQTT broker. These commands use a tenant's access key, found as the aws command finds it.",
        subcommands: [
            Create.self, List.self, Show.self, Update.self, Rotate.self, Pause.self, Resume.self, Delete.self,
        ]
    )

    struct Create: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Create a source. For a webhook, print its URL and its secret.",
            discussion:
                "The kinds s3 and aws deliver aws.* events, which the operator must allow in the setting serviceEvents."
        )

        @Argument(help: "The name, which is part of a webhook's URL. The default is the kind.")
        var name: String?
        @Option(help: "How the sender authenticates, and what it sends.")
        var kind: SourceKindName
        @Option(help: "The bus that gets the events.")
        var bus: String = "default"
        @OptionGroup var secret: SourceSecretOption
        @OptionGroup(title: "Settings") var settings: SourceSettingOptions
        @OptionGroup(title: "MQTT broker") var broker: BrokerOptions
        @OptionGroup var client: ClientOptions

        func run() throws {
            var input: JSONObject = [
                "Name": .string(name ?? kind.rawValue), "Kind": .string(kind.rawValue), "EventBusName": .string(bus),
                "Settings": .object(settings.object),
            ]
            input["Secret"] = try secret.read()
            input.members += try broker.fields().members
            let source = try client.call("CreateSource", input)
            client.show(source, as: SourceText.details(source))
        }
    }

    struct List: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "List the sources of a region, each with its latest refusal."
        )

        @OptionGroup var client: ClientOptions

        func run() throws {
            var (sources, input): ([JSONValue], JSONObject) = ([], [:])
            repeat {
                let page = try client.call("ListSources", input)
                sources += page["Sources"]?.array ?? []
                input["NextToken"] = page["NextToken"]
            } while input["NextToken"] != nil
            client.show(["Sources": .array(sources)], as: SourceText.table(sources.compactMap(\.object)))
        }
    }

    struct Show: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Show a source, its last event, and the latest refusal of each cause."
        )

        @Argument(help: "The name of the source.")
        var name: String
        @OptionGroup var client: ClientOptions

        func run() throws {
            let source = try client.call("DescribeSource", ["Name": .string(name)])
            client.show(source, as: SourceText.details(source))
        }
    }

    struct Update: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Change the bus, settings or broker of a source. A webhook's URL and secret stay."
        )

        @Argument(help: "The name of the source.")
        var name: String

        @Option(help: "The bus that gets the events.")
        var bus: String?

        @Option(help: "A setting that returns to its default, such as detail-type. Repeat it for several.")
        var reset: [String] = []

        @OptionGroup(title: "Settings") var settings: SourceSettingOptions
        @OptionGroup(title: "MQTT broker") var broker: BrokerOptions
        @OptionGroup var client: ClientOptions

        func run() throws {
            let access = try broker.fields().members
            guard bus != nil || !reset.isEmpty || !settings.object.members.isEmpty || !access.isEmpty else {
                throw ValidationError("Give --bus, --reset or a setting to change.")
            }
            var input: JSONObject = [
                "Name": .string(name), "Settings": .object(settings.object),
                "ResetSettings": .array(reset.map { .string(SourceSettingOptions.setting(of: $0)) }),
            ]
            input["EventBusName"] = bus.map(JSONValue.string)
            input.members += access
            let source = try client.call("UpdateSource", input)
            client.show(source, as: SourceText.details(source))
        }
    }

    struct Rotate: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Replace the secret of a webhook source. Both work during an overlap."
        )

        @Argument(help: "The name of the source.")
        var name: String
        @Option(help: "How long the replaced secret still works, at most a week. Use 0 if it has leaked.")
        var overlapSeconds: Int = 86_400
        @OptionGroup var secret: SourceSecretOption
        @OptionGroup var client: ClientOptions

        func run() throws {
            var input: JSONObject = ["Name": .string(name), "OverlapSeconds": .integer(overlapSeconds)]
            input["Secret"] = try secret.read()
            let source = try client.call("RotateSourceSecret", input)
            client.show(source, as: SourceText.details(source))
        }
    }

    struct Pause: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Stop taking events from a source until it is resumed.",
            discussion:
                "A webhook source responds with 503, and some senders, such as GitHub, never retry. An MQTT source disconnects, and leaves its messages at the broker."
        )

        @Argument(help: "The name of the source.")
        var name: String
        @OptionGroup var client: ClientOptions

        func run() throws {
            let source = try client.call("PauseSource", ["Name": .string(name)])
            client.show(source, as: ["Paused the source \(name).", SourceText.effectOfPause(on: source)])
        }
    }

    struct Resume: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Take events from a paused source again."
        )

        @Argument(help: "The name of the source.")
        var name: String
        @OptionGroup var client: ClientOptions

        func run() throws {
            let source = try client.call("ResumeSource", ["Name": .string(name)])
            client.show(source, as: ["Resumed the source \(name)."])
        }
    }

    struct Delete: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Delete a source. Events that it has accepted are still delivered."
        )

        @Argument(help: "The name of the source.")
        var name: String
        @OptionGroup var client: ClientOptions

        func run() throws {
            client.show(try client.call("DeleteSource", ["Name": .string(name)]), as: ["Deleted the source \(name)."])
        }
    }
}

struct SourceKindName: ExpressibleByArgument {
    static var allValueStrings: [String] { SourceService.kinds }

    let rawValue: String

    init?(argument: String) {
        guard Self.allValueStrings.contains(argument) else { return nil }
        rawValue = argument
    }
}
