import AWSWire
import EventModel
import EventsV2API
import RetainedBuses
import Router
import SansIO
import ServiceKit

/// Finds the buses of this cell to which an asker may subscribe.
struct BusOffers {
    private typealias Offer = (bus: CatalogBus, description: String?)

    static let maximumBuses: Int = 1_000

    let access: OwnerAccess

    /// With `search`, only those that have this text in their ARN or description, in any case of ASCII letters.
    func list(search: String?, then: @escaping (JSONObject) -> Void) {
        let clock: any ClockPort = access.context.clock
        let wanted: [UInt8] = Self.lowered(search ?? "")
        var candidates: [Offer] = []
        var found: [JSONValue] = []
        clock.inPieces(access.router.catalog.state.accounts.sorted()[...], for: access.payer) {
            candidates += offers(of: $0)
        } then: {
            clock.inPieces(candidates[...], for: access.payer, of: 32) { bus, description in
                guard found.count <= Self.maximumBuses,
                    wanted.isEmpty || Self.lowered("\(bus.arn) \(description ?? "")").contains(wanted),
                    access.maySubscribe(to: bus)
                else { return }
                found.append(.object(bus.json(description: description)))
            } then: {
                let isPartial: JSONValue = .bool(found.count > Self.maximumBuses)
                then(["buses": .array(Array(found.prefix(Self.maximumBuses))), "isPartial": isPartial])
            }
        }
    }

    /// Only a policy can offer a bus to another account.
    private func offers(of owner: AccountID) -> [Offer] {
        guard !access.context.isPaused(owner) else { return [] }
        let (state, isOwn): (CatalogState, Bool) = (access.router.catalog.state, owner == access.asker.account)
        let table: ResourceTable<RetainedBusRecord> = access.scope.buses.table
        let retained: [Offer] = table.keys(of: owner).compactMap { table[$0] }.filter { isOwn || $0.policy != nil }
            .map { (.retained($0.arn), $0.description) }
        return retained
            + state.storedBuses(of: owner).compactMap { address -> Offer? in
                guard let bus = state.bus(address), isOwn || bus.policy != nil else { return nil }
                return (.classic(address), bus.description)
            }
    }

    private static func lowered(_ text: String) -> [UInt8] {
        text.utf8.map { (0x41...0x5A).contains($0) ? $0 | 0x20 : $0 }
    }
}
