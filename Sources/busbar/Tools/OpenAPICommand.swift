import AdminAPI
import ArgumentParser
import EventModel

struct OpenAPICommand: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "openapi",
        abstract: "Print the OpenAPI document of the admin API.",
        discussion: "It needs no node. A running node serves the document of its own release at /openapi.json."
    )

    @OptionGroup var output: OnlyJSONOption

    func run() throws { print(JSONValue.object(try OpenAPIDocument.generated.get()).text) }
}
