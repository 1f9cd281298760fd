/// What `docs/concepts/access.md` promises about a chain. It imports nothing of the product.
struct AccessOracle {
    typealias Party = AccessChain.Party

    struct Reader: Hashable {
        enum Kind {
            case root
            /// A user who may do everything.
            case admin
            /// The same, except that she is denied `kms:*`.
            case eve
            /// The same, except that she is denied `sqs:*` and `lambda:*`.
            case mallory
        }

        let party: Party
        let kind: Kind
    }

    /// Where the event rests.
    private struct Place {
        enum Kind {
            case queue, keptLetters
            /// The letters of a rule, as its subscriber asks for them.
            case subscriberLetters
        }

        let kind: Kind
        let stop: AccessChain.Stop
        /// The account whose key governs it.
        let key: Party?
    }

    private let chain: AccessChain
    private var places: [Place] = []
    /// The functions whose results a key governs.
    private(set) var keyedFunctions: Set<String> = []

    var isPublished: Bool {
        let keepsOtherOut = has(.perimeter) || has(.noEventsFrom(.other))
        return !(has(.tlsOnly) && !chain.publishesWithTLS) && !(keepsOtherOut && chain.publisher == .other)
    }

    init(_ chain: AccessChain) {
        self.chain = chain
        var keys: [Party?] = []
        for (index, stop) in chain.stops.enumerated() {
            let before = index == 0 ? nil : chain.stops[index - 1]
            // A function has the key of what feeds it within its account. Any other copy has only its own.
            let key =
                stop.kind == .function
                ? (before?.party == stop.party ? keys[index - 1] : nil) : stop.hasKey ? stop.party : nil
            keys.append(key)
            if stop.kind == .function, key != nil { keyedFunctions.insert(stop.name) }
        }
        if isPublished { follow(keys) }
    }

    private func has(_ barrier: AccessChain.Barrier) -> Bool { chain.barriers.contains(barrier) }

    private mutating func follow(_ keys: [Party?]) {
        var isSalary = true
        var isReplayed = false
        for (index, link) in chain.links.enumerated() {
            let (from, to) = (chain.stops[index], chain.stops[index + 1])
            // An archive does not take replayed events.
            if link == .replay, isReplayed { return }
            isReplayed = from.kind == .bus && (isReplayed || link == .replay)
            let crosses = from.party != to.party
            let isSubscribed = link == .subscription || link == .subscriptionWithoutRole
            let isFromRule = to.kind == .bus && (isSubscribed || link == .rule || link == .ruleWithRole)
            let keepsSalaryOut = has(.noSalaries(from.party)) || isSubscribed && has(.noSalaries(to.party))
            let isByService = to.kind != .bus && (link == .rule || link == .deadLetter)
            let isClosed =
                has(.perimeter) || to.kind == .bus && has(.noEventsFrom(from.party))
                || isSubscribed && chain.withdrawing.contains(from.party)
                || isByService && chain.unconditional.contains(to.party)
            let isDenied = crosses && isClosed || isFromRule && isSalary && keepsSalaryOut
            let waitsForKey = crosses && to.kind == .queue && to.hasKey && has(.noForeignKey(from.party))
            guard isDenied || waitsForKey else {
                if from.kind != .bus { isSalary = false }
                continue
            }
            if link == .pipe { places = [Place(kind: .queue, stop: from, key: keys[index])] }
            if link != .pipe, link != .replay, isDenied {
                places = [Place(kind: .keptLetters, stop: from, key: keys[index])]
            }
            return
        }
        guard let last = chain.stops.last, let key = keys.last else { return }
        places = [Place(kind: last.kind == .queue ? .queue : .keptLetters, stop: last, key: key)]
        let keepsSalaryOut = isSalary && Party.allCases.contains { has(.noSalaries($0)) }
        let isClosed = has(.perimeter) || has(.noEventsFrom(last.party)) || chain.withdrawing.contains(last.party)
        guard let queue = chain.subscriberQueue, !keepsSalaryOut, !isClosed else { return }
        if chain.ending == .unboundSubscriber || chain.unconditional.contains(queue.party) {
            places.append(Place(kind: .subscriberLetters, stop: last, key: key))
        } else {
            places = [Place(kind: .queue, stop: queue, key: nil)]
        }
    }

    func isActive(_ party: Party) -> Bool {
        !chain.changes.contains(.suspend(party)) && !chain.changes.contains(.remove(party))
    }

    /// The names of the stops at which a reader finds the event.
    func stops(visibleTo reader: Reader) -> Set<String> {
        guard reader.kind != .root || !has(.noRootUser) else { return [] }
        return Set(places.filter { mayRead($0, reader) }.map(\.stop.name))
    }

    private func mayRead(_ place: Place, _ reader: Reader) -> Bool {
        let isOwn = place.stop.party == reader.party
        guard isActive(place.stop.party), isOwn || !has(.perimeter) else { return false }
        if let key = place.key {
            let isDenied = reader.kind == .eve || key != reader.party && has(.noForeignKey(reader.party))
            guard !isDenied, !chain.changes.contains(.disableKey(key)) else { return false }
        }
        switch place.kind {
        case .queue: return true
        case .keptLetters: return isOwn
        case .subscriberLetters: return !isOwn
        }
    }
}
