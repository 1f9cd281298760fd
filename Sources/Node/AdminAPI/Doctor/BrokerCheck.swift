import Assembly
import Brokers

/// Finds the MQTT sources and destinations that have problems.
package enum BrokerCheck {
    private static let maximumResources: Int = 100

    package static func findings(_ node: AssembledNode) -> [Finding] {
        let remedy = "See docs/guides/mqtt.md#problems. A broker keeps only a limited backlog."
        let sources = node.brokerSources.troubledSources(limit: maximumResources)
        return (sources + node.brokerDestinations.troubled.prefix(maximumResources)).map {
            Finding(.warning, "mqtt", $0.arn, $0.problems.joined(separator: "; "), remedy: remedy)
        }
    }
}
