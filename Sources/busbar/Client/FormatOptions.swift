import ArgumentParser

/// The options of a command that takes `-o json` for `--json`.
struct FormatOptions: ParsableArguments {
    enum Format: String, ExpressibleByArgument, CaseIterable {
        case text, json
    }

    @Flag(help: "Print JSON, one object in each line.")
    var json: Bool = false
    @Option(name: [.customShort("o"), .customLong("output")], help: "text, or json for the same as --json.")
    var format: Format?

    var isJSON: Bool { json || format == .json }

    func validate() throws {
        if json, format == .text { throw ValidationError("Give either --json or --output text.") }
    }
}
