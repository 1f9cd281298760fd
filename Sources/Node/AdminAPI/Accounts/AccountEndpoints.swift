import AccountMigration
import Assembly
import EventModel
import NodeSettings
import NodeSupport
import Queues
import Router
import ServiceKit

/// The accounts that this node hosts, what an account has here, and the purge of that after its removal.
struct AccountEndpoints {
    let node: AssembledNode
    var router: EventRouter { node.router }
    let locator: AccountLocator

    func serve(_ routes: AdminDispatcher) {
        routes.serve(\.accounts) {
            $1.send(AccountsView(accounts: router.catalog.state.accounts.sorted().map(\.description)))
        }
        routes.serve(\.account) { $1.send(view(of: $0)) }
        routes.serve(\.purgeStatus) { $1.send(try purge(of: $0)) }
        routes.serve(\.purge) { input, reply in
            guard let account = AccountID(input.account) else { return reply.refuse(PurgeInput.usage) }
            beginPurge(of: account, reply)
        }
    }

    /// The inventory lacks metrics and waiting events, so the purge runs also if the response refers to another cell.
    private func beginPurge(of account: AccountID, _ reply: AdminReply<PurgeView>) {
        let hasResources: Bool = !router.durableServices.inventory(of: account).isEmpty
        let accept: () -> Void = { reply.conclude(Result { try purge(of: account) }) }
        node.moves.purges.begin(account) { result in
            if case .failure(let fault) = result { return reply.refuse(fault.text, status: 409) }
            guard !hasResources else { return accept() }
            locator.find(account) { found in
                let isCovered: Bool = locator.isCovered(account)
                guard let error = AccountLocator.objection(toPurgeOf: account, found, isCovered: isCovered) else {
                    return accept()
                }
                reply.refuseOrRefer(error)
            }
        }
    }

    /// The account to which a request restricts its response; nil for all.
    static func filter(_ text: String?) throws -> AccountID? {
        guard let text else { return nil }
        guard let account = AccountID(text) else { throw AdminRefusal("an account has twelve digits") }
        return account
    }

    static func requireServing(_ router: EventRouter) throws {
        guard router.isServing else { throw AdminRefusal("the node is starting or stopping", status: 503) }
    }

    private func view(of id: AccountID) -> AccountView {
        let state = router.catalog.state
        let (buses, isHosted, queues) = (
            state.storedBuses(of: id), state.accounts.contains(id), router.queues.count(of: id)
        )
        let rules = buses.reduce(0) { $0 + state.ruleNames(on: $1).count }
        return AccountView(
            account: "\(id)",
            isHosted: isHosted,
            buses: buses.count,
            rules: rules,
            queues: queues,
            otherCell: locator.knownHost(of: id)?.cell
        )
    }

    private func purge(of account: AccountID) throws -> PurgeView {
        // Before the store is loaded, an unfinished purge would look complete.
        try Self.requireServing(router)
        let purges = node.moves.purges
        let inventory = router.durableServices.inventory(of: account).sorted { $0.key < $1.key }
        let former: FormerOrganization? = FormerOrganization(of: account, in: router)
        return PurgeView(
            isPending: purges.isPending(account),
            resources: .object(inventory.reduce(into: JSONObject()) { $0[$1.key] = .integer($1.value) }),
            obstacle: purges.obstacle(for: account),
            fault: purges.faults[account],
            boundOrganization: former?.id,
            boundPaths: former?.paths
        )
    }
}
