import Cluster
import Delivery
import EventModel
import PeerProtocol
import SansIO

/// Asks the owner of rules which role bindings its targets still need, in this cell or by a call to another.
///
/// The request is `{"bindings": […]}`, and the response `{"isNeeded": […]}` with a flag for each.
struct BindingReview {
    static let method: String = "events.reviewBindings"
    private static let timeout: Duration = .seconds(30)

    let context: RouterContext
    unowned let targets: TargetDispatcher

    /// Completes with the bindings that no target needs. Without a response, all count as needed.
    func findUnneeded(
        _ bindings: [RoleBinding],
        of account: AccountID,
        at owner: AccountID,
        completion: @escaping ([RoleBinding]) -> Void
    ) {
        func conclude(_ flags: [Bool]) { completion(zip(bindings, flags).filter { !$0.1 }.map { $0.0 }) }
        guard context.isPaused(owner) else { return conclude(needs(bindings, of: account, at: owner)) }
        guard let forwarder = context.forwarder else {
            // The store keeps the rules of an account that was removed, until it is purged.
            return completion(context.catalog.state.index.revisions(of: owner).isEmpty ? bindings : [])
        }
        guard context.isRemote(owner) else { return completion([]) }
        let body: JSONValue = .object(["bindings": .array(bindings.map { .object($0.object) })])
        let frame: CallFrame = CallFrame(method: Self.method, account: owner, source: account, body: body.bytes)
        forwarder.call(frame, timeout: Self.timeout, isIdempotent: true) { result in
            guard case .success(let bytes) = result,
                let flags = JSONObject(untrusted: bytes)?["isNeeded"]?.array?.compactMap(\.bool),
                flags.count == bindings.count
            else { return completion([]) }
            conclude(flags)
        }
    }

    /// The caller learns only about the targets that it has put itself.
    func respond(to call: IncomingCall) -> CallResponse {
        let malformed: CallResponse = .rejected("The list of role bindings is malformed.")
        guard let account = call.source, let list = JSONObject(untrusted: call.body)?["bindings"]?.array,
            list.count <= RoleBindings.perAccount
        else { return malformed }
        let bindings: [RoleBinding] = list.compactMap { $0.object.flatMap { RoleBinding($0) } }
        guard bindings.count == list.count else { return malformed }
        let flags: [JSONValue] = needs(bindings, of: account, at: call.account).map(JSONValue.bool)
        return .success(JSONValue.object(["isNeeded": .array(flags)]).bytes)
    }

    /// A target that was removed or replaced needs its binding while deliveries wait for it.
    private func needs(_ bindings: [RoleBinding], of account: AccountID, at owner: AccountID) -> [Bool] {
        let state: CatalogState = context.catalog.state
        let retired: Set<UInt64> = state.index.retired.intersection(state.index.revisions(of: owner))
        var keys: [UInt64] = retired.filter { !targets.delivery.isDrained($0) || context.appending.bytes > 0 }
        for binding in bindings {
            guard let place = BusAddress.rule(arn: binding.rule), place.bus.account == owner else { continue }
            keys += state.rule(place.rule, on: place.bus)?.targets.map(\.key) ?? []
        }
        var needed: Set<TextKey> = []
        for key in keys {
            guard let revision = state.revision(key), let subscription = revision.target.subscription,
                subscription.account == account, !subscription.isVoid,
                let binding = RoleBinding(revision.target.definition, rule: revision.rule, on: revision.bus)
            else { continue }
            needed.insert(TextKey(binding.name))
        }
        return bindings.map { needed.contains(TextKey($0.name)) }
    }
}
