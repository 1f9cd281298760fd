import Membership
import Transport

extension MetricsPage {
    mutating func add(_ counters: UDPCounters) {
        family("busbar_gossip_datagrams_total")
        sample("busbar_gossip_datagrams_total", [("direction", "received")], counters.received)
        sample("busbar_gossip_datagrams_total", [("direction", "sent")], counters.sent)
        family("busbar_gossip_bytes_total")
        sample("busbar_gossip_bytes_total", [("direction", "received")], counters.receivedBytes)
        sample("busbar_gossip_bytes_total", [("direction", "sent")], counters.sentBytes)
        family("busbar_gossip_socket_drops_total")
        sample("busbar_gossip_socket_drops_total", [("reason", "oversized")], counters.oversized)
        sample("busbar_gossip_socket_drops_total", [("reason", "flood")], counters.receiveDrops)
        sample("busbar_gossip_socket_drops_total", [("reason", "unsendable")], counters.sendDrops)
        sample("busbar_gossip_socket_drops_total", [("reason", "refused")], counters.sendFailures)
        single("busbar_gossip_socket_reopenings_total", counters.reopenings)
    }

    mutating func add(_ counters: MembershipCounters) {
        add(
            counters,
            "busbar_membership_dropped_total",
            "reason",
            Self.drops
        )
        add(counters, "busbar_membership_probes_total", "step", Self.probes)
        add(counters, "busbar_membership_suspicions_total", "step", Self.suspicions)
        add(counters, "busbar_membership_claims_total", "outcome", Self.claims)
        add(counters, "busbar_membership_syncs_total", "step", Self.syncs)
        add(counters, "busbar_membership_leaf_words_total", "outcome", Self.edges)
        add(counters, "busbar_membership_account_lists_total", "step", Self.accountLists)
        single(
            "busbar_membership_contested_total",
            counters.accountsContested
        )
        add(counters, "busbar_membership_chains_total", "step", Self.chains)
        single("busbar_membership_deaths_total", counters.deaths)
        single("busbar_membership_gossip_rounds_total", counters.gossipRounds)
        single("busbar_membership_items_skipped_total", counters.itemsSkipped)
        single("busbar_membership_late_wakeups_total", counters.lateWakeups)
    }

    private typealias Steps = [(String, KeyPath<MembershipCounters, UInt64>)]

    private mutating func add(
        _ counters: MembershipCounters,
        _ name: String,
        _ label: String,
        _ steps: Steps
    ) {
        family(name)
        for (step, place) in steps { sample(name, [(label, step)], counters[keyPath: place]) }
    }

    private static var drops: Steps {
        [
            ("over_rate", \.droppedOverRate), ("unsealed", \.droppedUnsealed), ("malformed", \.droppedMalformed),
            ("foreign", \.droppedForeign), ("unknown", \.droppedUnknown), ("stranger", \.droppedUnknownSender),
            ("forged", \.droppedForged), ("replayed", \.droppedReplayed), ("unentitled", \.droppedUnentitled),
            ("ahead_of_clock", \.droppedAheadOfClock),
        ]
    }

    private static var probes: Steps {
        [
            ("begun", \.probes), ("answered", \.probesAnswered), ("indirect", \.probesIndirect),
            ("failed", \.probesFailed), ("relayed", \.relays), ("declined", \.relaysDeclined), ("nack", \.nacksSent),
            ("misdirected", \.misdirectedProbes),
        ]
    }

    private static var suspicions: Steps {
        [
            ("raised", \.suspicionsRaised), ("heard", \.suspicionsHeard), ("ignored", \.suspicionsIgnored),
            ("refuted", \.refutations), ("deferred", \.refutationsDeferred),
        ]
    }

    private static var claims: Steps {
        [
            ("accepted", \.claimsAccepted), ("over_rate", \.claimsOverRate), ("contested", \.claimsContested),
            ("ahead_of_clock", \.claimsAheadOfClock), ("abandoned", \.incarnationsAbandoned),
            ("not_awaited", \.claimsNotAwaited),
            ("account_outside_scope", \.accountsOutsideScope),
        ]
    }

    private static var edges: Steps {
        [("ignored", \.attachmentsIgnored), ("forgotten", \.edgesForgotten)]
    }

    private static var accountLists: Steps {
        [
            ("requested", \.accountListsRequested), ("received", \.accountListsReceived),
            ("served", \.accountListsServed), ("forged", \.accountListsForged), ("refused", \.accountListsRefused),
            ("without_room", \.accountListsWithoutRoom),
        ]
    }

    private static var syncs: Steps {
        [("begun", \.syncs), ("failed", \.syncsFailed), ("served", \.syncsServed)]
    }

    private static var chains: Steps {
        [("requested", \.chainsRequested), ("refused", \.chainsRefused)]
    }
}
