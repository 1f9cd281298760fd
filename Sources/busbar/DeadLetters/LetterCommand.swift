import EventModel
import RetainedModel

/// A command on chosen letters of one queue, or of one subscription.
protocol LetterCommand: SharedCommand {
    var queue: String { get }
    var choice: LetterOptions { get }
}

extension LetterCommand {
    var impliedCaller: Caller? { LetterClient.isRule(queue) || SubscriberARN(queue) != nil ? .tenant : nil }

    func places() throws -> LetterPlaces {
        let region: String? = LetterClient.isRule(queue) ? nil : ARN(queue)?.region
        return try LetterPlaces(LetterClient(self, region: region), queue, choice)
    }

    /// Prints lines for a person. With `--json`, they go to standard error.
    func tell(_ lines: [String]) {
        if json { for line in lines { CommandOutput.note(line) } } else { CommandOutput.show(lines) }
    }

    /// Prints what the command has done, if it is to print JSON.
    func report(_ result: JSONObject, of places: LetterPlaces) {
        var object: JSONObject = result
        object["queue"] = .string(places.first.queue)
        if places.walks.count > 1 { object["queues"] = .array(places.walks.map { .string($0.queue) }) }
        CommandOutput.show(object, as: [], isJSON: json)
    }
}
