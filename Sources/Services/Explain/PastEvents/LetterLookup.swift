import EventModel
import Queues
import Router
import SansIO
import StorePorts

/// Asks queues for the letters of listed events. A letter has the event's ID, and outlasts a crash that takes the record of its failure.
final class LetterLookup {
    private struct Place {
        let row: Int
        let delivery: Int
        /// Where the letter may be, in the order of the search.
        var queues: ArraySlice<QueueKey>
    }

    /// Each question is a read of the store.
    private static let mostLooks: Int = 200
    private static let mostBytes: Int = 32 << 20

    private let search: EventSearch
    private var rows: [ListedEvent]
    private var places: ArraySlice<Place> = []
    private var renamed: [QueueKey: [QueueKey]] = [:]
    private var looks: Int = 0
    private var bytes: Int = 0

    init(_ search: EventSearch, _ rows: [ListedEvent]) {
        self.search = search
        self.rows = rows
    }

    func run(completion: @escaping ([ListedEvent]) -> Void) {
        // The first delivery of each row comes first, so that each gets its ID.
        for delivery in 0..<ListedEvent.maximumDeliveries {
            for row in rows.indices where delivery < rows[row].deliveries.count && places.count < Self.mostLooks {
                guard let queue = queue(of: rows[row].deliveries[delivery], on: rows[row].bus) else { continue }
                let others: [QueueKey] = renamed[queue] ?? MessageCheck(router: search.router).renamedQueues(of: queue)
                renamed[queue] = others
                places.append(Place(row: row, delivery: delivery, queues: [queue] + others[...]))
            }
        }
        look(completion)
    }

    private func queue(of delivery: ListedDelivery, on bus: BusAddress) -> QueueKey? {
        if delivery.lacksEnd { return QueueKey(keeping: .bus(bus.name), region: bus.region, account: bus.account) }
        // The permission for a bus covers the queues of its owner, and no others.
        return delivery.letter.flatMap { $0.queue.account == bus.account ? $0.queue : nil }
    }

    private func look(_ completion: @escaping ([ListedEvent]) -> Void) {
        guard looks < Self.mostLooks, bytes < Self.mostBytes, var place = places.popFirst(),
            let queue = place.queues.popFirst()
        else { return completion(rows) }
        looks += 1
        let delivery: HistoryFact.Delivery = rows[place.row].deliveries[place.delivery].key
        let key = MessageKey(major: delivery.sequence, minor: delivery.target)
        search.router.queues.look(for: key, in: queue) { [self, place] result in
            switch result {
            case .success(let message?): take(message, in: queue, at: place)
            case .success(nil), .failure(.noSuchQueue):
                if place.queues.isEmpty {
                    rows[place.row].deliveries[place.delivery].letter?.isGone = true
                } else {
                    places.insert(place, at: places.startIndex)
                }
            case .failure: search.page.note(.unreadableLetters(queue: queue.name))
            }
            search.router.clock.yield(for: search.owner, as: "past events") { [self] in look(completion) }
        }
    }

    private func take(_ message: QueuedMessage, in queue: QueueKey, at place: Place) {
        rows[place.row].deliveries[place.delivery].outcome = .deadLettered
        rows[place.row].deliveries[place.delivery].letter = ListedDelivery.Letter(queue: queue, isGone: false)
        guard let letter = StoredLetter(message) else { return }
        bytes += letter.body.count + (letter.event?.count ?? 0)
        rows[place.row].learn(from: letter)
    }
}
