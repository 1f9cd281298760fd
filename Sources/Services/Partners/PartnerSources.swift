import EventModel
import Router
import SansIO
import ServiceKit

/// The sources that partners of this cell have created. This side decides whether a source exists, and for which customer.
///
/// A change is durable here first, and is then sent until the customer's side has it. Confirmed offers are sent again from time
/// to time, to learn that they have expired.
package final class PartnerSources {
    package typealias Completion<Value> = (Result<Value, PartnerError>) -> Void

    let table: ResourceTable<PartnerSource>
    private unowned let router: EventRouter
    private let link: CustomerLink
    private let reviews: RecordReviews
    private var unconfirmed: Set<ResourceKey> = []

    private static let maximumSources: Int = 100_000
    private static let checkInterval: Duration = .seconds(6 * 3_600)

    init(_ router: EventRouter, link: CustomerLink) {
        self.router = router
        self.link = link
        table = ResourceTable(router.resourceStorage, quota: Self.maximumSources)
        reviews = RecordReviews(router)
        table.onChange = { [weak self] in self?.scheduleReview($0) }
        table.onAccountChange = { [weak self] in self?.scheduleFirstReview($0) }
        reviews.review = { [unowned self] in review($0, done: $1) }
    }

    /// The number of sources with a change that the customer's side has not confirmed.
    package var unconfirmedCount: Int { unconfirmed.count }

    package func key(_ name: String, of partner: AccountID, region: String) -> ResourceKey {
        table.key(name, of: partner, region: region)
    }

    /// The names in byte order, including some for which ``exists(_:)`` is false.
    package func names(of partner: AccountID, region: String) -> [String] { table.names(of: partner, region: region) }

    package func exists(_ key: ResourceKey) -> Bool { table[key]?.current != nil }

    /// Offers a source. This succeeds while the customer's cell is unreachable, but not if it refuses.
    package func create(_ key: ResourceKey, for customer: AccountID, completion: @escaping Completion<Void>) {
        table.put(key) { [self] record throws(PartnerError) in
            guard record?.current == nil else { throw .alreadyExists(key.name) }
            let former = record?.offers ?? []
            let others = former.filter { $0.customer != customer }
            guard others.count < PartnerSource.maximumOffers else {
                throw .limitExceeded("Too many deletions of \(key.name) have not reached their customers yet.")
            }
            let last = former.first { $0.customer == customer }?.generation ?? 0
            let offer = Offer(
                customer: customer,
                generation: max(Int(router.now.milliseconds), last + 1),
                time: router.now
            )
            return PartnerSource(offers: others + [offer])
        } completion: { [self] result in
            guard let offer = try? result.get().current else { return completion(result.map { _ in }) }
            send(offer, key) { [self] sent in
                switch sent {
                case .failure(.refused), .failure(.limitExceeded):
                    replace(offer, with: offer.withdrawn(at: router.now), key) {
                        completion($0.flatMap { sent.map { _ in } })
                    }
                default: completion(.success(()))
                }
            }
        }
    }

    /// Withdraws a source, if that customer has it.
    package func delete(_ key: ResourceKey, for customer: AccountID, completion: @escaping Completion<Void>) {
        table.put(key, usesReserve: true) { [self] record throws(PartnerError) in
            guard let record, record.current?.customer == customer else { throw .notFound(key.name) }
            return PartnerSource(
                offers: record.offers.map { $0.customer == customer ? $0.withdrawn(at: router.now) : $0 }
            )
        } completion: { [self] result in
            if case .failure(.notFound) = result { return completion(.success(())) }
            guard let offer = try? result.get().offers.first(where: { $0.customer == customer }) else {
                return completion(result.map { _ in })
            }
            send(offer, key) { _ in completion(.success(())) }
        }
    }

    /// Asks the customer's side for the state.
    package func describe(_ key: ResourceKey, completion: @escaping Completion<SourceDescription>) {
        guard let offer = table[key]?.current else { return completion(.failure(.notFound(key.name))) }
        send(offer, key) { result in
            let state: Result<SourceState, PartnerError> =
                switch result {
                case .success(.current(let state)): .success(state)
                case .success(.ended): .failure(.notFound(key.name))
                case .failure(let error) where offer.phase == .confirmed: .failure(error)
                default: .success(.pending(expires: offer.time + SourceState.lifetime))
                }
            completion(state.map { SourceDescription(customer: offer.customer, created: offer.time, state: $0) })
        }
    }

    /// Checks a source soon, because the customer's side seems to disagree.
    func recheck(_ key: ResourceKey) { reviews.schedule(key, after: .zero) }

    /// Sends an offer, and stores what follows from the response. The next review repeats whatever fails.
    private func send(
        _ offer: Offer,
        _ key: ResourceKey,
        isRepeat: Bool = false,
        completion: @escaping Completion<OfferResponse>
    ) {
        link.sendOffer(PartnerRequest(key: key, offer: offer)) { [self] result in
            let next = offer.after(result, now: router.now)
            replace(offer, with: next, key) { [self] stored in
                var delay = Self.checkInterval
                switch result {
                case .success(.superseded):
                    if !isRepeat, let next, table[key]?.offers.contains(next) == true {
                        return send(next, key, isRepeat: true, completion: completion)
                    }
                case .success(.current(.pending(let expires))):
                    delay = min(delay, max(expires - router.now, .seconds(60)))
                case .success: break
                case .failure(let error):
                    delay = .seconds(600)
                    if offer.phase != .confirmed { report(error, offer, key) }
                }
                if case .failure = stored { delay = .seconds(60) }
                scheduleReview(key, ifConfirmed: delay)
                completion(result)
            }
        }
    }

    /// Replaces an offer, unless it has changed meanwhile.
    private func replace(_ offer: Offer, with next: Offer?, _ key: ResourceKey, completion: @escaping Completion<Void>)
    {
        guard next != offer else { return completion(.success(())) }
        if next == nil, table[key]?.offers == [offer] {
            return table.delete(key, if: { $0.offers == [offer] }) { completion($0.mapError { PartnerError($0) }) }
        }
        table.put(key) { record throws(PartnerError) in
            guard let record else { throw .notFound(key.name) }
            return PartnerSource(offers: record.offers.compactMap { $0 == offer ? next : $0 })
        } completion: {
            completion($0.map { _ in })
        }
    }

    private func review(_ key: ResourceKey, done: @escaping () -> Void) {
        guard let offers = table[key]?.offers else { return done() }
        guard !offers.isEmpty else {
            return table.delete(key, if: \.offers.isEmpty) { [self] _ in
                scheduleReview(key)
                done()
            }
        }
        var missing = offers.count
        for offer in offers {
            send(offer, key) { _ in
                missing -= 1
                if missing == 0 { done() }
            }
        }
    }

    /// Spreads the checks after a start or a move over ten minutes.
    private func scheduleFirstReview(_ key: ResourceKey) {
        scheduleReview(key, ifConfirmed: .seconds(Int.random(in: 0..<600, using: &router.context.generator)))
    }

    private func scheduleReview(_ key: ResourceKey, ifConfirmed delay: Duration = checkInterval) {
        unconfirmed.remove(key)
        guard let offers = table[key]?.offers else { return reviews.cancel(key) }
        guard let changed = offers.filter({ $0.phase != .confirmed }).map(\.time).max() else {
            return reviews.schedule(key, after: delay)
        }
        unconfirmed.insert(key)
        // Backoff by the age of the change needs no state, and survives restarts.
        reviews.schedule(key, after: min(max((router.now - changed) / 4, .seconds(1)), .seconds(60)))
    }

    private func report(_ error: PartnerError, _ offer: Offer, _ key: ResourceKey) {
        let fields = ["source": key.name, "customer": "\(offer.customer)", "reason": error.message]
        let message = "a change of a partner event source has not reached its customer"
        router.notice(.service(ServiceNotice(kind: "partner offer", .warning, message, fields: fields)))
    }
}
