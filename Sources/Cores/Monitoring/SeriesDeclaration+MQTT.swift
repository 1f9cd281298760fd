import Metrics

/// MQTT sources and destinations.
extension SeriesDeclaration {
    static let mqttSeries: [SeriesDeclaration] = [
        .init("busbar_mqtt_sources", .gauge, labels: ["state"], "MQTT sources."),
        .init("busbar_mqtt_problems", .gauge, labels: ["kind"], "MQTT sources and destinations with a problem."),
        .init("busbar_mqtt_messages_total", .counter, labels: ["outcome"], "Messages that MQTT sources have received."),
        .init("busbar_mqtt_messages_dropped_total", .counter, "Unusable MQTT messages that no dead-letter queue took."),
        .init("busbar_mqtt_sessions_lost_total", .counter, "Sessions of MQTT sources that a broker has lost."),
    ]
}
