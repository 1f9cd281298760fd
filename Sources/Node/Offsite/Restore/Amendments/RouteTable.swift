import Brokers
import EventModel
import HTTPTargets
import Mappings
import Pipes
import Queues
import RuleCatalog
import SansIO
import Scheduler
import ServiceKit
import Subscribers

/// A table whose rows send events somewhere, and which can be switched off one by one.
struct RouteTable: Sendable {
    /// What one row does.
    struct Route {
        /// Nil if the events come from no resource of the cell.
        var source: ARN?
        var recipients: [Recipient] = []
        /// Whether the row itself describes an endpoint or a broker.
        var isEndpoint: Bool = false
        /// All that decides who gets which events.
        var definition: JSONValue
        var isOn: Bool

        var leavesAccount: Bool { isEndpoint || recipients.contains(where: \.isOutside) }
    }

    let prefix: String
    let noun: String
    /// Nil for a row that a node would not load.
    let route: @Sendable ([UInt8], AccountID) -> Route?
    let switchedOff: @Sendable ([UInt8]) -> [UInt8]?

    static let all: [RouteTable] = [
        schedules, pipes, mappings, subscribers,
        endpoints(APIDestination.self, "API destination", [["endpoint"], ["method"], ["connection"]]),
        endpoints(Connection.self, "connection", [["shown", "OAuthParameters", "AuthorizationEndpoint"]]),
        endpoints(BrokerDestination.self, "MQTT destination", [["url"], ["topic"]]),
        endpoints(BrokerSource.self, "MQTT source", [["url"], ["bus"], ["settings"]]),
    ]

    private static let schedules: RouteTable = .init(prefix: StoredSchedule.prefix, noun: "schedule") { bytes, owner in
        guard let schedule: Schedule = StoredSchedule(bytes)?.schedule, let target = schedule.members["Target"]?.object
        else { return nil }
        let own: Recipient? = Recipient(target["Arn"], of: owner, request: target["Input"])
        let times: [JSONValue] = [schedule.start, schedule.end].map { $0.map { .integer($0.milliseconds) } ?? .null }
        return Route(
            recipients: [own].compactMap { $0 } + Recipient.all(in: target["DeadLetterConfig"], of: owner),
            definition: .array([.object(target), .string(schedule.expression), .string(schedule.zone)] + times),
            isOn: schedule.isEnabled
        )
    } switchedOff: {
        StoredSchedule($0)?.disabled
    }

    private static let pipes: RouteTable = .init(Pipe.self, "pipe", off: ["state": "STOPPED"]) { row, owner in
        let ends: [[String]] = [["target"], ["enrichment"], ["logConfiguration"]]
        return Route(
            source: row["source"]?.string.flatMap { ARN($0) },
            recipients: Recipient.all(in: row.values(at: ends), of: owner),
            definition: row.values(at: ends + [["source"], ["parameters"]]),
            isOn: row["state"] != "STOPPED"
        )
    }

    private static let mappings: RouteTable = .init(Mapping.self, "mapping", off: ["isEnabled": false]) { row, owner in
        Route(
            source: row["queue"]?.string.flatMap { ARN($0) },
            recipients: Recipient.all(in: row["function"], of: owner),
            definition: row.values(at: [["queue"], ["function"], ["patterns"]]),
            isOn: row["isEnabled"] == true
        )
    }

    private static let subscribers: RouteTable = .init(
        SubscriberRecord.self,
        "subscriber",
        off: ["isRunning": false]
    ) { row, owner in
        let invocation: [String] = ["configuration", "InvokeConfiguration"]
        let failure: [String] = ["configuration", "OnFailureConfiguration"]
        var request: JSONObject = row[path: invocation]?.object ?? [:]
        request["RoleArn"] = nil
        let own: Recipient? = Recipient(request["TargetArn"], of: owner, request: .object(request))
        let filter: [[String]] = [["bus"], ["data"], ["metadata"], ["systemMetadata"], ["end"]]
        return Route(
            source: row["bus"]?.string.flatMap { ARN($0) },
            recipients: [own].compactMap { $0 } + Recipient.all(in: row[path: failure], of: owner),
            definition: row.values(at: filter + [invocation, failure, ["configuration", "Transformer"]]),
            isOn: row["isRunning"] != false
        )
    }

    private static func endpoints(_ record: any ResourceRecord.Type, _ noun: String, _ fields: [[String]]) -> RouteTable
    {
        RouteTable(record, noun, off: ["paused": true]) { row, _ in
            let isOn: Bool = row["paused"] != true && row["state"]?.string != Connection.State.deauthorized.rawValue
            return Route(isEndpoint: true, definition: row.values(at: fields), isOn: isOn)
        }
    }
}

extension RouteTable {
    /// For rows in JSON. `off` has the fields of a route that is switched off.
    fileprivate init(
        _ record: any ResourceRecord.Type,
        _ noun: String,
        off: JSONObject,
        route: @escaping @Sendable (JSONObject, AccountID) -> Route
    ) {
        self.init(prefix: StoredTable(record).prefix, noun: noun) { bytes, account in
            CatalogCoding.object(bytes).map { route($0, account) }
        } switchedOff: { bytes in
            guard var row = CatalogCoding.object(bytes) else { return nil }
            for member in off.members { row[member.key] = member.value }
            return JSONValue.object(row).bytes
        }
    }
}

/// A table whose rows have optional fields that name a recipient, such as a dead-letter queue.
struct DestinationTable: Sendable {
    let prefix: String
    let noun: String
    /// The resource whose events these fields send on.
    let source: @Sendable (RowAddress) -> ARN
    /// The fields that a row may have.
    let paths: @Sendable (JSONObject) -> [[String]]

    static let all: [DestinationTable] = [
        DestinationTable(prefix: CatalogDelta.busPrefix, noun: "bus") {
            $0.arn("events", "event-bus/\($0.name)")
        } paths: { _ in
            [["deadLetterConfig"]]
        },
        DestinationTable(prefix: QueueKey.configurationPrefix, noun: "queue") {
            $0.arn("sqs", $0.name)
        } paths: { _ in
            [["attributes", "RedrivePolicy"]]
        },
        DestinationTable(prefix: "function/", noun: "function", source: function) { row in
            let configs: [String] = ["deployment", "invokeConfigs"]
            let qualifiers: [String] = row[path: configs]?.object?.members.map(\.key) ?? []
            return qualifiers.flatMap { [configs + [$0, "onSuccess"], configs + [$0, "onFailure"]] }
                + [["deployment", "latest", "settings", "DeadLetterConfig"]]
        },
        DestinationTable(prefix: "function-version/", noun: "function version", source: function) { _ in
            [["settings", "DeadLetterConfig"]]
        },
    ]

    private static func function(at address: RowAddress) -> ARN {
        address.arn("lambda", "function:\(address.name.prefix { $0 != "/" })")
    }
}
