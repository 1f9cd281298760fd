import Cluster
import EventModel
import Membership
import NodeSettings
import Router
import SansIO
import Transport

extension NodeConfiguration.Uplink {
    /// These settings with the `link` of a template laid over them. Its values have been checked.
    func overlaid(with link: JSONObject) -> NodeConfiguration.Uplink {
        var uplink = self
        uplink.isMetered = link["metered"]?.bool ?? isMetered
        uplink.bytesPerSecond = link["bytesPerSecond"]?.integer ?? bytesPerSecond
        uplink.retentionHours = link["retentionHours"]?.integer ?? retentionHours
        uplink.queues.queueEvents = link["queueEvents"]?.integer ?? queues.queueEvents
        uplink.queues.queueMegabytes = link["queueMegabytes"]?.integer ?? queues.queueMegabytes
        uplink.queues.drainEventsPerSecond = link["drainEventsPerSecond"]?.integer ?? queues.drainEventsPerSecond
        uplink.queues.whenFull = link["whenFull"]?.string.flatMap { .init(rawValue: $0) } ?? queues.whenFull
        uplink.queues.compression = link["compression"]?.string.flatMap { .init(rawValue: $0) } ?? queues.compression
        return uplink
    }
}

extension ClusterNode {
    /// Replaces the link settings that a template has laid over those of the file. Open uplinks keep their terms.
    package func useLink(_ link: JSONObject) {
        configuration.uplink = configuredUplink?.overlaid(with: link)
        let (peers, compression) = (configuration.peerSettings, configuration.forwarderSettings.compression)
        router.context.backlogs = (peers.retention, peers.queues)
        forwarder.compression = compression
        economies.dialled.use(configuration.uplinkTerms, compresses: compression != .never, clock: clock)
        links.ping(every: configuration.linkSettings.pingInterval)
        if !configuration.isMetered { follower.rest([]) }
        templateSeeds = link["seeds"]?.array?.compactMap { $0.string.flatMap(NodeEndpoint.init(text:)) }
    }
}
