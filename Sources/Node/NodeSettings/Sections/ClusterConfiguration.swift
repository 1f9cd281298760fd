import Cluster
import EventModel
import SansIO
import Transport

extension NodeConfiguration {
    /// How a node talks to remote cells.
    package struct Cluster: Sendable {
        /// The trust domain of accepted certificates, in lower case, e.g. `example.com`.
        package var trustDomain: String
        package var peers: Peers
        /// How nodes find each other; without it, only ``cells`` are known.
        package var gossip: Gossip?
        /// The uplink of an edge; nil for a cell that others can reach.
        package var uplink: Uplink?
        /// Nil if the cell issues no certificates to edges.
        package var enrollment: Enrollment?
        /// Cells that are known without gossip.
        package var cells: [Cell] = []
        /// What the cell carries for others.
        package var relay: RelaySettings = RelaySettings()

        package var role: Role { uplink == nil ? .core : .edge }
    }

    /// The role of a cell in the cluster.
    package enum Role: String, Sendable, CaseIterable {
        /// Other nodes can dial the cell.
        case core
        /// The cell only dials out. Remote cells send events to it through its uplinks.
        case edge
    }

    /// The peer listener and the certificate of this node.
    package struct Peers: Sendable {
        /// The listener that other nodes dial; nil for an edge.
        package var listener: Listener?
        /// The address that other nodes get; nil for the listener's own.
        package var advertiseHost: String?
        /// The port that other nodes get; nil for the listener's own.
        package var advertisePort: Int?
        /// PEM files: the chain, leaf first; its key; the roots; revocation lists.
        var certificate: String
        var key: String
        var roots: String
        var revocationLists: [String] = []
        /// The cell that renews these files; nil if the certificate is from an outside CA.
        package var registrar: Registrar?
        /// The tolerated difference of clocks in the check of a certificate's validity.
        var clockSkew = Duration.seconds(60)
        /// How long a revocation list counts as current after its announced next update.
        var revocationStaleness = Duration.seconds(7 * 86_400)
        /// Whether a chain without a current revocation list is refused.
        var requiresRevocationLists = false
        package var limits = HTTPServerConfiguration.peers
        /// How long an event may wait for a bus of a remote cell.
        package var retention = Duration.seconds(86_400)
        /// How long a caller of PutEvents waits for a bus of a remote cell.
        package var putTimeout = Duration.seconds(5)
        /// How long an account counts as new after it came to this cell.
        package var newAccountTime = Duration.seconds(600)
        /// Events per second that remote cells may send in the name of one account; nil for no limit.
        package var accountEventsPerSecond: Int?
        /// Whether gateways may relay requests to this cell.
        package var acceptsGateways: Bool = true
        /// The queues towards remote cells.
        package var queues = PeerQueues()
        /// How often the files are checked for changes.
        package var reloadInterval = Duration.seconds(10)
    }

    package struct Gossip: Sendable {
        /// The timings for a kind of network.
        package enum Preset: String, Sendable, CaseIterable {
            case lan
            case wan
            case local
        }

        package var host: String
        /// 0 lets the system choose.
        package var port: Int
        /// The IP address that other nodes get; nil for the socket's own.
        package var advertiseHost: String?
        /// The port that other nodes get; nil for the socket's own.
        package var advertisePort: Int?
        package var preset = Preset.lan
        /// The file with the keys that encrypt datagrams, the key in use first.
        package var keyRing: String
        /// The key ring of the cell, which takes precedence over the file; nil for a lone node.
        package var sharedRing: GossipKeyRing?
        /// Peer listeners of the nodes to ask at the start; host names are allowed.
        package var seeds: [NodeEndpoint] = []
    }

    /// Settings of the queues towards remote cells; nil where the file has none.
    package struct PeerQueues: Sendable {
        /// What happens to an event for a remote cell while the queue is full.
        package enum Overflow: String, Sendable, CaseIterable {
            case refuseNew
            case dropOldest
            case dropNewest
        }

        /// The most events that may wait in the queue of one rule's target.
        package var queueEvents: Int?
        /// The most bytes of these events, in megabytes of 1,048,576.
        package var queueMegabytes: Int?
        package var whenFull: Overflow?
        /// Events per second from the backlog after an outage.
        package var drainEventsPerSecond: Int?
        /// When events are compressed.
        package var compression: ForwarderSettings.Compression?
    }

    /// The uplinks of an edge.
    package struct Uplink: Sendable {
        /// Defaults of an edge for settings that neither `uplink` nor `peers` has.
        package static let queueEvents = 5_000_000
        package static let queueMegabytes = 8_192
        package static let drainEventsPerSecond = 1_000

        /// Peer listeners to dial; each gets an uplink.
        package var seeds: [NodeEndpoint]
        /// Nil if the certificate is from an outside CA.
        package var registrar: Registrar?
        /// Nil unless the edge accepts templates.
        package var fleet: Fleet?
        /// How long events from and for this edge wait; nil leaves that to `peers` of each sender.
        package var retentionHours: Int?
        /// Whether the edge saves idle traffic, and notices a lost link later in return.
        package var isMetered: Bool = false
        /// The average rate of each direction; nil for no limit.
        package var bytesPerSecond: Int?
        /// Settings that override those of `peers`.
        package var queues = PeerQueues()
    }

    /// What the cell that has enrolled an edge may change there.
    package struct Fleet: Sendable {
        package static let parts: [String] = [
            "buses", "rules", "queues", "policies", "sources", "destinations", "link",
        ]

        /// Some of ``parts``.
        package var manage: Set<String>
        /// The directory of the files that `${secret.NAME}` refers to.
        package var secrets: String?
        /// Whether white space around the content of such a file is ignored, as in every other file of a secret.
        package var trimsSecrets: Bool
    }

    /// A cell that is known without gossip.
    package struct Cell: Sendable {
        package var name: String
        package var accounts: [AccountID]
        package var nodes: [CellNode]
    }

    package struct CellNode: Sendable {
        package var identity: NodeIdentity
        package var endpoint: NodeEndpoint
    }
}
