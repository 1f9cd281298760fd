import EventModel
import SansIO
import StorePorts

/// Receipts from the cells that hosted a queue before its account moved. Behind a gateway, consumers do not notice a move, so they
/// settle here what they received there.
extension QueueDriver {
    /// How many moves a receipt may lie behind.
    private static let maximumFormerNumbers: Int = 8
    /// The longest visibility timeout.
    private static let receiptLifetime: Duration = .seconds(43_200)

    /// The key of a message in this store, given the queue number and the key in its receipt; nil for a receipt of another queue.
    ///
    /// The translation is kept in memory, and only for the last move. Without it the result names no message, so a deletion succeeds
    /// and the message is received again, as with an outdated receipt handle of SQS.
    package func messageKey(_ key: MessageKey, receivedFrom number: UInt64, in queue: Queue) -> MessageKey? {
        if number == queue.number { return key }
        guard queue.formerNumbers.contains(number) else { return nil }
        // A view adds its translations when it is made.
        _ = queues[queue.key].flatMap(view(of:))
        let translated = number == queue.formerNumbers.last ? queues[queue.key]?.movedKeys[key] : nil
        // The queue's number is a sequence of the store, so no message has it.
        return translated ?? MessageKey(major: queue.number, minor: 0)
    }

    /// Gives an arriving queue a number of this store that none of its earlier receipts has.
    func renumber(_ queue: inout Queue) {
        queue.formerNumbers = (queue.formerNumbers + [queue.number]).suffix(Self.maximumFormerNumbers)
        repeat { queue.number = store.nextSequence() } while queue.formerNumbers.contains(queue.number)
    }

    /// Gives an arriving message a key of this store, and remembers the former one if a consumer may have it.
    func rekey(_ message: inout QueueMessage, in state: QueueState?) {
        let former = message.key
        let sequence = store.nextSequence()
        // A delivery's message has the sequence of its event, so one that has waited in this cell would go ahead of a FIFO queue.
        let isFIFO = state?.queue.attributes.isFIFO == true
        message.key = isFIFO ? MessageKey(major: 0, minor: sequence) : MessageKey(major: sequence, minor: 0)
        if let state, message.firstReceivedAt != nil { translate(former, to: message.key, in: state) }
    }

    func translate(_ former: MessageKey, to key: MessageKey, in state: QueueState) {
        guard state.movedKeys.count < limits.inFlightPerQueue else { return }
        if state.movedKeys.isEmpty {
            _ = clock.schedule(after: Self.receiptLifetime, for: .account(state.queue.key.account)) { [weak state] in
                state?.movedKeys = [:]
            }
        }
        state.movedKeys[former] = key
    }
}
