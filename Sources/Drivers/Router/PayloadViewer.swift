import Authorization
import Delivery
import EventModel

/// Decides for one response whether its caller may see events, and errors that can quote them.
package final class PayloadViewer {
    private let router: EventRouter
    private let account: AccountID
    private let region: String
    private let hidesFields: (PolicyResource) -> Bool
    private var verdicts: [BusAddress?: Bool] = [:]

    package init(
        _ router: EventRouter,
        account: AccountID,
        region: String,
        hidesFields: @escaping (PolicyResource) -> Bool
    ) {
        self.router = router
        self.account = account
        self.region = region
        self.hidesFields = hidesFields
    }

    /// Whether the caller may see whole events of a bus. Nil stands for data that may come from any bus of its account and region,
    /// such as the messages of a queue.
    package func seesEvents(of bus: BusAddress?) -> Bool {
        if let known = verdicts[bus] { return known }
        let verdict: Bool = bus.map { !hidesFields(router.resources.bus($0).resource) } ?? seesEveryBus()
        verdicts[bus] = verdict
        return verdict
    }

    /// A failure as the caller may see it. Text under a tenant's key was removed when the failure was recorded.
    package func visible(_ failure: DeliveryFailure, from bus: BusAddress? = nil) -> DeliveryFailure {
        if seesEvents(of: bus) { return failure }
        return failure.redacted(mayQuoteResponse: true, protecting: "a field that a policy hides")
    }

    private func seesEveryBus() -> Bool {
        guard !hidesFields(.all(of: account, in: region)) else { return false }
        return router.catalog.state.busNames(of: account, region: region).allSatisfy { name in
            let bus: BusAddress = BusAddress(region: region, account: account, name: name)
            return router.catalog.state.bus(bus)?.policy == nil || seesEvents(of: bus)
        }
    }
}
