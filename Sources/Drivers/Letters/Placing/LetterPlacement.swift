import Delivery
import StorePorts

/// Writes the letters of one target. A letter that is taken ends its delivery.
package protocol LetterWriter {
    /// Offers a letter to the target's own places, and completes later or at once.
    ///
    /// - Returns: where the letter goes; nil if there is no place for it, and `completion` is not called.
    func hand(_ letter: DeadLetter, completion: @escaping (LetterRefusal?) -> Void) -> String?
    /// Sends letters to the dead-letter queue. Completes with nil for each one that it has taken.
    func send(_ letters: [DeadLetter], completion: @escaping ([LetterRefusal?]) -> Void)
    /// Keeps all letters or none. Each has the refusal of its dead-letter queue.
    func keep(_ letters: [(letter: DeadLetter, refusal: String?)], completion: @escaping StoreCompletion<Void>)
}

/// Takes a batch of letters to the places that ``LetterPlace`` chooses, until each has an outcome.
package final class LetterPlacement {
    package struct Placed {
        package let outcome: DeadLetterOutcome
        /// Nil unless the target's own places have the letter, or are waited for.
        package let destination: String?
    }

    private let letters: [DeadLetter]
    private let writer: any LetterWriter
    private let completion: ([Placed]) -> Void
    private var situations: [LetterSituation]
    private var outcomes: [DeadLetterOutcome?]
    private var destinations: [String?]

    package init(
        _ letters: [DeadLetter],
        in situations: [LetterSituation],
        writer: any LetterWriter,
        completion: @escaping ([Placed]) -> Void
    ) {
        precondition(letters.count == situations.count, "each letter has a situation")
        self.letters = letters
        self.situations = situations
        self.writer = writer
        self.completion = completion
        outcomes = letters.map { _ in nil }
        destinations = letters.map { _ in nil }
    }

    /// Each step serves one kind of place, so that the letters for a queue are written together and in order.
    package func advance() {
        var handed: [Int] = []
        var sent: [Int] = []
        var kept: [(index: Int, refusal: String?)] = []
        for index in letters.indices where outcomes[index] == nil {
            switch LetterPlace(for: situations[index]) {
            case .destination: handed.append(index)
            case .targetQueue, .subscriberQueue: sent.append(index)
            case .kept(let refusal): kept.append((index, refusal))
            case .wait(let reason): outcomes[index] = .retryLater(reason)
            case .waitToBeKept(let reason): outcomes[index] = .keepLater(reason)
            case .drop(let reason): outcomes[index] = Self.drop(for: reason)
            }
        }
        if !handed.isEmpty { return hand(handed) }
        if !sent.isEmpty { return send(sent) }
        if !kept.isEmpty { return keep(kept) }
        completion(zip(outcomes.compactMap { $0 }, destinations).map { Placed(outcome: $0, destination: $1) })
    }

    private static func drop(for reason: String?) -> DeadLetterOutcome {
        reason.map(DeadLetterOutcome.refused) ?? .noQueue
    }

    private func hand(_ indices: [Int]) {
        // One more than the letters, so that the next step comes after the loop.
        var missing: Int = indices.count + 1
        let count: () -> Void = { [self] in
            missing -= 1
            guard missing == 0 else { return }
            for index in indices {
                if case .forGood? = situations[index].destinationRefusal { destinations[index] = nil }
            }
            advance()
        }
        for index in indices {
            let destination: String? = writer.hand(letters[index]) { [self] refusal in
                situations[index].destinationRefusal = refusal
                if refusal == nil { outcomes[index] = .settled }
                count()
            }
            destinations[index] = destination
            guard destination == nil else { continue }
            situations[index].hasDestination = false
            count()
        }
        count()
    }

    private func send(_ indices: [Int]) {
        writer.send(indices.map { letters[$0] }) { [self] refusals in
            precondition(refusals.count == indices.count, "a queue answers every letter")
            for (index, refusal) in zip(indices, refusals) {
                situations[index].queueRefusal = refusal
                if refusal == nil { outcomes[index] = .settled }
            }
            advance()
        }
    }

    private func keep(_ kept: [(index: Int, refusal: String?)]) {
        writer.keep(kept.map { (letters[$0.index], $0.refusal) }) { [self] result in
            for (index, refusal) in kept {
                switch result {
                case .success: outcomes[index] = .kept(Self.drop(for: refusal).reasonForDrop ?? "")
                case .failure(let error): situations[index].keepingFailure = error.reason
                }
            }
            advance()
        }
    }
}
