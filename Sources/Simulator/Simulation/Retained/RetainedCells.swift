import AWSWire
import AccountMigration
import Assembly
import Backups
import Cluster
import Delivery
import EventModel
import Membership
import MemoryNode
import MemoryPorts
import RetryControl
import Router
import SansIO
import ServiceKit

/// The cells of a ``RetainedWorkload``, and the calls of their tenants.
///
/// Each cell has a team's account, and the last cell is an edge. The owner of the bus and one more team move between the first two.
final class RetainedCells {
    /// Keeps which accounts a cell hosts, as its identity file does.
    private final class Keeper: IdentityKeeper {
        var accounts: Set<AccountID>
        var arrivals: [AccountID: Int] = [:]
        weak var router: EventRouter?

        init(_ accounts: Set<AccountID>) { self.accounts = accounts }

        func check(_ account: AccountID, isLeaving: Bool, completion: @escaping (String?) -> Void) { completion(nil) }

        func read(_ account: AccountID, completion: @escaping (Result<[UInt8], MoveFault>) -> Void) {
            completion(.success([1]))
        }

        func add(_ identities: [UInt8], of account: AccountID, completion: @escaping (String?) -> Void) {
            if accounts.insert(account).inserted { arrivals[account, default: 0] += 1 }
            router?.host(accounts)
            completion(nil)
        }

        func withdraw(_ identities: [UInt8], of account: AccountID, completion: @escaping (String?) -> Void) {
            completion(nil)
        }

        func remove(_ account: AccountID, completion: @escaping (String?) -> Void) {
            accounts.remove(account)
            router?.host(accounts)
            completion(nil)
        }
    }

    unowned let world: World
    let owner: AccountID
    let wanderer: AccountID
    private(set) var machines: [Machine] = []
    private var keepers: [Keeper] = []
    private let directory: StaticDirectory = StaticDirectory()
    private let count: Int

    init(_ world: World, count: Int) {
        self.world = world
        (self.count, owner, wanderer) = (count, CellPlan.account(count), CellPlan.account(count + 1))
        for cell in 0..<count { add(cell, to: world) }
    }

    /// The accounts that subscribe. The owner is one of them.
    var accounts: [AccountID] { (0..<count + 2).map(CellPlan.account) }

    func accounts(in cell: Int) -> Set<AccountID> { keepers[cell].accounts }

    /// How often an account has arrived in another cell.
    func moves(of account: AccountID) -> Int { keepers.reduce(0) { $0 + $1.arrivals[account, default: 0] } }

    /// A number that changes with each crash of a cell that may host an account.
    func lives(of account: AccountID) -> Int {
        let own: Int? = machines.indices.first { CellPlan.account($0) == account }
        return own.map { machines[$0].life } ?? machines[0].life + machines[1].life
    }

    private func add(_ cell: Int, to world: World) {
        let covered: [AccountID] = [CellPlan.account(cell)] + (cell < 2 ? [owner, wanderer] : [])
        let machine: Machine = world.addMachine(
            "c\(cell)",
            uri: CellPlan.uri(CellPlan.Site(cell: cell, node: 0)),
            dnsNames: covered.map { "\($0).account.\(ForwardingWorkload.trustDomain)" }
        )
        machine.hasFixedAddress = true
        let keeper: Keeper = Keeper(cell == 0 ? Set(covered) : [CellPlan.account(cell)])
        let uplinks: [PeerAddress] = cell == count - 1 ? machines.map(\.peerAddress) : []
        machine.boot = { [unowned self] machine in
            var plan = ForwardingNode.Plan(hosting: keeper.accounts, trustDomain: ForwardingWorkload.trustDomain)
            plan.router.delivery.backoff = RetryBackoff(base: .seconds(1), cap: .seconds(10))
            plan.router.delivery.breaker = CircuitBreaker.Settings(openTimeCap: .seconds(10))
            plan.uplinks = uplinks
            plan.prepare = { [unowned self] environment in
                environment.identities = keeper
                environment.cells = { [unowned self] name in machines.first { $0.name == name }?.route?.nodes.first }
            }
            let node: ForwardingNode = ForwardingNode(machine, plan, directory: directory)
            keeper.router = node.router
            return node
        }
        machines.append(machine)
        keepers.append(keeper)
        machine.start()
    }

