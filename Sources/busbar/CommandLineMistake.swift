import ArgumentParser
import EventModel

/// The true cause of a command line that the parser would blame on another word.
struct CommandLineMistake: CustomStringConvertible {
    private static let tenantOptions: [String] = ["--profile", "--endpoint"]
    private static let operatorOptions: [String] = ["--admin", "--config", "--token-file"]

    let description: String

    /// A command with the words that lead to it.
    private struct Place {
        var path: [String] = []
        var command: any ParsableCommand.Type = BusbarCommand.self

        var text: String { (["busbar"] + path).joined(separator: " ") }
        var children: [Place] {
            command.configuration.subcommands.map { Place(path: path + [$0._commandName], command: $0) }
        }
        var descendants: [Place] { children.flatMap { [$0] + $0.descendants } }

        func takes(_ option: String) -> Bool {
            command.helpMessage(columns: 1_000).split(separator: "\n").contains { $0.hasPrefix("  \(option) ") }
        }
    }

    /// Nil if the parser's own result is right. `isParsed` says whether the parser has accepted the arguments, as it does
    /// with any word before `--help`.
    init?(_ arguments: [String], isParsed: Bool) {
        var rest: ArraySlice<String> = arguments.first == "help" ? arguments.dropFirst() : arguments[...]
        var place: Place = Place()
        while let next = place.children.first(where: { $0.path.last == rest.first }) {
            (place, rest) = (next, rest.dropFirst())
        }
        guard let word = rest.first, word != "help" else { return nil }
        let found: String?
        if place.children.isEmpty {
            found = isParsed ? nil : Self.otherAudience(of: place, rest)
        } else if place.command.configuration.defaultSubcommand != nil {
            found = isParsed || Self.nearest(to: word, in: place).isEmpty ? nil : Self.unknown(word, in: place)
        } else if word.hasPrefix("-") {
            found = isParsed ? nil : Self.earlyOption(rest, in: place)
        } else {
            found = Self.unknown(word, in: place)
        }
        guard let found else { return nil }
        description = found
    }

    private static func unknown(_ word: String, in place: Place) -> String {
        let cause: String = "`\(place.text)` has no command '\(word)'."
        let meant: [String] = nearest(to: word, in: place).map { "`\($0.text)`" }
        guard meant.isEmpty else { return "\(cause) Did you mean \(meant.joined(separator: " or "))?" }
        guard !place.path.isEmpty else { return "\(cause) See `busbar --help`." }
        return "\(cause) It has \(place.children.compactMap(\.path.last).joined(separator: ", "))."
    }

    /// The command with a similar name, or else the few with that name further down.
    private static func nearest(to word: String, in place: Place) -> [Place] {
        let names: [String] = place.children.compactMap(\.path.last)
        let below: [Place] = place.descendants.filter { $0.path.last == word }
        if (1...4).contains(below.count) { return below }
        let begun: [String] = word.count < 3 ? [] : names.filter { $0.hasPrefix(word) }
        let name: String? = Suggestion.closest(to: word, among: names) ?? (begun.count == 1 ? begun[0] : nil)
        return place.children.filter { $0.path.last == name }
    }

    private static func earlyOption(_ rest: ArraySlice<String>, in place: Place) -> String? {
        guard let option = rest.first.map(name), !["--help", "-h", "--version"].contains(option),
            rest.contains(where: { word in place.children.contains { $0.path.last == word } })
        else { return nil }
        return "\(option) must follow the command, and not come before it."
    }

    private static func otherAudience(of place: Place, _ rest: ArraySlice<String>) -> String? {
        let given: [String] = rest.prefix { $0 != "--" }.map(name)
        if given.contains("--help") || given.contains("-h") { return nil }
        if let option = given.first(where: tenantOptions.contains), !place.takes(option), place.takes("--admin") {
            return "`\(place.text)` is for operators, and takes no \(option). Name the node with --admin or --config."
        }
        if let option = given.first(where: operatorOptions.contains), !place.takes(option), place.takes("--profile") {
            return "`\(place.text)` is for tenants, and takes no \(option). Name an access key with --profile."
        }
        return nil
    }

    /// An option without its value, which may be a secret.
    private static func name(_ argument: String) -> String { String(argument.prefix { $0 != "=" }) }
}
