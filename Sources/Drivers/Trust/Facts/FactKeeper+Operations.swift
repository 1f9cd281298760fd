import Cluster
import EventModel
import Membership
import SansIO

/// What the node CA does for a changed address and for a retirement. Each call can be repeated.
package protocol CellAuthorityPort {
    /// Whether a node CA issues the certificates of this cell.
    var isEnrolled: Bool { get }

    /// Changes the hosts in the API certificate of a member of this cell, or of all. Completes with those that do not use it yet.
    func changeHosts(
        of member: String?,
        adding: [String],
        removing: [String],
        completion: @escaping (Result<[String], any Error>) -> Void
    )
    /// Throws if this node cannot retire the cell.
    func consequences(ofRetiring cell: String) throws -> [String]
    /// Signs a ``CellRetirement``, and revokes all that the cell has.
    func retire(_ cell: String, completion: @escaping ((any Error)?) -> Void)
}

/// A change of a member's address, or of the names of its cell.
package struct AddressOrder {
    /// The member that has `host` now; both nil for the names.
    package var member: String?
    package var host: String?
    package var adding: [String]
    package var removing: [String]

    package init(member: String?, host: String?, adding: [String] = [], removing: [String] = []) {
        self.member = member
        self.host = host?.canonicalHost
        self.adding = adding.map(\.canonicalHost)
        self.removing = removing.map(\.canonicalHost)
    }
}

package struct AddressProgress: Equatable {
    /// What is still missing; empty when the change is in force.
    package var pending: [String] = []
    /// Whether nothing has changed, because the cell does not have the member at its new host yet.
    package var isWaiting: Bool = false
    package var warnings: [String] = []
}

package struct RetirementProgress: Equatable {
    package var consequences: [String] = []
    package var isRetired: Bool = false
    /// Where the retirement may not be in force.
    package var warnings: [String] = []
}

/// The leader's part of `busbar cell set-address` and `busbar cell retire`.
extension FactKeeper {
    private static let spreadingLimit: Duration = .seconds(8)
    private static let spreadingPause: Duration = .milliseconds(100)

    /// Takes a change as far as it can go now. The caller repeats it until nothing is pending.
    ///
    /// `recorded` are the members at the addresses in the log of the cell; nil for a single node.
    package func change(
        _ order: AddressOrder,
        recorded: [PeerNode]?,
        authority: any CellAuthorityPort,
        completion: @escaping (Result<AddressProgress, any Error>) -> Void
    ) {
        do {
            if let reason = try obstacle(to: order, recorded: recorded, isEnrolled: authority.isEnrolled) {
                return completion(.success(AddressProgress(pending: [reason], isWaiting: true)))
            }
        } catch {
            return completion(.failure(error))
        }
        let publish: (AddressProgress) -> Void = { [self] progress in
            publishAddresses(hasMoved: order.host != nil) { completion($0.map(Result.failure) ?? .success(progress)) }
        }
        guard authority.isEnrolled else {
            let warning: String =
                "your own CA issues the certificates: replace those of the listeners if they name the former address"
            return publish(AddressProgress(warnings: [warning]))
        }
        let adding: [String] = [order.host].compactMap { $0 } + order.adding
        // Peers must hear of the address even while the issuing cell is away.
        publishAddresses(hasMoved: order.host != nil) { error in
            if let error { return completion(.failure(error)) }
            authority.changeHosts(of: order.member, adding: adding, removing: order.removing) { result in
                switch result {
                case .failure(let refusal as TrustRefusal) where refusal.isTemporary:
                    completion(.success(AddressProgress(pending: [refusal.text])))
                case .failure(let error): completion(.failure(error))
                case .success(let lagging):
                    publish(AddressProgress(pending: lagging.map { "\($0) does not use its new certificate yet" }))
                }
            }
        }
    }

