import ArgumentParser
import EventModel

struct DestinationSettingsCommand: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "settings",
        abstract: "Show or change the timeout, retried statuses and concurrency of an API destination.",
        discussion: "Settings that you leave out keep their values. Waiting events use the new ones."
    )

    enum Setting: String, CaseIterable, ExpressibleByArgument {
        case timeout
        case retryStatuses = "retry-statuses"
        case concurrency

        var field: String {
            switch self {
            case .timeout: "TimeoutSeconds"
            case .retryStatuses: "RetryStatuses"
            case .concurrency: "Concurrency"
            }
        }

        func text(in values: JSONValue?) -> String? {
            guard let value: JSONValue = values?.object?[field] else { return nil }
            if let statuses: [JSONValue] = value.array { return statuses.map(\.text).joined(separator: ",") }
            return self == .timeout ? "\(value.text) s" : value.text
        }
    }

    @Argument(help: "The name of the API destination.")
    var name: String
    @Option(help: ArgumentHelp("How long a request may take.", valueName: "seconds"))
    var timeout: Int?
    @Option(
        help: ArgumentHelp("Further statuses to retry, such as 403,404. Replaces the current list.", valueName: "list")
    )
    var retryStatuses: [String] = []
    @Option(help: ArgumentHelp("The most requests in flight, of all rules and pipes together.", valueName: "count"))
    var concurrency: Int?
    @Option(help: ArgumentHelp("Return a setting to its default.", valueName: "setting"))
    var reset: [Setting] = []
    @OptionGroup var client: ClientOptions

    func run() throws {
        var input: JSONObject = [:]
        input[Setting.timeout.field] = timeout.map { .integer($0) }
        input[Setting.concurrency.field] = concurrency.map { .integer($0) }
        if !retryStatuses.isEmpty { input[Setting.retryStatuses.field] = .array(try statuses()) }
        if !reset.isEmpty {
            input["ResetSettings"] = .array(Setting.allCases.filter { reset.contains($0) }.map { .string($0.field) })
        }
        let verb: String = input.members.isEmpty ? "Describe" : "Update"
        input["Name"] = .string(name)
        let response: JSONObject = try client.call("\(verb)ApiDestinationSettings", input)
        client.show(response, as: Self.table(response))
    }

    private func statuses() throws -> [JSONValue] {
        let words: [Substring] = retryStatuses.joined(separator: ",").split(
            separator: ",",
            omittingEmptySubsequences: false
        )
        return try words.map { word in
            guard let status: Int = Int(word.drop { $0 == " " }) else {
                throw ValidationError("--retry-statuses takes numbers such as 403,404, not '\(word)'.")
            }
            return .integer(status)
        }
    }

    private static func table(_ response: JSONObject) -> [String] {
        let rows: [[String]] = Setting.allCases.map { setting in
            let unset: String = setting == .concurrency ? "adaptive" : "none"
            let effective: String = setting.text(in: response["Effective"]) ?? unset
            let chosen: String = setting.text(in: response["Settings"]) ?? "-"
            return [setting.rawValue, effective, chosen, setting.text(in: response["Limits"]) ?? "-"]
        }
        return TextTable.lines([["SETTING", "IN EFFECT", "SET TO", "LIMIT"]] + rows)
    }
}
