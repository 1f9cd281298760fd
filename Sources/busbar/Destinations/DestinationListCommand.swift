import ArgumentParser
import EventModel

extension DestinationCommand {
    struct List: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "List the MQTT destinations and the webhooks (API destinations) of a region, with their problems."
        )

        @Flag(help: "With --json, add the webhooks as ApiDestinations. The table always has them.")
        var webhooks: Bool = false
        @OptionGroup var client: ClientOptions

        func run() throws {
            let brokers: [JSONValue] = try Self.all("Destinations") { try client.call("ListDestinations", $0) }
            var response: JSONObject = ["Destinations": .array(brokers)]
            let hooks: [JSONValue]? = client.json && !webhooks ? nil : try listWebhooks()
            response["ApiDestinations"] = hooks.map(JSONValue.array)
            guard !client.json else { return client.show(response, as: []) }
            var tables: [[String]] = []
            if !brokers.isEmpty { tables.append(DestinationText.table(brokers.compactMap(\.object))) }
            if let hooks, !hooks.isEmpty {
                tables.append(DestinationText.table(webhooks: hooks.compactMap(\.object), unwell: try unwellTargets()))
            }
            let none: String = "There are no \(hooks == nil ? "MQTT " : "")destinations in this region."
            client.show(response, as: tables.isEmpty ? [none] : Array(tables.joined(separator: [""])))
        }

        /// Nil for a caller who may list only MQTT destinations, unless it has asked for webhooks.
        private func listWebhooks() throws -> [JSONValue]? {
            var calls: SignedCalls = try client.calls(.events)
            do {
                return try Self.all("ApiDestinations") { try calls.call("ListApiDestinations", $0) }
            } catch let failure as SignedCalls.Failure where failure.isUnavailable && !webhooks {
                StandardStreams.say("The webhooks are not listed. \(failure)")
                return nil
            }
        }

        /// Nil if the node does not tell.
        private func unwellTargets() throws -> [JSONObject]? {
            var calls: SignedCalls = try client.calls()
            do {
                return try calls.unwellTargets()
            } catch let failure as SignedCalls.Failure where failure.isUnavailable {
                return nil
            }
        }

        private static func all(_ field: String, page: (JSONObject) throws -> JSONObject) throws -> [JSONValue] {
            var all: [JSONValue] = []
            var input: JSONObject = [:]
            repeat {
                let response: JSONObject = try page(input)
                all += response[field]?.array ?? []
                input["NextToken"] = response["NextToken"]
            } while input["NextToken"] != nil
            return all
        }
    }
}
