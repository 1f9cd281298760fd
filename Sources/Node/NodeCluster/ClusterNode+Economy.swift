import Cluster
import Compression
import EventModel
import Membership
import NodeSettings
import NodeSupport
import PeerProtocol
import SansIO
import Transport

/// How a node uses the links of edges: those that dial it, and its own.
package struct UplinkEconomies {
    package let accepted: UplinkEconomy
    package let dialled: UplinkEconomy

    init(_ configuration: NodeConfiguration.Cluster, clock: any ClockPort) {
        let (compressor, compresses) = (ZstdPrefixCompressor(), configuration.forwarderSettings.compression != .never)
        let terms = UplinkTerms(
            isMetered: configuration.isMetered,
            bytesPerSecond: configuration.uplink?.bytesPerSecond
        )
        accepted = UplinkEconomy(terms: UplinkTerms(), compressor: compressor, compresses: compresses, clock: clock)
        dialled = UplinkEconomy(terms: terms, compressor: compressor, compresses: compresses, clock: clock)
    }

    package var receivedRequests: UInt64 { total(\.receivedRequests) }

    /// A count of both.
    package func total(_ count: KeyPath<UplinkEconomy.Statistics, UInt64>) -> UInt64 {
        accepted.statistics[keyPath: count] + dialled.statistics[keyPath: count]
    }

    /// The counts of a forwarder, which hands its requests to uplinks before they are compressed.
    package func completing(_ forwarder: ForwarderStatistics) -> ForwarderStatistics {
        var all = forwarder
        all.compressedRequests += total(\.sentRequests)
        all.bytesBeforeCompression += total(\.bytesBeforeCompression)
        all.bytesAfterCompression += total(\.bytesAfterCompression)
        all.bytes = all.bytes + total(\.bytesAfterCompression) - total(\.bytesBeforeCompression)
        return all
    }
}

extension NodeConfiguration.Cluster {
    package var isMetered: Bool { uplink?.isMetered == true }

    var linkSettings: PeerLinkSettings {
        var settings = PeerLinkSettings()
        // Longer than the pause between the pings of a metered uplink, which then suffice.
        if isMetered { settings.pingInterval = .seconds(150) }
        return settings
    }

    var rosterLinkSettings: PeerLinkSettings {
        var settings = PeerLinkSettings.rosters
        // The regular responses suffice as a sign of life.
        if uplink != nil { settings.pingInterval = PeerPath.rosterWait + .seconds(5) }
        return settings
    }
}

extension ClusterNode {
    /// Lets a metered edge stop watching the members of the cells to which it has an uplink.
    package func restFollower() {
        guard configuration.isMetered else { return }
        follower.rest(Set(dialled.filter(\.isUp).compactMap(\.peer).map { CellIdentity(of: $0) }))
    }
}
