import Assembly
import Brokers

/// Finds the MQTT sources and destinations that have problems.
package enum BrokerCheck {
    private static let maximumResources: Int = 100

    package static func findings(_ node: AssembledNode) -> [Finding] {
        let sources = node.brokerSources.troubledSources(limit: maximumResources)
        let destinations = Array(node.brokerDestinations.troubled.prefix(maximumResources))
        return [
            (sources, "See docs/guides/mqtt.md#problems. A broker keeps only a limited backlog."),
            (destinations, "See docs/reference/mqtt.md#delivery. Events wait until their retry policy ends."),
        ].flatMap { resources, remedy in
            resources.map { Finding(.warning, "mqtt", $0.arn, $0.problems.joined(separator: "; "), remedy: remedy) }
        }
    }
}
