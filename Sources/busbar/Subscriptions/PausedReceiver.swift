import EventModel
import StackCalls

/// A webhook, a connection or an MQTT destination whose pause holds the events of a subscription.
struct PausedReceiver {
    let kind: DestinationCommand.PauseOptions.Kind
    let name: String

    var command: String { "busbar destination resume \(name) --kind \(kind.rawValue)" }

    var text: String {
        switch kind {
        case .mqtt: "the MQTT destination \(name)"
        case .api: "the webhook \(name)"
        case .connection: "the connection \(name)"
        }
    }

    var json: JSONValue { .object(["kind": .string(kind.rawValue), "name": .string(name)]) }
}

extension SubscriptionCalls {
    /// Nil if the resource does not exist, or the caller may not read it.
    func readIfAllowed(_ service: StackService, _ operation: String, _ input: JSONObject) throws(CallFailure)
        -> JSONObject?
    {
        do { return try read(service, operation, input) } catch {
            guard error.kind == .denied || error.isUnavailable else { throw error }
            return nil
        }
    }

    /// The pauses that hold up some receivers, as far as the caller may read them.
    func pauses(of receivers: [String]) throws(CallFailure) -> [PausedReceiver] {
        var found: [PausedReceiver] = []
        for receiver in receivers {
            guard let own = ARN(receiver), own.account == account.description, own.region == region else { continue }
            let path: [String] = own.resource.split(separator: "/").map(String.init)
            guard path.count > 1 else { continue }
            let named: JSONObject = ["Name": .string(path[1])]
            if path[0] == "mqtt-destination",
                try readIfAllowed(.sources, "DescribeDestination", named)?["Paused"] == true
            {
                found.append(PausedReceiver(kind: .mqtt, name: path[1]))
            }
            guard path[0] == "api-destination",
                let webhook = try readIfAllowed(.events, "DescribeApiDestination", named)
            else { continue }
            if webhook["Paused"] == true { found.append(PausedReceiver(kind: .api, name: path[1])) }
            guard let name = webhook["ConnectionArn"]?.string?.split(separator: "/").dropFirst().first.map(String.init),
                try readIfAllowed(.events, "DescribeConnection", ["Name": .string(name)])?["Paused"] == true
            else { continue }
            found.append(PausedReceiver(kind: .connection, name: name))
        }
        return found
    }

    /// Ends `resume`, which leaves the pause of a receiver as it is.
    func concludeResuming(_ name: String, to receivers: [String], result: JSONObject = [:]) throws(CallFailure) {
        let paused: [PausedReceiver] = try pauses(of: receivers)
        guard !paused.isEmpty else { return conclude("The subscription \(name) is resumed.", result: result) }
        let causes: String = paused.map(\.text).joined(separator: " and ")
        let start: String = "The events of the subscription \(name) still wait, because \(causes)"
        var output: JSONObject = result
        output["pausedReceivers"] = .array(paused.map(\.json))
        let first: String = "\(start) \(paused.count == 1 ? "is" : "are") paused. To deliver them, run:"
        conclude(lines: [first] + paused.map { "  \($0.command)" }, result: output)
    }
}
