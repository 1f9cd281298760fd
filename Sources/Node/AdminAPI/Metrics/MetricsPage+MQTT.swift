import Brokers

extension MetricsPage {
    /// The totals of all MQTT sources. The API tells about each one.
    mutating func add(_ sources: BrokerSourceCatalog, _ destinations: DestinationCatalog) {
        let (counts, total) = (sources.counts, sources.total)
        family("busbar_mqtt_sources")
        for state in BrokerSourceState.allCases {
            sample("busbar_mqtt_sources", [("state", state.rawValue)], counts.states[state] ?? 0)
        }
        family("busbar_mqtt_problems")
        sample("busbar_mqtt_problems", [("kind", "source")], counts.troubled)
        sample("busbar_mqtt_problems", [("kind", "destination")], destinations.troubled.count)
        family("busbar_mqtt_messages_total")
        for (outcome, count) in [
            ("accepted", total.accepted), ("echo", total.echoes), ("dead_lettered", total.deadLettered),
        ] {
            sample("busbar_mqtt_messages_total", [("outcome", outcome)], count)
        }
        single("busbar_mqtt_messages_dropped_total", total.dropped)
        single("busbar_mqtt_sessions_lost_total", total.lostSessions)
    }
}
