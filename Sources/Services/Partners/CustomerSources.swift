import EventModel
import Router
import SansIO
import ServiceKit

/// The sources that are offered to accounts of this cell. This side decides whether a source is pending or active, and when it
/// expires, so no operation of a customer needs the partner's cell. A source is addressed by its bus.
package final class CustomerSources {
    package typealias Completion<Value> = (Result<Value, PartnerError>) -> Void

    /// Events of sources since the start of the process.
    package struct Counts: Equatable {
        package var accepted: UInt64 = 0
        package var dropped: UInt64 = 0
    }

    package internal(set) var total: Counts = Counts()

    unowned let router: EventRouter
    let table: ResourceTable<EventSource>
    var registry: PartnerRegistry = PartnerRegistry()
    var counts: [ResourceKey: Counts] = [:]
    private let reviews: RecordReviews

    /// How long the record of an ended source stays; far longer than a call can be in flight.
    private static let tombstoneTime: Duration = .seconds(3_600)

    init(_ router: EventRouter) {
        self.router = router
        // Sources with a bus count for the quota of buses, and the others for `maximumUnaccepted`.
        table = ResourceTable(router.resourceStorage, quota: .max)
        reviews = RecordReviews(router)
        table.onChange = { [weak self] in self?.scheduleRemoval($0) }
        table.onAccountChange = table.onChange
        reviews.review = { [unowned self] in removeIfEnded($0, done: $1) }
    }

    /// The names in byte order, including some that ``describe(_:)`` no longer knows.
    package func names(of account: AccountID, region: String) -> [String] { table.names(of: account, region: region) }

    package func describe(_ bus: BusAddress) -> SourceDescription? {
        guard var source = table[key(bus)] else { return nil }
        if !registry.account(source.partner, owns: bus.name) { source.isWithdrawn = true }
        return state(of: source, at: bus).map {
            SourceDescription(customer: bus.account, created: source.created, state: $0)
        }
    }

    /// Accepts a source. Enabling it has no effect until the bus exists.
    package func createBus(_ bus: Bus, at address: BusAddress, completion: @escaping Completion<Bus>) {
        change(address) { [self] source, _ throws(PartnerError) in
            guard !hasBus(address) else { throw .catalog(.busExists(address.name)) }
            source.isEnabled = true
        } completion: { [self] result in
            if case .failure(let error) = result { return completion(.failure(error)) }
            router.catalog.createBus(bus, at: address) { completion($0.mapError(PartnerError.catalog)) }
        }
    }

    /// Deletes a partner bus. The new expiration time has no effect while the bus exists.
    package func deleteBus(_ address: BusAddress, completion: @escaping Completion<Void>) {
        change(address, usesReserve: true) { [self] source, state throws(PartnerError) in
            if state == .active { source.expires = router.now + SourceState.lifetime }
        } completion: { [self] result in
            if case .failure(let error) = result, error != .notFound(address.name) { return completion(result) }
            router.catalog.deleteBus(address) { [self] result in
                scheduleRemoval(key(address))
                completion(result.mapError(PartnerError.catalog))
            }
        }
    }

    /// Activates or deactivates a source. Repeating either changes nothing, because clients retry.
    package func setActive(_ isActive: Bool, _ bus: BusAddress, completion: @escaping Completion<Void>) {
        change(bus) { [self] source, state throws(PartnerError) in
            guard state != .deleted else { throw .invalidState("Event source \(bus.name) was deleted by its partner.") }
            guard hasBus(bus) else {
                throw .invalidState("Event source \(bus.name) has no event bus. Accept it with CreateEventBus.")
            }
            if state == .active { source.expires = router.now + SourceState.lifetime }
            source.isEnabled = isActive
        } completion: {
            completion($0)
        }
    }

    private func change(
        _ bus: BusAddress,
        usesReserve: Bool = false,
        _ body: @escaping (inout EventSource, SourceState) throws(PartnerError) -> Void,
        completion: @escaping Completion<Void>
    ) {
        table.put(key(bus), usesReserve: usesReserve) { [self] current throws(PartnerError) in
            guard var source = current, let state = describe(bus)?.state else { throw .notFound(bus.name) }
            try body(&source, state)
            return source
        } completion: {
            completion($0.map { _ in })
        }
    }

    func key(_ bus: BusAddress) -> ResourceKey { table.key(bus.name, of: bus.account, region: bus.region) }

    func state(of source: EventSource, at bus: BusAddress) -> SourceState? {
        source.state(hasBus: hasBus(bus), now: router.now)
    }

    private func hasBus(_ bus: BusAddress) -> Bool { router.catalog.state.bus(bus) != nil }

    /// Nil while only a change can end the source.
    private func removalTime(_ key: ResourceKey) -> Timestamp? {
        guard let source = table[key] else { return nil }
        let state = state(of: source, at: key.bus(of: key.account))
        return state == .active || state == .deleted ? nil : source.expires + Self.tombstoneTime
    }

    private func scheduleRemoval(_ key: ResourceKey) {
        if table[key] == nil { counts[key] = nil }
        guard let time = removalTime(key) else { return reviews.cancel(key) }
        reviews.schedule(key, after: min(max(time - router.now, .seconds(60)), .seconds(86_400)))
    }

    private func removeIfEnded(_ key: ResourceKey, done: @escaping () -> Void) {
        table.delete(key) { [self] _ in
            removalTime(key).map { $0 <= router.now } ?? false
        } completion: { [self] _ in
            // This also repeats a deletion that has failed.
            scheduleRemoval(key)
            done()
        }
    }
}
