/// All settings of the membership protocol. The presets differ in the round-trip time of the network.
///
/// `N` below is the number of live nodes, and `L` the local health of this node (0 is healthy, see
/// ``localHealthMaximum``).
public struct MembershipConfiguration: Equatable, Sendable {
    /// The parts of Lifeguard that are enabled; comparisons disable them.
    public struct Lifeguard: OptionSet, Sendable {
        /// The bits.
        public let rawValue: UInt8

        /// Creates a set from bits.
        public init(rawValue: UInt8) {
            self.rawValue = rawValue
        }

        /// A node that seems slow itself gives others more time, and time in which it did not run does not count.
        public static let localHealth = Lifeguard(rawValue: 1)
        /// A suspicion with few signers lasts longer before it becomes a death.
        public static let dynamicSuspicion = Lifeguard(rawValue: 2)
        /// A probe tells its target the target's state in the view of the prober, so that it can refute a suspicion at
        /// once.
        public static let buddy = Lifeguard(rawValue: 4)
        /// An addition to Lifeguard: nodes that receive a suspicion probe the subject themselves, and ping it again
        /// before they declare a death.
        public static let corroboration = Lifeguard(rawValue: 8)
        /// Everything.
        public static let all: Lifeguard = [.localHealth, .dynamicSuspicion, .buddy, .corroboration]
    }

    /// The time between two probes, each of another node; multiplied by `L + 1`. Half the time halves the delay of the
    /// first suspicion and doubles the idle traffic. Default 1 s.
    public var probePeriod: Duration = .seconds(1)
    /// How long a probed node may take to answer before other nodes are asked; multiplied by `L + 1`. The ping is
    /// repeated after each half of this time until the probe ends. Should exceed the 99th percentile of the round-trip
    /// time. Default 200 ms.
    public var probeTimeout: Duration = .milliseconds(200)
    /// How long the other nodes may take, after ``probeTimeout``, before the node is suspected; multiplied by `L + 1`.
    /// Default 300 ms.
    public var indirectTimeout: Duration = .milliseconds(300)
    /// The number of other nodes that are asked to probe a node that did not answer. Each costs four datagrams per
    /// failed probe. With 0, a single bad path leads to a suspicion. Default 3.
    public var indirectProbes = 3
    /// The time between two rounds of gossip while there is something to spread; an idle node sends none. Default 200
    /// ms.
    public var gossipPeriod: Duration = .milliseconds(200)
    /// The number of nodes that receive each round. With 4, gossip reaches 99.9 % of 500 nodes in 8 rounds. Default 4.
    public var gossipFanout = 4
    /// Each node sends an item `retransmitMultiplier * ceil(log10(N + 1))` times; the share of nodes that it does not
    /// reach decreases as `e^-that`. Default 4.
    public var retransmitMultiplier = 4
    /// A suspicion with enough signers becomes a death after `suspicionMultiplier * probePeriod * (1 + log10(N))`.
    /// Below 1, a refutation may come too late on a lossy network. Default 1.
    public var suspicionMultiplier = 1.0
    /// A suspicion with a single signer becomes a death after this many times the shortest time. Default 4.
    public var suspicionMaximumFactor = 4.0
    /// The number of signers besides the first that reduce a suspicion to its shortest time; each of them shortens it
    /// on a logarithmic scale. In a cluster too small for that, all possible signers do. Default 3.
    public var suspicionConfirmations = 3
    /// The average number of nodes that probe the subject themselves when they receive a suspicion: each does with a
    /// probability of `corroborators / N`. Default 6.
    public var corroborators = 6
    /// The number of nodes whose verdict that a member is dead is accepted at once, for comparisons; 1 is plain SWIM,
    /// in which any node can declare any other one dead. Nil, the default, accepts no verdicts of other nodes.
    public var verdictQuorum: Int?
    /// The highest local health value. It rises with signs that this node itself is slow (failed probes, missing nacks,
    /// suspicions of this node, late wake-ups) and falls with each answered probe. Default 8.
    public var localHealthMaximum = 8
    /// The enabled parts of Lifeguard. Default all.
    public var lifeguard = Lifeguard.all

    /// The time between two full-state syncs, each with one other node, if nothing requires an earlier one. Default 120
    /// s.
    public var syncPeriod: Duration = .seconds(120)
    /// The shortest time between two syncs that this node starts. It is doubled after each sync that changed nothing,
    /// up to ``syncPeriod``, and after each one that failed, up to an eighth of that. If the view has changed since the
    /// last sync, eight times the configured value is enough. Default 1 s.
    public var syncSpacing: Duration = .seconds(1)
    /// How long a view, or its difference from another node's view, must be unchanged before the difference causes a
    /// sync: the time in which gossip spreads. Default 2 s.
    public var settlingTime: Duration = .seconds(2)
    /// The limits of the time between two attempts to reach a dead node; between them, it is a tenth of the time since
    /// the last death. Default 1 s and 10 s.
    public var reconnectPeriod: ClosedRange<Duration> = .seconds(1) ... .seconds(10)
    /// How long dead nodes are pinged and departed ones remembered. A longer partition heals only through the seeds.
    /// Default 7 days.
    public var departedRetention: Duration = .seconds(7 * 86_400)
    /// The time between two attempts to join through a seed, with a jitter of half of it. It is ten times as long when
    /// other nodes are present, for seeds whose address belongs to no known node. Default 2 s.
    public var joinPeriod: Duration = .seconds(2)
    /// How long a leaving node keeps running to spread that it leaves. Default 2 s.
    public var leavePeriod: Duration = .seconds(2)
    /// How long datagrams are signed with the previous certificate after a renewal, while the new one becomes known;
    /// other nodes accept the previous one twice as long. Default 30 s.
    public var certificateOverlap: Duration = .seconds(30)
    /// How much clocks may differ when the validity period of a certificate is checked. Default 60 s.
    public var clockTolerance: Duration = .seconds(60)

