import Accounting
import StorePorts

extension QueueDriver {
    /// Asks whether a FIFO queue takes messages now, and counts those that it takes.
    ///
    /// - Returns: why messages must not be sent, by their places in the list.
    public func refusals(of messages: [OutgoingMessage], to key: QueueKey) -> [Int: QuotaExcess] {
        guard let state = queues[key], state.queue.attributes.isFIFO, state.usage.limitsFIFO else { return [:] }
        var groups: [(number: UInt64, places: [Int])] = []
        for (place, message) in messages.enumerated() {
            let number = state.queue.attributes.limitsEachGroup ? state.group(message.groupID)?.number ?? 0 : 0
            if let index = groups.firstIndex(where: { $0.number == number }) {
                groups[index].places.append(place)
            } else {
                groups.append((number, [place]))
            }
        }
        var refusals: [Int: QuotaExcess] = [:]
        for group in groups {
            // The messages of a group pass or fail together, so that they stay in order.
            guard let excess = state.usage.excess(adding: group.places.count, to: group.number, &state.rates) else {
                continue
            }
            for place in group.places { refusals[place] = excess }
        }
        return refusals
    }
}
