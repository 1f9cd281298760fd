import EventModel

/// A graph of the dashboard as data.
public struct DashboardPanel: Sendable {
    /// One line of a graph, or several lines with different labels.
    public struct Line: Sendable {
        /// The values, in Prometheus' language.
        public var expression: String
        /// The name, in which `{{label}}` stands for the value of a label.
        public var name: String
    }

    /// The title.
    public var title: String
    /// The unit of the values, by the name that Grafana has for it.
    public var unit: String
    /// The lines.
    public var lines: [Line]

    private init(_ title: String, unit: String = "short", _ lines: KeyValuePairs<String, String>) {
        self.title = title
        self.unit = unit
        self.lines = lines.map { Line(expression: $0.value, name: $0.key) }
    }

    /// All graphs, two in each row.
    public static let declared: [DashboardPanel] = [
        .init(
            "Events",
            unit: "ops",
            [
                "accepted": rate("busbar_events_accepted_total"), "matched": rate("busbar_events_matched_total"),
                "denied": rate("busbar_events_denied_total"),
            ]
        ),
        .init(
            "Deliveries",
            unit: "ops",
            [
                "delivered": rate("busbar_deliveries_delivered_total"),
                "failed attempts": rate("busbar_delivery_attempts_failed_total"),
                "dead-lettered": rate("busbar_deliveries_dead_lettered_total"),
                "kept": rate("busbar_deliveries_kept_total"),
                // Releases that keep no letters have only the second counter.
                "lost": "sum(rate(busbar_deliveries_not_kept_total\(node)[$__rate_interval]) "
                    + "or rate(busbar_deliveries_lost_total\(node)[$__rate_interval]))",
            ]
        ),
        .init(
            "Delivery backlog by bus",
            ["{{account}} {{bus}}": largest("busbar_deliveries_waiting", by: "account, region, bus")]
        ),
        .init(
            "API calls by status",
            unit: "reqps",
            ["{{status}}": "sum by (status) (rate(busbar_api_calls_total\(node)[$__rate_interval]))"]
        ),
        .init(
            "Messages in queues",
            ["{{account}} {{queue}}": largest("busbar_queue_messages", by: "account, region, queue")]
        ),
        .init(
            "Age of the oldest message",
            unit: "s",
            ["{{account}} {{queue}}": largest("busbar_queue_oldest_age_seconds", by: "account, region, queue")]
        ),
        .init(
            "Messages",
            unit: "ops",
            [
                "sent": rate("busbar_queue_messages_sent_total"),
                "received": rate("busbar_queue_messages_received_total"),
                "deleted": rate("busbar_queue_messages_deleted_total"),
            ]
        ),
        .init(
            "Schedules",
            unit: "ops",
            [
                "runs": rate("busbar_schedule_occurrences_total"),
                "late": rate("busbar_schedule_occurrences_late_total"),
                "refused": rate("busbar_schedule_occurrences_refused_total"),
            ]
        ),
        .init(
            "Disk",
            unit: "bytes",
            [
                "{{instance}} free": "busbar_store_free_bytes\(node)",
                "{{instance}} journal": "busbar_store_journal_bytes\(node)",
                "{{instance}} archives": "busbar_archived_bytes\(node)",
                "{{instance}} kept letters": "sum by (instance) (busbar_kept_letters_bytes\(node))",
            ]
        ),
        .init("Memory", unit: "bytes", ["{{instance}}": "process_resident_memory_bytes\(node)"]),
        .init(
            "Largest accounts",
            unit: "bytes",
            ["{{account}}": largest("busbar_account_stored_bytes", by: "account")]
        ),
        .init(
            "Refusals by quota",
            unit: "ops",
            [
                "{{account}} {{quota}}":
                    "sum by (account, quota) (rate(busbar_quota_refusals_total\(node)[$__rate_interval]))"
            ]
        ),
        .init(
            "CPU time by account",
            unit: "percentunit",
            [
                "{{account}}":
                    "topk(10, sum by (account) (rate(busbar_account_cpu_milliseconds_total\(node)[$__rate_interval]))) / 1000"
            ]
        ),
        .init(
            "Memory by account",
            unit: "bytes",
            ["{{account}}": largest("busbar_account_memory_bytes", by: "account")]
        ),
        .init("Longest turn", unit: "ms", ["{{instance}}": "busbar_longest_turn_milliseconds\(node)"]),
        .init(
            "Work that ran out of steps",
            unit: "ops",
            [
                "{{account}}":
                    "topk(10, sum by (account) (rate(busbar_account_step_limits_total\(node)[$__rate_interval])))"
            ]
        ),
        .init(
            "Events for other cells",
            unit: "ops",
            [
                "sent": rate("busbar_forward_events_total"), "received": rate("busbar_peer_entries_received_total"),
                "failed": rate("busbar_forward_failures_total"),
            ]
        ),
        .init("Events waiting for another cell", ["{{cell}}": largest("busbar_forward_waiting", by: "cell")]),
        .init(
            "Failure tolerance",
            ["{{instance}}": "busbar_cell_spare_members\(node)"]
        ),
        .init(
            "Replication lag in entries",
            ["{{member}}": largest("busbar_cell_member_missing_entries", by: "member")]
        ),
        .init("Kept letters", ["{{account}}": largest("busbar_kept_letters", by: "account")]),
        .init(
            "Kept letters that were lost",
            unit: "ops",
            ["evicted": rate("busbar_letters_evicted_total"), "expired": rate("busbar_letters_expired_total")]
        ),
    ]

