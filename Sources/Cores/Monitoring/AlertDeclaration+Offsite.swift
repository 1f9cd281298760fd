/// The continuous backup, and promotions.
extension AlertDeclaration {
    static let offsiteAlerts: [AlertDeclaration] = [
        .init(
            "BusbarSuperseded",
            .critical,
            when: "busbar_superseded == 1",
            for: "0m",
            "A promoted copy has replaced this cell, which refuses all clients.",
            "Send its clients to the promoted cell, and save its unsent events with `busbar export`.",
            page: "operations/disaster-recovery.md#when-the-former-site-returns"
        ),
        .init(
            "BusbarOffsiteBehind",
            .critical,
            when: "busbar_offsite_lag_seconds > 300",
            for: "1m",
            "The loss of the site would cost more than five minutes of events.",
            "`busbar backup --status` has the reason.",
            page: "operations/backup.md#outages-and-gaps"
        ),
        .init(
            "BusbarOffsiteFailing",
            .warning,
            when: "busbar_offsite_failing == 1",
            for: "15m",
            "The offsite backup cannot upload or prune.",
            "`busbar backup --status` has the reason.",
            page: "operations/backup.md#outages-and-gaps"
        ),
        .init(
            "BusbarOffsiteGap",
            .warning,
            when: rise(of: "busbar_offsite_gaps_total", in: "1h"),
            for: "1m",
            "The offsite backup has a gap, whose times cannot be restored.",
            "If this repeats, the bucket or the link is too slow for the load.",
            page: "operations/backup.md#outages-and-gaps"
        ),
    ]
}
