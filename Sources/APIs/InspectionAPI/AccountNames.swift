import AWSWire
import Authorization
import Cluster
import EventModel
import EventsV2API
import PeerProtocol
import RetainedBuses
import Router
import SansIO
import ServiceKit
import Subscribers

/// Tells the name of an account to those in its organization, and to those whom it has granted a bus or subscribed to.
///
/// The cell of the named account decides. A refusal looks like an account without a name.
struct AccountNames {
    static let method: String = "accounts.name"
    private static let timeout: Duration = .seconds(2)
    private static let maximumAccounts: Int = 100

    unowned let service: InspectionService
    private var router: EventRouter { service.router }

    var operation: DeclaredOperation {
        service.operation("ListAccountNames", on: .account, fields: ["accounts"]).run(list)
    }

    private func list(_ request: InspectionService.Call<AccountID>, respond: @escaping Respond) throws(AWSError) {
        let given: [JSONValue] = request.call.input["accounts"].map { $0.array ?? [.null] } ?? []
        let accounts: [AccountID] = given.compactMap { $0.string.flatMap { AccountID($0) } }
        guard accounts.count == given.count, given.count <= Self.maximumAccounts else {
            throw .validation("The field accounts must be a list of at most \(Self.maximumAccounts) account IDs.")
        }
        let viewer: AccountID = request.address
        let wanted: [AccountID] = Set(accounts + [viewer]).sorted()
        var found: [AccountID: String] = [:]
        var missing: Int = wanted.count
        for account in wanted {
            ask(account, for: viewer) { name in
                found[account] = name
                missing -= 1
                guard missing == 0 else { return }
                var names: JSONObject = [:]
                for one in wanted { names.put(one.description, found[one]) }
                respond(.success(["names": .object(names)]))
            }
        }
    }

    private func ask(_ account: AccountID, for viewer: AccountID, then: @escaping (String?) -> Void) {
        guard router.context.isRemote(account), let forwarder = router.context.forwarder else {
            let organization: String? = router.decider.organization(of: viewer)?.id
            return tell(account, to: viewer, of: organization, for: .account(viewer), then: then)
        }
        let frame: CallFrame = CallFrame(method: Self.method, account: account, source: viewer, body: [])
        forwarder.call(frame, timeout: Self.timeout, isIdempotent: true) { result in
            // A cell that is away, or of an earlier release, tells no name.
            guard case .success(let body) = result, (1...512).contains(body.count) else { return then(nil) }
            then(String(decoding: body, as: UTF8.self))
        }
    }

    func respond(to call: IncomingCall, respond: @escaping (CallResponse) -> Void) {
        guard let viewer = call.source else { return respond(.rejected("Only an account can ask for a name.")) }
        let organization: String? = if case .proven(let place) = call.organization { place.id } else { nil }
        tell(call.account, to: viewer, of: organization, for: .account(call.account)) {
            respond(.success(Array(($0 ?? "").utf8)))
        }
    }

    private func tell(
        _ account: AccountID,
        to viewer: AccountID,
        of organization: String?,
        for payer: WorkOwner,
        then: @escaping (String?) -> Void
    ) {
        guard router.context.hosts(account), let name = service.accountName(account), !name.isEmpty else {
            return then(nil)
        }
        if account == viewer || organization != nil && organization == router.decider.organization(of: account)?.id {
            return then(name)
        }
        let (state, scope): (CatalogState, RetainedScope) = (router.catalog.state, service.retained)
        let grants: (String?) -> Bool = { Self.grants($0, to: viewer, of: organization) }
        var ties: [() -> Bool] = router.context.roleBindings.all(of: account).map { binding in
            { AccountID(owning: binding.rule) == viewer }
        }
        ties += state.storedBuses(of: account).map { bus in { grants(state.bus(bus)?.policy) } }
        ties += scope.buses.table.keys(of: account).map { key in
            { grants(scope.buses.table[key].flatMap { scope.buses.resource($0.arn).policy }) }
        }
        ties += scope.subscribers.table.keys(of: account).map { key in
            { scope.subscribers.table[key]?.bus.account == viewer }
        }
        var isTied: Bool = false
        router.clock.inPieces(ties[...], for: payer, of: 32) {
            isTied = isTied || $0()
        } then: {
            then(isTied ? name : nil)
        }
    }

    /// Whether an Allow names the viewer or its organization. A bus that is open to everybody names nobody.
    private static func grants(_ policy: String?, to viewer: AccountID, of organization: String?) -> Bool {
        func list(_ value: JSONValue?) -> [JSONValue] { value.map { $0.array ?? [$0] } ?? [] }
        guard let document = policy.flatMap({ JSONObject(untrusted: Array($0.utf8)) }) else { return false }
        return list(document["Statement"]).compactMap(\.object).contains { statement in
            guard statement["Effect"] == "Allow" else { return false }
            let principals: [String] = list(statement["Principal"]?.object?["AWS"]).compactMap(\.string)
            let equal: JSONObject? = statement["Condition"]?.object?["StringEquals"]?.object
            return principals.contains { AccountID($0) ?? AccountID(owning: $0) == viewer }
                || organization.map { list(equal?["aws:PrincipalOrgID"]).contains(.string($0)) } == true
        }
    }
}