    /// Why the order has to wait. Throws if it is wrong.
    private func obstacle(to order: AddressOrder, recorded: [PeerNode]?, isEnrolled: Bool) throws -> String? {
        let advertised: [PeerNode] = members?() ?? []
        let added: [String] = [order.host].compactMap { $0 } + order.adding
        if let wrong = (added + order.removing).first(where: { !$0.isHost }) {
            throw JoinFailure("\(wrong.prefix(64).debugDescription) is not a host name or an IP address")
        }
        if let both = added.first(where: order.removing.contains) {
            throw JoinFailure("\(both) is both added and removed")
        }
        guard let member = order.member, let host = order.host else {
            guard order.member == nil, order.host == nil, !(added + order.removing).isEmpty else {
                throw JoinFailure("give a member with its host, or names to add or remove")
            }
            guard isEnrolled else {
                throw JoinFailure(
                    "your own CA issues the certificates of this cell, so change the names there, and in offsite.standby"
                )
            }
            if let user = (advertised + (recorded ?? [])).first(where: {
                order.removing.contains($0.endpoint.host.canonicalHost)
            }) {
                throw JoinFailure(
                    "\(user.endpoint.host) is the address of \(user.identity.node), and no name of the cell"
                )
            }
            return nil
        }
        guard let known = (recorded ?? advertised).first(where: { $0.identity.node == member }) else {
            throw JoinFailure("the cell has no member \(member.prefix(64))")
        }
        guard known.endpoint.host.canonicalHost != host else { return nil }
        return "the cell has \(member) at \(known.endpoint), and has not reached it at \(host)"
    }

    /// Lists what the retirement of a cell entails and, if it `isConfirmed`, retires it. `hosted` are the accounts that it announces.
    package func retire(
        _ name: String,
        hosted: [AccountID],
        isConfirmed: Bool,
        force: Bool,
        authority: any CellAuthorityPort,
        completion: @escaping (Result<RetirementProgress, any Error>) -> Void
    ) {
        let cell: CellIdentity = CellIdentity(authority: settings.trustDomain, cell: name)
        var progress: RetirementProgress = RetirementProgress(isRetired: isRetired(cell))
        do {
            guard cell != revocations.context.cell else {
                // The authority's refusal knows which cell is the issuing one.
                _ = try authority.consequences(ofRetiring: name)
                throw JoinFailure("a cell cannot retire itself")
            }
            if !progress.isRetired {
                progress.consequences = try authority.consequences(ofRetiring: name)
                progress.consequences += try ownConsequences(ofRetiring: cell, hosted: hosted, force: force)
            }
        } catch {
            return completion(.failure(error))
        }
        guard isConfirmed else { return completion(.success(progress)) }
        authority.retire(name) { [self] error in
            if let error { return completion(.failure(error)) }
            assert(isRetired(cell), "the authority has signed the retirement")
            spreadRevocations()
            awaitSpreading(until: ports.clock.now + Self.spreadingLimit) { [self] in
                progress.isRetired = true
                progress.warnings = (lagging + stopped.map { LaggingCell(cell: $0, problem: "it is stopped") }).map {
                    "cell \($0.cell.cell) has not confirmed the retirement, and hears of it when it returns: \($0.problem)"
                }
                completion(.success(progress))
            }
        }
    }

    private func ownConsequences(ofRetiring cell: CellIdentity, hosted: [AccountID], force: Bool) throws -> [String] {
        let last: String = "All cells forget its addresses. This cannot be undone."
        guard ports.neighbours.neighbours.connected.contains(cell) else { return [last] }
        guard hosted.isEmpty || force else {
            let some: String =
                hosted.prefix(5).map(\.description).joined(separator: ", ") + (hosted.count > 5 ? " and more" : "")
            throw JoinFailure(
                "cell \(cell.cell) runs, and hosts \(some). Move its accounts first (`busbar account move`), or add --force"
            )
        }
        return [
            "Cell \(cell.cell) is running. It loses all links, and the events that it has not forwarded yet stay there.",
            last,
        ]
    }

    private func awaitSpreading(until deadline: Timestamp, completion: @escaping () -> Void) {
        guard isSpreading, ports.clock.now < deadline else { return completion() }
        _ = ports.clock.schedule(after: Self.spreadingPause, for: .node) { [self] in
            awaitSpreading(until: deadline, completion: completion)
        }
    }
}
