import Authorization
import EventModel
import Router

/// In every other cell, the route `role` is a subscription: the next cell's account has put the target, with its own role.
extension ForwardingWorkload {
    func isSubscribed(_ cell: Int) -> Bool { cell % 2 == 1 }

    /// The role of a cell's account. A placeholder could not be bound.
    static func identities(of cell: Int) -> IdentityDirectory {
        var role: PrincipalDeclaration = PrincipalDeclaration(kind: .role, name: "forwarder")
        role.policies = [#"{"Statement":{"Effect":"Allow","Action":"events:PutEvents","Resource":"*"}}"#]
        role.trustPolicy =
            #"{"Statement":{"Effect":"Allow","Principal":{"Service":"events.amazonaws.com"},"Action":"sts:AssumeRole"}}"#
        var declaration: AccountDeclaration = AccountDeclaration(account: CellPlan.account(cell))
        declaration.principals = [role]
        return IdentityDirectory([declaration])
    }

    /// Creates the rule of the route, and the policy under which the subscriber keeps its target.
    func subscribe(to cell: Int, pattern: String, _ more: JSONObject, on router: EventRouter) {
        let next: Int = (cell + 1) % plan.cells
        let account: AccountID = CellPlan.account(next)
        let bus: BusAddress = CellPlan.bus(cell)
        let statement: String =
            #"{"Sid":"subscriber","Effect":"Allow","Principal":{"AWS":"\#(account)"},"#
            + #""Action":"events:PutTargets","Resource":"\#(bus.ruleARN(Route.role.rawValue))"}"#
        router.putPolicy(#"{"Version":"2012-10-17","Statement":[\#(statement)]}"#, on: bus) { _ in }
        var fields: JSONObject = more
        fields["RoleArn"] = .string(CellPlan.role(next))
        let root: String = "arn:aws:iam::\(account):root"
        bus.putRule(
            Route.role.rawValue,
            pattern,
            to: Route.role.destination(from: cell, in: plan).arn,
            fields,
            by: Subscription(account: account, principal: root, session: "", organization: nil),
            on: router
        )
    }

    /// Records the binding for the rule of the previous cell, if that is a subscription.
    func bindRole(of cell: Int, on router: EventRouter, then: @escaping () -> Void) {
        let sender: Int = (cell + plan.cells - 1) % plan.cells
        guard isSubscribed(sender) else { return then() }
        let binding: RoleBinding = RoleBinding(
            rule: CellPlan.bus(sender).ruleARN(Route.role.rawValue),
            role: CellPlan.role(cell),
            bus: CellPlan.bus(cell, "roles").arn
        )
        router.bindings.bind([binding], of: CellPlan.account(cell)) { end in
            end()
            then()
        } failure: { _ in
            // The route then stays forbidden in the history of the policies.
        }
    }
}
