import Enrollment
import EventModel
import NodeCluster
import NodeSettings
import NodeSupport
import SansIO
import TLS

/// The account is in another cell, which the client should ask.
struct Elsewhere: Error {
    let cell: String
    let text: String

    var response: HTTPResponse {
        AdminResponse.json(["error": .string(text), "otherCell": .string(cell)], status: 409)
    }
}

extension Elsewhere {
    init(_ account: AccountID, _ holder: GrantHolder) {
        let verb: String = holder.isFormer ? "has last had" : "has"
        self.init(cell: holder.cell, text: "cell \(holder.cell) \(verb) account \(account): send the request there")
    }
}

/// Finds the cell of an account that this one lacks. Belongs to the shard of the leader.
///
/// Gossip lags and forgets a stopped cell, so only the issuing cell can tell that no cell has an account.
final class AccountLocator {
    /// Nil while the node starts.
    weak var fleet: FleetNode?
    private let cluster: ClusterNode?
    private let configuration: NodeConfiguration

    init(cluster: ClusterNode?, configuration: NodeConfiguration) {
        self.cluster = cluster
        self.configuration = configuration
    }

    /// Whether an issuing cell grants this cell its accounts.
    var isEnrolled: Bool { configuration.cluster?.peers.registrar != nil }

    /// Another cell that is known here to host the account.
    func knownHost(of account: AccountID) -> GrantHolder? {
        cluster?.otherCell(hosting: account).map { GrantHolder(cell: $0, isFormer: false) }
    }

    /// Whether the certificate of this node covers an account.
    func isCovered(_ account: AccountID) -> Bool { firstUncovered([account]) == nil }

    func firstUncovered(_ accounts: [AccountID]) -> AccountID? {
        guard let own = cluster?.certificates.ownChain.first, let domain = configuration.cluster?.trustDomain else {
            return accounts.first
        }
        let scope: AccountScope = AccountScope(own.identity, trustDomain: domain)
        return accounts.first { !scope.covers($0) }
    }

    /// Completes with the other cell that has the account or has last had it; nil if there is none.
    func find(_ account: AccountID, completion: @escaping (Result<GrantHolder?, JoinFailure>) -> Void) {
        if let host = knownHost(of: account) { return completion(.success(host)) }
        guard isEnrolled else { return completion(.success(nil)) }
        guard let fleet else { return completion(.failure(JoinFailure("the node is starting", isTemporary: true))) }
        fleet.plane.grants.holder(of: account, completion: completion)
    }

    static func uncertainty(about account: AccountID, _ failure: JoinFailure) -> AdminRefusal {
        let text: String = "this cell lacks account \(account), and cannot tell whether another has it: \(failure)"
        return AdminRefusal(text, status: 503)
    }

    /// Why a tenant that this cell lacks may still exist; nil if it does not.
    static func objection(toAbsenceOf account: AccountID, _ found: Result<GrantHolder?, JoinFailure>) -> (any Error)? {
        switch found {
        case .success(let holder?) where !holder.isFormer: return Elsewhere(account, holder)
        case .success: return nil
        case .failure(let failure): return uncertainty(about: account, failure)
        }
    }

    /// Why a purge that has found no resources here must not count as the deletion of the account's data; nil if it may.
    static func objection(toPurgeOf account: AccountID, _ found: Result<GrantHolder?, JoinFailure>, isCovered: Bool)
        -> (any Error)?
    {
        switch found {
        case .success(let holder): return holder.map { Elsewhere(account, $0) }
        case .failure(let failure):
            // While the issuing cell is down, a removed account stays covered.
            return isCovered || !failure.isTemporary ? nil : uncertainty(about: account, failure)
        }
    }
}

extension AdminReply {
    /// Refuses with an error that may be an ``Elsewhere``.
    func refuseOrRefer(_ error: any Error) {
        if let elsewhere = error as? Elsewhere { relay(elsewhere.response) } else { refuse(error) }
    }
}