    func parts(_ cell: Int) -> AssembledNode? {
        guard machines[cell].isRunning, let node = machines[cell].node as? ForwardingNode else { return nil }
        return node.isReady ? node.parts : nil
    }

    /// The cell that serves an account; nil while that is down, or the account moves.
    func home(of account: AccountID) -> Int? {
        machines.indices.first { parts($0)?.router.context.isPaused(account) == false }
    }

    /// Does what gossip would.
    func updateRoutes() {
        for account in accounts {
            guard let cell = home(of: account), cell < count - 1 else { continue }
            directory.routes[account] = machines[cell].route
        }
    }

    /// Runs `action` on the shard of an account's cell. `completion` runs exactly once, with nil if no cell serves the account or the
    /// process ends.
    func perform<Value>(
        for account: AccountID,
        _ action: @escaping (AssembledNode, @escaping (Value) -> Void) -> Void,
        completion: @escaping (Value?) -> Void
    ) {
        guard let cell = home(of: account), let parts = parts(cell) else { return completion(nil) }
        let (machine, life): (Machine, Int) = (machines[cell], machines[cell].life)
        var isOpen: Bool = true
        func end(_ value: Value?) {
            guard isOpen else { return }
            isOpen = false
            completion(value)
        }
        func watch() {
            guard isOpen else { return }
            if machine.life == life { machine.world.after(.seconds(2), watch) } else { end(nil) }
        }
        _ = parts.router.clock.schedule(after: .zero, for: .node) { [weak parts] in
            guard let parts, !parts.router.context.isPaused(account) else { return end(nil) }
            action(parts, end)
        }
        watch()
    }

    /// Calls `service:Operation` as the root of an account.
    func call(
        _ name: String,
        _ input: JSONObject,
        by account: AccountID,
        completion: @escaping (Result<JSONObject, AWSError>?) -> Void
    ) {
        let names: [String] = name.split(separator: ":").map(String.init)
        perform(
            for: account,
            { parts, end in
                let service: ServedService? = parts.front.services.all.first { $0.model.name == names[0] }
                guard let operation = service?.model.operations[names[1]] else {
                    preconditionFailure("the node has no operation \(name)")
                }
                let call: APICall = APICall(
                    caller: .root(of: account),
                    region: CellPlan.region,
                    requestID: "00000000-0000-4000-8000-000000000000",
                    now: parts.router.now,
                    input: input,
                    endpoint: "",
                    work: WorkBudget()
                )
                operation.run(call) { end($0.map { $0 ?? [:] }) }
            },
            completion: completion
        )
    }

    /// Repeats the command that moves an account, as an operator would. Returns whether the move is complete.
    func move(_ account: AccountID, to destination: Int) -> Bool {
        guard let source = parts(1 - destination), let target = parts(destination) else { return false }
        let isArriving: Bool = if case .arrival? = target.router.catalog.state.moves[account] { true } else { false }
        guard isArriving || home(of: account) != destination || keepers[1 - destination].accounts.contains(account)
        else { return true }
        _ = source.router.clock.schedule(after: .zero, for: .node) { [weak source, name = machines[destination].name] in
            // A refusal passes with the fault that causes it, and the next call tries again.
            _ = Result { try source?.moves.move(account, to: name) }
        }
        return false
    }

    /// Puts a backup in the place of a cell's store.
    func restore(_ backup: MemoryStore.Image, in cell: Int) {
        let machine: Machine = machines[cell]
        machine.replace(with: backup)
        let renewal: Result<Void, any Error> = Result {
            try StoreRenewal.renew(machine.store, origin: machine.generator.next() | 1)
        }
        if case .failure(let error) = renewal { preconditionFailure("a new disk has no faults: \(error)") }
        machine.start()
    }
}
