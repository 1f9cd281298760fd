import EventModel
import Queues
import Router

/// Rules and policies: the initial ones, and their changes.
extension ForwardingWorkload {
    /// Creates the queues, buses, rules and policies of a node.
    func configure(_ index: Int) {
        guard let router = node(index)?.router else { return }
        let cell = plan.sites[index].cell
        let bus = CellPlan.bus(cell)
        for queue in Queue.allCases where queue != .wandered || plan.hosts.contains(cell) {
            router.queues.create(queue.key(cell, in: plan), attributes: [], tags: []) { _ in }
        }
        let others = #"{"account":[{"anything-but":"\#(CellPlan.account(cell))"}]}"#
        bus.putRule("collect", others, to: Queue.received.arn(cell, in: plan), on: router)
        router.catalog.createBus(Bus(created: machines[index].now), at: CellPlan.bus(cell, "roles")) { [self] _ in
            CellPlan.bus(cell, "roles").putRule("collect", others, to: Queue.roled.arn(cell, in: plan), on: router)
            bindRole(of: cell, on: router) { [self] in allowRole(index, router) }
        }
        let letters: JSONObject =
            plan.hasLetters(cell)
            ? ["DeadLetterConfig": .object(["Arn": .string(Queue.letters.arn(cell, in: plan))])] : [:]
        let role: JSONObject = ["RoleArn": .string(CellPlan.role(cell))]
        for route in Route.rules {
            let pattern = #"{"account":["\#(CellPlan.account(cell))"],"detail":{"to":["\#(route)"]}}"#
            if route == .role, isSubscribed(cell) {
                subscribe(to: cell, pattern: pattern, letters, on: router)
                continue
            }
            var more = letters
            if route == .role { more.members += role.members }
            bus.putRule(route.rawValue, pattern, to: route.destination(from: cell, in: plan).arn, more, on: router)
        }
        set(PolicyHistory.Pair(site: index, sender: (cell + plan.cells - 1) % plan.cells, statement: .next), true)
        guard plan.hosts.contains(cell) else { return }
        let everything = #"{"detail":{"to":["wanderer"]}}"#
        CellPlan.bus(plan.wanderer).putRule("collect", everything, to: Queue.wandered.arn(cell, in: plan), on: router)
        for sender in 0..<plan.cells {
            set(PolicyHistory.Pair(site: index, sender: sender, statement: .wanderer), true)
        }
    }

    /// Allows the role of the previous cell, and nobody else.
    private func allowRole(_ index: Int, _ router: EventRouter) {
        let cell = plan.sites[index].cell
        let sender = (cell + plan.cells - 1) % plan.cells
        let bus = CellPlan.bus(cell, "roles")
        let statement =
            #"{"Sid":"role","Effect":"Allow","Principal":{"AWS":"\#(CellPlan.role(sender))"},"#
            + #""Action":"events:PutEvents","Resource":"\#(bus.arn)"}"#
        let pair = PolicyHistory.Pair(site: index, sender: sender, statement: .role)
        history.grantAsked(pair, at: world.time)
        router.putPolicy(#"{"Version":"2012-10-17","Statement":[\#(statement)]}"#, on: bus) { [self] result in
            if case .success = result { history.granted(pair, at: world.time) }
        }
    }

    /// Allows or forbids a route at a node; repeated until the node confirms the change.
    func set(_ pair: PolicyHistory.Pair, _ isAllowed: Bool) {
        guard pendingChanges[pair] == nil else { return }
        policyChanges += 1
        pendingChanges[pair] = policyChanges
        attempt(pair, isAllowed, policyChanges)
    }

    private func attempt(_ pair: PolicyHistory.Pair, _ isAllowed: Bool, _ number: Int) {
        // If the node crashes, the answer does not come.
        world.after(.seconds(5)) { [self] in
            if pendingChanges[pair] == number { attempt(pair, isAllowed, number) }
        }
        guard let router = serving(pair.site)?.router else { return }
        let receiver = pair.statement == .wanderer ? plan.wanderer : plan.sites[pair.site].cell
        let bus = CellPlan.bus(receiver)
        let sid = "from-\(pair.sender)"
        if isAllowed {
            history.grantAsked(pair, at: world.time)
            let principal = CellPlan.account(pair.sender).description
            router.putStatement(PermissionStatement(sid: sid, principal: principal), on: bus) { [self] result in
                guard case .success = result, pendingChanges[pair] == number else { return }
                history.granted(pair, at: world.time)
                pendingChanges[pair] = nil
            }
        } else {
            history.revocationAsked(pair, at: world.time)
            router.removeStatement(sid, of: bus) { [self] result in
                guard pendingChanges[pair] == number else { return }
                switch result {
                case .success, .failure(.noSuchStatement):
                    history.revoked(pair, at: world.time)
                    pendingChanges[pair] = nil
                case .failure: break
                }
            }
        }
    }

    /// About once a minute, a cell allows or forbids the route `stranger`, and sometimes the one from its neighbour.
    func schedulePolicyChange() {
        let seconds = generator.exponential(mean: 60)
        world.after(.milliseconds(Int64(seconds * 1000) + 1000)) { [self] in
            if isActive { changePolicy() }
            schedulePolicyChange()
        }
    }

    private func changePolicy() {
        let cell = generator.below(plan.cells)
        let statement: Route = generator.chance(0.7) ? .stranger : .next
        let sender = (cell + plan.cells - (statement == .next ? 1 : 2)) % plan.cells
        for site in sites(of: cell) {
            let pair = PolicyHistory.Pair(site: site, sender: sender, statement: statement)
            set(pair, !history.isGranted(pair))
        }
    }

    /// The wanderer moves every few minutes.
    func scheduleWandering() {
        let seconds = generator.exponential(mean: 240)
        world.after(.milliseconds(Int64(seconds * 1000) + 20_000)) { [self] in
            if isActive { moveWanderer() }
            scheduleWandering()
        }
    }
}