    /// The nodes that are chosen at the top of the dashboard.
    private static let node = #"{instance=~"$node"}"#

    private static func rate(_ counter: String) -> String { "sum(rate(\(counter)\(node)[$__rate_interval]))" }

    private static func largest(_ gauge: String, by labels: String) -> String {
        "topk(10, sum by (\(labels)) (\(gauge)\(node)))"
    }

    /// A file with the dashboard, for the import of Grafana. Each graph has a line of its own.
    public static var dashboard: String {
        let panels = declared.enumerated().map { "  " + JSONValue.object($1.json(at: $0)).text }
        let variables: [JSONObject] = [
            ["name": "source", "label": "Prometheus", "type": "datasource", "query": "prometheus"],
            [
                "name": "node", "label": "Node", "type": "query", "datasource": .object(source), "refresh": 2,
                "multi": true, "includeAll": true, "allValue": ".*",
                "query": "label_values(busbar_store_full, instance)",
            ],
        ]
        let settings: JSONObject = [
            "title": "Busbar", "uid": "busbar", "schemaVersion": 39, "refresh": "30s",
            "time": .object(["from": "now-6h", "to": "now"]),
            "templating": .object(["list": .array(variables.map(JSONValue.object))]),
        ]
        let lines = settings.members.map { " \(JSONValue.string($0.key).text): \($0.value.text)," }
        return "{\n\(lines.joined(separator: "\n"))\n \"panels\": [\n\(panels.joined(separator: ",\n"))\n ]\n}\n"
    }

    private static let source: JSONObject = ["type": "prometheus", "uid": "${source}"]

    private func json(at place: Int) -> JSONObject {
        let targets = zip("ABCDEFGH", lines).map { letter, line in
            JSONValue.object([
                "refId": .string(String(letter)), "expr": .string(line.expression), "legendFormat": .string(line.name),
            ])
        }
        let position: JSONObject = ["x": .integer(place % 2 * 12), "y": .integer(place / 2 * 8), "w": 12, "h": 8]
        let defaults: JSONObject = ["unit": .string(unit), "min": 0]
        return [
            "id": .integer(place + 1), "title": .string(title), "type": "timeseries",
            "datasource": .object(Self.source),
            "gridPos": .object(position),
            "fieldConfig": .object(["defaults": .object(defaults), "overrides": .array([])]),
            "targets": .array(targets),
        ]
    }
}
