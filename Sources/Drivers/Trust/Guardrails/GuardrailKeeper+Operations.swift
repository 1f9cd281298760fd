import AccessPolicy
import Certificates
import EventModel
import Membership
import SansIO
import StorePorts

/// A cell or an edge that may not enforce the present guardrails.
package struct GuardrailLag: Equatable, Sendable {
    package enum State: Sendable {
        /// It is being told, and nothing has failed.
        case pending
        /// Something has failed, but it may confirm any moment.
        case retried
        case behind
        /// It has responded, and does not take the guardrails.
        case refusing
        /// It does not have its guardrails from this cell.
        case separate
    }

    package let name: String
    package let isEdge: Bool
    package let problem: String
    package let state: State
}

/// The outcome of an operator's change.
package struct GuardrailChange: Sendable {
    /// False if the cell had this state already.
    package let isChanged: Bool
    package let lagging: [GuardrailLag]
}

/// The operator's changes. Each is in force and durable here when it completes, and waits a few seconds for other cells and edges.
extension GuardrailKeeper {
    package typealias Completion = (Result<GuardrailChange, TrustRefusal>) -> Void

    /// In steps of 100 ms.
    private static let spreadingChecks: Int = 80

    /// The cells, and then the edges.
    package var lagging: [GuardrailLag] { laggingCells + laggingEdges }

    /// Creates or replaces a guardrail.
    package func put(_ guardrail: Guardrail, completion: @escaping Completion) {
        if let fault = guardrail.fault { return completion(.failure(TrustRefusal(fault, status: 400))) }
        let body: String = GuardrailRecord(guardrail).body
        change(GuardrailBook.Kind.guardrail.key(guardrail.name), to: body, completion: completion)
    }

    /// Changes a guardrail as it is when the turn of this change comes.
    package func edit(_ edit: GuardrailEdit, completion: @escaping Completion) {
        let key: String = GuardrailBook.Kind.guardrail.key(edit.name)
        let former: Guardrail? = book.guardrails[edit.name]
        let isChanged: Bool
        do {
            _ = try requireAuthority()
            isChanged = try edit.applied(to: former) != former
        } catch {
            return completion(.failure(TrustRefusal(of: error)))
        }
        change(key, isChanged: isChanged, completion: completion) { book in
            GuardrailRecord(try edit.applied(to: book.guardrails[edit.name])).body
        } holds: { book in
            edit.holds(for: book.guardrails[edit.name])
        }
    }

    package func remove(_ name: String, completion: @escaping Completion) {
        let key: String = GuardrailBook.Kind.guardrail.key(name)
        guard RegistryStatement.isKey(key), !name.isEmpty else {
            return completion(.failure(TrustRefusal("no guardrail can have this name", status: 400)))
        }
        guard case .following = role, let statement = book[key], statement.authority == nil else {
            return change(key, to: nil, completion: completion)
        }
        // It is from the time before this cell was enrolled, and no other cell has it.
        relay.update { book in
            if book[key]?.authority == nil { book.forget(key) }
        } completion: { error in
            completion(error.map { .failure(TrustRefusal(of: $0)) } ?? .success(.init(isChanged: true, lagging: [])))
        }
    }

    /// States the organization of an account of which the registry knows nothing. `unknown` withdraws that.
    package func declare(_ account: AccountID, in place: AccountPlace, completion: @escaping Completion) {
        let isRegistered: Bool =
            book.places[account] != nil || hosted(account) != .unknown || issuer?.registry.edge(holding: account) != nil
        guard place == .unknown || registrar != nil || !isRegistered else {
            let text: String = "account \(account) has its organization from the cell or the edge that hosts it"
            return completion(.failure(TrustRefusal(text)))
        }
        let body: String? = place == .unknown ? nil : PlaceList([account: place]).body
        change(GuardrailBook.Kind.declaration.key(account.description), to: body, completion: completion)
    }

    private func change(_ key: String, to body: String?, completion: @escaping Completion) {
        do { _ = try requireAuthority() } catch { return completion(.failure(TrustRefusal(of: error))) }
        guard body != nil || book[key] != nil || heard[key] != nil else {
            return completion(.success(GuardrailChange(isChanged: false, lagging: [])))
        }
        let digest: String = RegistryStatement.digest(of: body ?? "")
        change(key, isChanged: book[key]?.version.digest != digest, completion: completion) { _ in
            body
        } holds: { book in
            book[key]?.version.digest == digest
        }
    }

    /// `body` gives the new content, and `holds` tells whether a later change has left its effect.
    private func change(
        _ key: String,
        isChanged: Bool,
        completion: @escaping Completion,
        body: @escaping @Sendable (GuardrailBook) throws -> String?,
        holds: @escaping (GuardrailBook) -> Bool
    ) {
        let signer: (any AuthorityKey)?
        do { signer = try requireAuthority() } catch { return completion(.failure(TrustRefusal(of: error))) }
        // A fact is in force before it is stored, so the store is asked first whether it takes such rows.
        store.keep([GuardrailBook.marker]) { [self] error in
            if let error { return completion(.failure(Self.refusal(error, "nothing is changed"))) }
            relay.update { [floor = heard[key], now = clock.wall] book in
                let former: GuardrailBook = book
                try book.state(body(former), about: key, after: floor, signer: signer, now: now)
                try book.checkLimits(since: former)
            } completion: { [self] error in
                if let error {
                    return completion(
                        .failure(Self.refusal(error, "the change is in force, but not stored; repeat it"))
                    )
                }
                _ = spread(isUrgent: true)
                awaitSpreading(checks: Self.spreadingChecks) { [self] lagging in
                    guard holds(book) else {
                        let text: String = "a later change has replaced this one; check the result, and repeat it"
                        return completion(.failure(TrustRefusal(text)))
                    }
                    completion(.success(GuardrailChange(isChanged: isChanged, lagging: lagging)))
                }
            }
        }
    }

    /// Throws unless the operator changes the guardrails in this cell.
    package func requireOwnGuardrails() throws(TrustRefusal) {
        guard let registrar else { return }
        throw TrustRefusal("this node has its guardrails from cell \(registrar.cell); run the command there")
    }

    /// The key that signs the operator's changes; nil in a cell that keeps its own guardrails.
    private func requireAuthority() throws -> (any AuthorityKey)? {
        try requireOwnGuardrails()
        guard role == .issuing else { return nil }
        guard let issuer else { throw TrustRefusal.unavailable("the issuing cell has not loaded its registry") }
        return try issuer.signer(.node).key
    }

    /// `consequence` is that of a failure of the store.
    private static func refusal(_ error: any Error, _ consequence: String) -> TrustRefusal {
        guard let failure = error as? StoreError else { return TrustRefusal(of: error) }
        return TrustRefusal("\(consequence): \(failure.message)", status: 503)
    }

    private func awaitSpreading(checks: Int, completion: @escaping ([GuardrailLag]) -> Void) {
        let lagging: [GuardrailLag] = lagging
        let isBusy: Bool = cells.isPublishing || lagging.contains { $0.state == .pending || $0.state == .retried }
        guard checks > 0, !isStopped, isBusy else { return completion(lagging) }
        _ = clock.schedule(after: .milliseconds(100), for: .node) { [self] in
            awaitSpreading(checks: checks - 1, completion: completion)
        }
    }
}
