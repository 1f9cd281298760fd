import Partners

extension MetricsPage {
    /// The sums of all partner event sources. `busbar map` has the counts of each.
    mutating func add(_ partners: PartnerService) {
        family("busbar_partner_events_total")
        sample("busbar_partner_events_total", [("outcome", "accepted")], partners.customers.total.accepted)
        sample("busbar_partner_events_total", [("outcome", "dropped")], partners.customers.total.dropped)
        single("busbar_partner_sources_unconfirmed", partners.sources.unconfirmedCount)
    }
}
