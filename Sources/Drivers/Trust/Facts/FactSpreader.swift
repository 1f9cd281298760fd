import SansIO

/// Where facts are exchanged, and how often.
struct FactTarget {
    /// They are tried in turn, while exchanges fail.
    var addresses: [PeerAddress]
    /// Nil if it is not told of changes. Otherwise the longest pause between failed attempts to do so.
    var retry: Duration?
    /// The pause between exchanges without a change. It doubles within this range while no leader responds.
    var probe: ClosedRange<Duration>?
}

/// Decides when a ``FactRelay`` exchanges its facts with each target. Belongs to the shard.
final class FactSpreader<Facts: FactSet, Key: Hashable & Comparable> {
    struct Contact {
        /// The relay's digest at the end of the last settled exchange.
        var agreed: String?
        /// The relay's digest at the beginning of the last exchange.
        var offered: String?
        /// The exchanges since the last settled one.
        var failures: Int = 0
        /// The exchanges since a leader has responded.
        var misses: Int = 0
        var problem: String?
        /// When the last exchange began.
        var last: Timestamp?
        var inFlight: Int = 0
    }

    private(set) var contacts: [Key: Contact] = [:]
    /// Multiplies all pauses.
    var slowdown: Int = 1
    /// Called at the end of each exchange, with the time that it took.
    var onOutcome: (Key, FactOutcome, Duration) -> Void = { _, _, _ in }

    private let relay: FactRelay<Facts>
    private let links: any PeerLinkPort
    private let clock: any ClockPort

    init(_ relay: FactRelay<Facts>, links: any PeerLinkPort, clock: any ClockPort) {
        self.relay = relay
        self.links = links
        self.clock = clock
    }

    /// Begins the exchanges that are due, and those with the `urgent` targets. Returns the time until the next one.
    func spread(to targets: [Key: FactTarget], urgent: Set<Key>) -> Duration? {
        contacts = contacts.filter { targets[$0.key] != nil || $0.value.inFlight > 0 }
        var next: Duration?
        for (key, target) in targets.sorted(by: { $0.key < $1.key }) {
            precondition(!target.addresses.isEmpty, "a target has an address")
            let contact: Contact = contacts[key] ?? Contact()
            guard contact.inFlight == 0, let pause = urgent.contains(key) ? .zero : pause(target, contact) else {
                continue
            }
            // A clock that was set back makes nothing wait longer than its pause.
            let wait: Duration = contact.last.map { $0 > clock.now ? .zero : $0 + pause - clock.now } ?? .zero
            if wait > .zero {
                next = min(next ?? wait, wait)
            } else {
                ask(key, at: target.addresses[contact.failures % target.addresses.count], over: links)
            }
        }
        return next
    }

    private func pause(_ target: FactTarget, _ contact: Contact) -> Duration? {
        var pauses: [Duration] = []
        if let longest = target.retry, contact.agreed != relay.digest {
            let isNews: Bool = contact.failures == 0 || contact.offered != relay.digest
            pauses.append(isNews ? .zero : min(.seconds(1 << min(contact.failures, 9)), longest))
        }
        if let range = target.probe {
            pauses.append(min(range.lowerBound * (1 << min(contact.misses / 3, 9)), range.upperBound))
        }
        return pauses.min().map { $0 * slowdown }
    }

    /// Begins an exchange now, also beside one that is in flight.
    func ask(_ key: Key, at address: PeerAddress, over links: any PeerLinkPort, onSettled: @escaping () -> Void = {}) {
        let began: Timestamp = clock.now
        contacts[key, default: Contact()].inFlight += 1
        contacts[key]?.last = began
        contacts[key]?.offered = relay.digest
        relay.synchronize(with: address, over: links) { [self] outcome in
            guard var contact = contacts[key], contact.inFlight > 0 else {
                preconditionFailure("a contact stays while its exchange is in flight")
            }
            contact.inFlight -= 1
            contact.failures = outcome.isSettled ? 0 : contact.failures + 1
            contact.misses = outcome.leader == nil ? contact.misses + 1 : 0
            contact.problem = outcome.problem
            if outcome.isSettled { contact.agreed = relay.digest }
            contacts[key] = contact
            if outcome.isSettled { onSettled() }
            onOutcome(key, outcome, clock.now - began)
        }
    }
}