    /// The maximum size of an encrypted datagram. Default 1,400 bytes, which no ordinary path fragments.
    public var datagramBytes = 1400
    /// The maximum number of core members, including dead and departed ones. Further nodes are refused and counted.
    /// Default 2,000.
    public var maximumMembers = 2000
    /// The maximum number of edges, about 1 kB each. Absent edges are forgotten after ``departedRetention``. If the
    /// table is full, a new edge replaces the one that has been absent for the longest time; if no edge is absent, the
    /// new one is refused with an alarm. Default 50,000.
    public var maximumEdges = 50_000
    /// The maximum number of accounts in all lists that are too long for a claim, including missing lists; nodes of one
    /// cell share a list. Each account takes about 70 bytes. A list beyond the limit is not requested, which raises an
    /// alarm, and only the first 64 accounts of its node count. Lists of departed nodes are removed before that.
    /// Default 250,000.
    public var maximumListedAccounts = 250_000
    /// The maximum number of simultaneous probes; further ones wait. Default 64.
    public var maximumProbes = 64
    /// The maximum number of certificates for which claims wait, at most a quarter of them from one node. If all places
    /// are used, the oldest of the node with the most is removed. Default 256.
    public var maximumWaitingClaims = 256
    /// The maximum number of simultaneous probes for other nodes, at most an eighth of them for one node; further
    /// requests are declined. Default 128.
    public var maximumRelays = 128
    /// The number of datagrams a second that are processed for one member, identified by its signature, with bursts of
    /// one second's worth. The same number of wrong signatures is checked for each source address (in a table of 256
    /// shared rows), ten times as many for all addresses together, and as many again for the members' own addresses,
    /// divided among them. For unknown senders, the limit applies to each source address, and as many pings of all
    /// unknown senders together are answered. Default 400.
    public var datagramsPerSecondPerSource = 400
    /// The number of suspicions a minute that are accepted from one node, with bursts of one minute's worth. Default
    /// 240.
    public var suspicionsPerMinutePerSigner = 240
    /// The number of certificates a minute that are requested because one node passed on claims under them, with bursts
    /// of one minute's worth. Each costs up to six signatures of about 0.1 ms. Further claims arrive with a sync.
    /// Default 240.
    public var certificatesPerMinutePerSender = 240
    /// The number of statements about edges a minute that are accepted from one node, with bursts of one minute's
    /// worth; further ones arrive with a later sync. Each may cost a verification of about 0.1 ms. The limit should
    /// exceed the number of edges that dial a node again after it restarts. A node may change its statement about one
    /// edge ``changesPerMinutePerMember`` times. Default 3,000.
    public var attachmentsPerMinutePerSponsor = 3000
    /// The number of changes of its own description a minute that are accepted from one node, with bursts of one
    /// minute's worth; a claim that refutes a suspicion is always accepted. Default 60.
    public var changesPerMinutePerMember = 60

    /// For nodes in one data centre, with round-trip times below 50 ms. These are the defaults.
    public static let lan = MembershipConfiguration()

    /// For nodes on different continents, with round-trip times up to 500 ms.
    public static var wan: MembershipConfiguration {
        var configuration = MembershipConfiguration()
        configuration.probePeriod = .seconds(5)
        configuration.probeTimeout = .seconds(1)
        configuration.indirectTimeout = .milliseconds(1500)
        configuration.gossipPeriod = .milliseconds(500)
        configuration.settlingTime = .seconds(5)
        configuration.reconnectPeriod = .seconds(5) ... .seconds(30)
        configuration.syncSpacing = .seconds(2)
        configuration.leavePeriod = .seconds(5)
        configuration.certificateOverlap = .seconds(60)
        return configuration
    }

    /// For processes on one machine, in tests and development: gossip spreads fast, and a death shows within two
    /// seconds.
    public static var local: MembershipConfiguration {
        var configuration = MembershipConfiguration()
        configuration.probePeriod = .milliseconds(500)
        configuration.probeTimeout = .milliseconds(150)
        configuration.indirectTimeout = .milliseconds(150)
        configuration.gossipPeriod = .milliseconds(50)
        configuration.settlingTime = .milliseconds(500)
        configuration.reconnectPeriod = .milliseconds(500) ... .seconds(2)
        configuration.syncSpacing = .milliseconds(500)
        configuration.joinPeriod = .milliseconds(500)
        configuration.leavePeriod = .milliseconds(500)
        return configuration
    }

    /// Plain SWIM with the times of this preset, to compare Lifeguard with.
    public var withoutLifeguard: MembershipConfiguration {
        var configuration = self
        configuration.lifeguard = []
        configuration.verdictQuorum = 1
        return configuration
    }

    /// Creates the `lan` preset.
    public init() {}
}
