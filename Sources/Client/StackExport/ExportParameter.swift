import EventModel

/// A parameter of an exported template.
package struct ExportParameter: Sendable {
    package let name: String
    package let description: String
    /// The first is the default. Without choices, the user must give a value.
    package var choices: [String] = []
    package var isSecret: Bool = false

    static let schedules: ExportParameter = ExportParameter(
        name: "StateOfSchedules",
        description: "Choose ENABLED once the schedules and scheduled rules of the source account are disabled.",
        choices: ["DISABLED", "ENABLED"]
    )

    static let sharedPipes: ExportParameter = ExportParameter(
        name: "StateOfSharedPipes",
        description: "Choose RUNNING once the pipes of the source account that read the same queues are stopped.",
        choices: ["STOPPED", "RUNNING"]
    )

    var declaration: JSONValue {
        var fields: JSONObject = ["Type": "String", "Description": .string(description)]
        if isSecret { fields["NoEcho"] = true }
        if let first = choices.first {
            fields["Default"] = .string(first)
            fields["AllowedValues"] = .array(choices.map(JSONValue.string))
        }
        return .object(fields)
    }
}
