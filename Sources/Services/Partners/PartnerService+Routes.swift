import Authorization
import EventModel
import Router
import ServiceKit

extension PartnerService {
    /// The routes from partners into the buses of a customer.
    package func routes(of account: AccountID) -> [StoredRoute] {
        let router: EventRouter = customers.router
        return customers.table.keys(of: account).compactMap { (key: ResourceKey) -> StoredRoute? in
            guard let partner = customers.table[key]?.partner else { return nil }
            let bus: BusAddress = key.bus(of: account)
            return StoredRoute(bus.eventSourceARN, of: account, Initiator.action, on: bus.arn) {
                Initiator(subject: router.context.root(of: partner), origin: .ownWork(in: bus.region)).denial(
                    of: CausedEvents(sources: [bus.name], isFromRule: false),
                    on: router.resources.bus(bus).resource,
                    by: router.decider,
                    work: router.context.work(of: account)
                )
            }
        }
    }
}
