import EventModel
import NodeSettings

/// Prints the result of a command, for a person or for a script.
enum CommandOutput {
    /// With `isJSON`, prints the object in one line. Otherwise it prints the lines, whose commands get the caller's options.
    static func show(_ object: JSONObject, as lines: [String], isJSON: Bool) {
        guard isJSON else { return show(lines) }
        print(TerminalText.json(JSONValue.object(object).text.utf8))
    }

    static func show(_ lines: [String]) {
        for line in lines { print(NextCommands.current.completing(line)) }
    }

    /// Writes a note to standard error.
    static func note(_ line: String) { StandardStreams.say(NextCommands.current.completing(line)) }
}
