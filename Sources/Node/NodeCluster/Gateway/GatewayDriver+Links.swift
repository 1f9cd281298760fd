import Cluster
import EventModel
import Gateway
import Logging
import Membership
import SansIO
import Transport

extension GatewayDriver {
    /// Creates the driver of a leader or a standby, on links that have the settings ``PeerLinkSettings/gateway``.
    package convenience init(
        directory: any GatewayDirectory,
        links: PeerLinks,
        own: NodeIdentity,
        trustDomain: String,
        releases: PeerReleases? = nil,
        clock: any ClockPort,
        log: Logger,
        dialEdge: @escaping (AccountID, @escaping PeerDialer.Completion) -> Void
    ) {
        let follower: CellFollower = CellFollower(
            own: CellIdentity(of: own),
            trustDomain: trustDomain,
            links: links,
            clock: clock,
            seed: .random(in: .min ... .max)
        )
        let dialer: PeerDialer = PeerDialer(links: links, follower: follower, dialEdge: dialEdge)
        dialer.releases = releases
        self.init(directory: directory, dialer: dialer, trustDomain: trustDomain, clock: clock)
        onDialFailure = { cell, error in
            log.warning(
                "the gateway cannot relay to a cell",
                metadata: ["cell": "\(cell)", "reason": "\(error.detail)"]
            )
        }
    }
}

extension PeerLinkSettings {
    /// A gateway has its own connections, so that calls do not queue behind forwarded events. It paces its own attempts.
    package static var gateway: PeerLinkSettings {
        var settings: PeerLinkSettings = PeerLinkSettings()
        settings.reconnectCap = settings.reconnectBase
        settings.maximumPeers = 16_384
        settings.channelTimeout = .seconds(5)
        return settings
    }
}
