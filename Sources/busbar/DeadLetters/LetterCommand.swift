import EventModel

/// A command on chosen letters of one queue, or of a subscription to a classic bus.
protocol LetterCommand: SharedCommand {
    var queue: String { get }
    var choice: LetterOptions { get }
}

extension LetterCommand {
    var impliedCaller: Caller? { LetterClient.isRule(queue) ? .tenant : nil }

    func walk() throws -> LetterWalk {
        let region: String? = LetterClient.isRule(queue) ? nil : ARN(queue)?.region
        return try LetterWalk(LetterClient(self, region: region), queue, choice)
    }

    /// Prints lines for a person. With `--json`, they go to standard error.
    func tell(_ lines: [String]) {
        if json { for line in lines { CommandOutput.note(line) } } else { CommandOutput.show(lines) }
    }

    /// Prints what the command has done, if it is to print JSON.
    func report(_ result: JSONObject, of walk: LetterWalk) {
        var object: JSONObject = result
        object["queue"] = .string(walk.queue)
        CommandOutput.show(object, as: [], isJSON: json)
    }
}
