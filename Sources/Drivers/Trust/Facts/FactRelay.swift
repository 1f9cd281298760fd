import Certificates
import EventModel
import JSONRecords
import SansIO
import StorePorts

/// The result of an exchange of facts.
package struct FactOutcome {
    /// Why the two nodes may not have the same facts; nil if they do.
    package var problem: String?
    /// Whether repeating the exchange would bring nothing.
    var isSettled: Bool = false
    /// The node that has responded with its facts, and therefore leads its cell.
    var leader: NodeIdentity?
    var incarnation: Incarnation?
    /// The host names that the leader has stated for its cell.
    var names: [String] = []
    /// The node that has responded that it does not lead.
    var standby: NodeIdentity?

    /// The ``problem`` of a node that lacks the path.
    static let unknownPath: String = "its release does not receive them"
    /// The status with which a node says that it enforces the facts, but has failed to store them.
    fileprivate static let unstoredStatus: Int = 507

    fileprivate static func problem(in reply: PeerReply) -> String {
        if reply.status == unstoredStatus { return "it cannot store them: \(reply.body.line())" }
        return reply.status == 503 ? "it has no leader" : unknownPath
    }
}

/// Enforces and stores the signed facts of one kind, and exchanges them with other nodes. Belongs to the shard.
package final class FactRelay<Facts: FactSet> {
    package private(set) var set: Facts
    /// Of the facts that this node passes on; nil if there are none.
    package private(set) var digest: String?
    /// Why the last fact from another node was refused; nil after one was accepted, or when nobody offers it any more.
    package var refusal: String? { clock.now - refusedAt > Self.refusalMemory ? nil : lastRefusal }
    /// Why the last write has failed; nil if it has not.
    package private(set) var writeFailure: String?
    package var hasFailedWrite: Bool { writeFailure != nil }
    /// Called when a change is in force.
    var onChange: (_ former: Facts, _ hasNewDigest: Bool) -> Void = { _, _ in }
    /// Called after each update, once the store has taken it or failed to.
    var onStored: (_ former: Facts) -> Void = { _ in }
    /// Called with each request and response of another node.
    var onMessage: (Facts.Message) -> Void = { _ in }
    var context: FactContext

    private let store: any StorePort
    private let side: any SidePort
    private let clock: any ClockPort
    private let changes: SerialChanges = SerialChanges()
    private var generator: SeededGenerator
    private var stored: Facts.Image
    private var lastRefusal: String?
    private var refusedAt: Timestamp = .zero
    /// The trust store's number of reloads at the last update.
    private var reloads: UInt64?

    private static var maximumWaiting: Int { 16 }
    /// Longer than a metered edge waits between attempts.
    private static var refusalMemory: Duration { .seconds(4_000) }
    private static var maximumRounds: Int { 4 }

    package init(_ context: FactContext, store: any StorePort, side: any SidePort, clock: any ClockPort, seed: UInt64) {
        let empty: Facts = Facts(in: context)
        self.context = context
        self.store = store
        self.side = side
        self.clock = clock
        generator = SeededGenerator(seed: seed)
        set = empty
        stored = empty.image
    }

    /// Puts the store's entries with the prefix of the kind in force.
    package func load(_ entries: [ConfigurationEntry]) throws {
        stored = try set.load(entries, in: context)
        try set.enforce(in: context)
        digest = set.digest
    }

    /// Whether the store lacks something, because a write is in flight or has failed.
    package var isUnsaved: Bool { stored != set.image }

    /// Whether the roots may have changed since the last update.
    var hasNewRoots: Bool { reloads != context.trust.reloads }

    /// Whether an update waits for an earlier one.
    var isBehind: Bool { changes.waitingCount > 0 }

    /// Changes the facts beside the shard, and completes when they are durable. They are in force even if the store fails.
    package func update(
        _ change: @escaping @Sendable (inout Facts) throws -> Void,
        completion: @escaping ((any Error)?) -> Void
    ) {
        apply { facts -> String? in
            try change(&facts)
            return nil
        } completion: { _, error in
            completion(error)
        }
    }

    /// `change` may return a remark.
    private func apply(
        _ change: @escaping @Sendable (inout Facts) throws -> String?,
        completion: @escaping (String?, (any Error)?) -> Void
    ) {
        changes.run { [self] end in
            reloads = context.trust.reloads
            side.run { [set, context] in
                Result { () throws -> FactChange<Facts> in
                    var next: Facts = set
                    let remark: String? = try change(&next)
                    try next.enforce(in: context)
                    return FactChange(set: next, digest: next.digest, remark: remark)
                }
            } then: { [self] result in
                switch result {
                case .failure(let error): end { completion(nil, error) }
                case .success(let changed): use(changed) { error in end { completion(changed.remark, error) } }
                }
            }
        }
    }

    private func use(_ changed: FactChange<Facts>, completion: @escaping ((any Error)?) -> Void) {
        let former: Facts = set
        let hasNewDigest: Bool = changed.digest != digest
        set = changed.set
        digest = changed.digest
        if hasNewDigest || former.image != set.image { onChange(former, hasNewDigest) }
        save { [self] error in
            writeFailure = error.map { ($0 as? StoreError)?.message ?? "\($0)" }
            onStored(former)
            completion(error)
        }
    }

    private func save(completion: @escaping ((any Error)?) -> Void) {
        guard isUnsaved else { return completion(nil) }
        let rows: [ConfigurationChange] = set.changes(from: stored)
        assert(rows.allSatisfy { $0.key.hasPrefix(Facts.kind.prefix) }, "a kind of facts writes only its own rows")
        store.configure(rows.usingReserve) { [self, image = set.image] result in
            if case .failure(let error) = result { return completion(error) }
            stored = image
            completion(nil)
        }
    }

    /// Responds to a request for the path of the kind.
    package func answer(_ request: HTTPRequest, _ reply: any HTTPReply) {
        guard let message = Facts.Message(untrustedJSON: request.body) else {
            return reply.send(HTTPResponse(status: 400))
        }
        take(message) { [self] in
            if Facts.kind.needsStorage, let writeFailure, set.agrees(with: message, in: context) {
                return reply.send(.plain(FactOutcome.unstoredStatus, writeFailure))
            }
            reply.send(HTTPResponse(status: 200, body: body(for: message)))
        }
    }

    /// Exchanges facts with a node.
    package func synchronize(
        with peer: PeerAddress,
        over links: any PeerLinkPort,
        completion: @escaping (FactOutcome) -> Void
    ) {
        exchange(with: peer, over: links, after: nil, rounds: Self.maximumRounds, completion: completion)
    }

    private func exchange(
        with peer: PeerAddress,
        over links: any PeerLinkPort,
        after theirs: Facts.Message?,
        rounds: Int,
        completion: @escaping (FactOutcome) -> Void
    ) {
        precondition(rounds > 0, "an exchange ends")
        links.exchange(body(for: theirs), path: Facts.kind.path, with: peer, timeout: Facts.kind.timeout) {
            [self] result in
            let reply: PeerReply
            switch result {
            case .failure(let error): return completion(FactOutcome(problem: error.message))
            case .success(let received): reply = received
            }
            guard reply.status == 200, let response = Facts.Message(untrustedJSON: reply.body) else {
                let problem: String = FactOutcome.problem(in: reply)
                var outcome: FactOutcome = FactOutcome(problem: problem, isSettled: !Facts.kind.needsConfirmation)
                if reply.status == 503 {
                    outcome.standby = NodeIdentity(reply.identity, trustDomain: context.trustDomain)
                }
                return completion(outcome)
            }
            take(response) { [self] in
                let isSettled: Bool = set.agrees(with: response, in: context)
                guard isSettled || rounds == 1 else {
                    return exchange(
                        with: peer,
                        over: links,
                        after: response,
                        rounds: rounds - 1,
                        completion: completion
                    )
                }
                completion(
                    FactOutcome(
                        problem: isSettled ? nil : Facts.kind.disagreement,
                        isSettled: isSettled,
                        leader: NodeIdentity(reply.identity, trustDomain: context.trustDomain),
                        incarnation: Facts.incarnation(in: response),
                        names: Facts.names(in: response)
                    )
                )
            }
        }
    }

    private func body(for theirs: Facts.Message?) -> [UInt8] {
        set.message(for: theirs, in: context, using: &generator).jsonBytes
    }

    private func take(_ message: Facts.Message, completion: @escaping () -> Void) {
        onMessage(message)
        let news: [Facts.Offer] = set.news(in: message, in: context)
        guard !news.isEmpty, changes.waitingCount < Self.maximumWaiting else { return completion() }
        apply { [context, now = clock.wall] facts -> String? in
            var refusal: String?
            for offer in news {
                do { try facts.accept(offer, in: context, now: now) } catch { refusal = "\(error)" }
            }
            return refusal
        } completion: { [self] remark, error in
            // A failed write shows as `isUnsaved`, and is repeated.
            let reason: String? = remark ?? error.flatMap { $0 is StoreError ? nil : "\($0)" }
            if let reason, refusal == nil { context.log.warning(Facts.kind.refusalMessage, ["reason": reason]) }
            lastRefusal = reason
            refusedAt = clock.now
            completion()
        }
    }
}

/// What an update brings back to the shard.
private struct FactChange<Facts: FactSet>: Sendable {
    let set: Facts
    let digest: String?
    let remark: String?
}
