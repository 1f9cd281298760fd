import Authorization
import EventModel
import PeerProtocol
import Router
import SansIO
import ServiceKit

/// Tells accounts of one cell that the name of a user or role has a new holder, so that they end their grants to the former one.
struct ReuseNotice {
    static let method: String = "iam.nameReused"
    static let maximumOwners: Int = 10_000

    let name: PrincipalKey
    /// The account of the principal. Only its cell can send the notice.
    let account: AccountID
    let formerID: String
    /// The accounts whose policies are edited.
    let owners: [AccountID]

    var encoded: [UInt8] {
        let fields: JSONObject = [
            "name": .string(name.description), "id": .string(formerID),
            "accounts": JSONValue(texts: owners.map(\.description)),
        ]
        return JSONValue.object(fields).bytes
    }

    /// The accounts that the response of a cell confirms.
    func confirmed(by response: [UInt8]) -> Set<AccountID> {
        Set(Self.accounts(in: JSONObject(untrusted: response, maximumDepth: 4))).intersection(owners)
    }

    private static func accounts(in fields: JSONObject?) -> [AccountID] {
        (fields?["accounts"]?.texts ?? []).prefix(maximumOwners).compactMap { AccountID($0) }
    }

    /// Handles the call of another cell.
    static func serve(_ call: IncomingCall, in store: IAMStore, respond: @escaping (CallResponse) -> Void) {
        guard let account = call.source, let fields = JSONObject(untrusted: call.body, maximumDepth: 4),
            let name = fields["name"]?.string.flatMap({ PrincipalKey($0) }), let id = fields["id"]?.string,
            UniqueID.isOfPrincipal(id)
        else { return respond(.rejected("The notice of a reused name is malformed.")) }
        ReuseNotice(name: name, account: account, formerID: id, owners: accounts(in: fields)).apply(in: store) { done in
            respond(.success(JSONValue.object(["accounts": JSONValue(texts: done.sorted().map(\.description))]).bytes))
        }
    }

    /// Edits the resource policies and the trust policies of the owners. Completes with those that have no such grant any more.
    func apply(in store: IAMStore, completion: @escaping (Set<AccountID>) -> Void) {
        let context: RouterContext = store.router.context
        let isHere: (AccountID) -> Bool = { [.active, .suspended].contains(context.accounts[$0]) }
        var done: Set<AccountID> = Set(owners.filter(isHere))
        findPolicies(of: done, in: store) { policies in
            policies[...].forEachInTurn { (policy, next: @escaping (Result<Void, Never>) -> Void) in
                let proceed: () -> Void = { context.clock.yield(for: change.owner) { next(.success(())) } }
                guard let owner = ARN(policy.resourceARN()).flatMap({ AccountID($0.account) }), done.contains(owner)
                else { return proceed() }
                store.update(policy, for: change) { error in
                    if error != nil { done.remove(owner) }
                    proceed()
                }
            } completion: { _ in
                completion(done.filter(isHere))
            }
        }
    }

    private var change: PrincipalChange { PrincipalChange(ending: name, of: formerID, in: account) }

    /// Completes with the affected resource policies of the cell, and the trust policies of some accounts.
    private func findPolicies(
        of owners: Set<AccountID>,
        in store: IAMStore,
        completion: @escaping ([StoredPolicy]) -> Void
    ) {
        var trusts: [StoredPolicy] = []
        store.router.clock.inPieces(owners.sorted()[...], for: change.owner, of: 4) {
            trusts += store.trustPolicies(of: $0, affectedBy: change)
        } then: {
            store.findPolicies(affectedBy: change) { completion($0 + trusts) }
        }
    }
}
