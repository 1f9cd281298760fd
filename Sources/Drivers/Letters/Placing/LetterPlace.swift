/// Why a place does not take a letter.
package enum LetterRefusal: Equatable, Sendable {
    case forGood(String)
    case forNow(String)

    package init(_ reason: String, isFinal: Bool) { self = isFinal ? .forGood(reason) : .forNow(reason) }
}

/// All that decides where the letter of a delivery goes.
package struct LetterSituation: Equatable, Sendable {
    /// Who has chosen the dead-letter queue.
    package enum Queue: CaseIterable, Sendable {
        case absent
        case ofTarget
        case ofSubscriber
    }

    package var queue: Queue
    /// Whether the letters of the account are kept.
    package var isKeeping: Bool
    /// Whether the target may have places of its own for its failures, as a function does.
    package var hasDestination: Bool = false
    /// Whether the event was erased with its key.
    package var isErased: Bool = false
    package var isMoving: Bool = false
    /// Why the key of the event's bus or schedule cannot be used.
    package var keyRefusal: LetterRefusal?
    /// What the places have answered so far.
    package var destinationRefusal: LetterRefusal?
    package var queueRefusal: LetterRefusal?
    package var keepingFailure: String?

    package init(queue: Queue, isKeeping: Bool) {
        self.queue = queue
        self.isKeeping = isKeeping
    }
}

/// Where a letter goes next.
package enum LetterPlace: Equatable, Sendable {
    /// The places that a function has for its failures.
    case destination
    case targetQueue
    case subscriberQueue
    /// The kept letters. `refusal` is that of the dead-letter queue, if there is one.
    case kept(refusal: String?)
    /// The delivery waits until a destination or a dead-letter queue takes its letter.
    case wait(String)
    /// The delivery waits until its letter can be kept.
    case waitToBeKept(String)
    /// Nowhere, because keeping is off or the event's key was deleted. Without a reason, the target has no dead-letter queue.
    case drop(reason: String?)

    /// The only choice of a letter's place. After a refusal, it is made again with that refusal in the situation.
    package init(for letter: LetterSituation) {
        if letter.isErased {
            self = .drop(reason: "the event was erased with its key")
        } else if letter.isMoving {
            self = .wait("the account is moving")
        } else if case .forGood(let reason)? = letter.keyRefusal {
            self = .drop(reason: letter.queue == .absent ? nil : reason)
        } else {
            self = Self.destination(for: letter) ?? Self.queue(for: letter)
        }
    }

    private static func destination(for letter: LetterSituation) -> LetterPlace? {
        guard letter.hasDestination, letter.keyRefusal == nil else { return nil }
        switch letter.destinationRefusal {
        case nil: return .destination
        case .forNow(let reason)?: return .wait(reason)
        case .forGood?: return nil
        }
    }

    private static func queue(for letter: LetterSituation) -> LetterPlace {
        guard letter.queue != .absent else { return lastResort(for: letter, after: nil) }
        if case .forNow(let reason)? = letter.keyRefusal { return .wait(reason) }
        switch letter.queueRefusal {
        case nil: return letter.queue == .ofSubscriber ? .subscriberQueue : .targetQueue
        case .forGood(let reason)?: return lastResort(for: letter, after: reason)
        case .forNow(let reason)?:
            // A subscriber's letter that waited for its queue would hold the storage of a delivery meanwhile.
            let mayWait: Bool = letter.queue != .ofSubscriber || !letter.isKeeping
            return mayWait ? .wait(reason) : lastResort(for: letter, after: reason)
        }
    }

    private static func lastResort(for letter: LetterSituation, after refusal: String?) -> LetterPlace {
        guard letter.isKeeping else { return .drop(reason: refusal) }
        return letter.keepingFailure.map(LetterPlace.waitToBeKept) ?? .kept(refusal: refusal)
    }
}
