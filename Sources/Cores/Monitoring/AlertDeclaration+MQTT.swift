/// MQTT sources and destinations.
extension AlertDeclaration {
    static let mqttAlerts: [AlertDeclaration] = [
        .init(
            "BusbarBrokerProblem",
            .warning,
            when: "busbar_mqtt_problems > 0",
            for: "5m",
            "An MQTT source or destination has a problem.",
            "`busbar doctor` has the reason. A broker keeps only a limited backlog.",
            page: "guides/mqtt.md#problems"
        ),
        .init(
            "BusbarBrokerMessagesDropped",
            .critical,
            when: rise(of: "busbar_mqtt_messages_dropped_total"),
            for: "0m",
            "Unusable MQTT messages were not dead-lettered.",
            "`busbar source show` has the reason. Add or fix the source's dead-letter queue.",
            page: "guides/mqtt.md#unusable-messages"
        ),
        .init(
            "BusbarBrokerSessionLost",
            .critical,
            when: rise(of: "busbar_mqtt_sessions_lost_total"),
            for: "0m",
            "An MQTT broker has lost the session of a source, and its backlog.",
            "Check the broker's persistence and session expiry.",
            page: "guides/mqtt.md#problems"
        ),
    ]
}
