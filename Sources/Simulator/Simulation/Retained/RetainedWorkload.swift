import AWSWire
import Assembly
import EventModel
import MemoryPorts
import Queues
import Router
import SansIO

/// One account publishes to a retained bus. Subscribers in its cell, in others and on an edge join late, fall behind, pause, rewind,
/// lose their permission and are revoked, while accounts move and cells are restored. In one variant, most of them have pull queues.
final class RetainedWorkload: Workload {
    static let groups: Int = 4
    private static let kinds: Int = 3
    private static let mostSubscribers: Int = 16

    /// What the operator is busy with. Moves and restores do not overlap.
    private enum Task {
        case moving(AccountID, to: Int)
        /// A backup of the cell is made. Its tenants change no settings until it is restored.
        case restoring(cell: Int)
    }

    let checker: RetainedChecker = RetainedChecker()
    private unowned let world: World
    private let cells: RetainedCells
    private let hasPullQueues: Bool
    private var generator: SeededGenerator
    private var bus: String = ""
    private var subscribers: [SimulatedSubscriber] = []
    private var isActive: Bool = false
    /// The ticks since the faults have ended.
    private var calm: Int = 0
    private var task: Task?
    /// The account that the policy should leave out, and whether the bus is known to have that policy.
    private var withdrawn: AccountID?
    private var (isPolicyCurrent, isPuttingPolicy): (Bool, Bool) = (false, false)

    init(_ world: World, cells count: Int, hasPullQueues: Bool = false) {
        precondition(count >= 3, "the workload needs two cells and an edge")
        self.world = world
        self.hasPullQueues = hasPullQueues
        cells = RetainedCells(world, count: count)
        generator = world.generator(for: "retained bus")
    }

    func prepare(_ world: World, nodes: Int) {
        world.run(for: .seconds(1))
        cells.updateRoutes()
        let input: JSONObject = ["Name": "orders", "StorageConfiguration": .object(["RetentionPeriodInDays": 365])]
        bus = setUp("eventbridgev2:CreateEventBus", input, by: cells.owner)["EventBusArn"]?.string ?? ""
        let trust: JSONObject = [
            "Effect": "Allow", "Principal": .object(["Service": "events.amazonaws.com"]), "Action": "sts:AssumeRole",
        ]
        let grant: JSONObject = ["Effect": "Allow", "Action": "sqs:SendMessage", "Resource": "*"]
        for account in cells.accounts {
            setUp(
                "iam:CreateRole",
                ["RoleName": "forwarder", "AssumeRolePolicyDocument": Self.policy([trust])],
                by: account
            )
            let input: JSONObject = [
                "RoleName": "forwarder", "PolicyName": "p", "PolicyDocument": Self.policy([grant]),
            ]
            setUp("iam:PutRolePolicy", input, by: account)
        }
        for account in cells.accounts { addSubscriber(of: account) }
        tick()
    }

    func begin() { isActive = true }

    func rest() { (isActive, calm) = (false, 0) }

    @discardableResult private func setUp(_ name: String, _ input: JSONObject, by account: AccountID) -> JSONObject {
        var result: Result<JSONObject, AWSError>?
        cells.call(name, input, by: account) { result = $0 }
        world.run(for: .milliseconds(200))
        guard case .success(let output)? = result else { preconditionFailure("\(name): \(String(describing: result))") }
        return output
    }

    private static func policy(_ statements: [JSONObject]) -> JSONValue {
        .string(
            JSONValue.object(["Version": "2012-10-17", "Statement": .array(statements.map(JSONValue.object))]).text
        )
    }

    private func maySeeSecrets(_ account: AccountID) -> Bool { account == cells.owner || account.number % 2 == 0 }

    private func addSubscriber(of account: AccountID) {
        let terms: RetainedChecker.Terms = RetainedChecker.Terms(
            account: account,
            kind: generator.chance(0.5) ? nil : generator.below(Self.kinds),
            isOrdered: generator.chance(0.5),
            startsInThePast: generator.chance(0.5),
            maySeeSecrets: maySeeSecrets(account),
            pulls: hasPullQueues && generator.chance(0.85)
        )
        subscribers.append(SimulatedSubscriber(terms, bus: bus, cells, checker, seed: generator.next()))
    }

    /// Whether an account may change its settings now.
    private func mayChange(_ account: AccountID) -> Bool {
        guard case .restoring(let cell)? = task else { return true }
        return !cells.accounts(in: cell).contains(account)
    }

    private func tick() {
        calm += 1
        cells.updateRoutes()
        // The last events of a calm show that nobody holds up the publisher.
        if isActive ? generator.chance(0.4) : calm == 50 { publish() }
        if isActive, subscribers.count < Self.mostSubscribers, generator.chance(0.02) {
            generator.pick(cells.accounts).map(addSubscriber)
        }
        if mayChange(cells.owner) { keepPolicy() }
        for subscriber in subscribers {
            let mayChange: Bool = mayChange(subscriber.terms.account)
            subscriber.tick(isActive: isActive, mayChange: mayChange, mayBeRevoked: self.mayChange(cells.owner))
        }
        operate()
        world.after(.seconds(2)) { [self] in tick() }
    }

    private func publish() {
        var numbers: [Int] = []
        let most: Int = hasPullQueues && generator.chance(0.02) ? 40 : 4
        let entries: [JSONValue] = (0...generator.below(most)).map { _ in
            let event: RetainedChecker.Event = RetainedChecker.Event(
                kind: generator.below(Self.kinds),
                group: generator.below(Self.groups),
                isSecret: generator.chance(0.2)
            )
            numbers.append(checker.willPublish(event))
            return .object([
                "Source": event.isSecret ? "secret" : "shop", "DetailType": "order",
                "Detail": .string(#"{"number":\#(numbers[numbers.count - 1]),"kind":\#(event.kind)}"#),
                "SystemMetadata": .object(["EventGroupId": .string("g\(event.group)")]),
            ])
        }
        let input: JSONObject = ["EventBusArn": .string(bus), "Entries": .array(entries)]
        cells.call("eventbridgev2:PutEvents", input, by: cells.owner) { [checker, numbers] result in
            switch result {
            case nil: checker.refused("no cell serves its account")
            case .failure(let error)?: checker.refused(error.message)
            case .success(let output)?:
                for (number, entry) in zip(numbers, output["Entries"]?.array ?? []) {
                    guard entry.object?["SuccessCode"] != nil else {
                        checker.refused(entry.text)
                        continue
                    }
                    checker.acknowledged(number)
                }
            }
        }
    }

    /// The owner withdraws one account's permission from time to time, and gives it back.
    private func keepPolicy() {
        guard !isPuttingPolicy else { return }
        if let account = withdrawn, !isActive || generator.chance(0.03) {
            for subscriber in subscribers where subscriber.terms.account == account { subscriber.willBeAllowed() }
            (withdrawn, isPolicyCurrent) = (nil, false)
        } else if withdrawn == nil, isPolicyCurrent, isActive, generator.chance(0.01) {
            (withdrawn, isPolicyCurrent) = (generator.pick(cells.accounts.filter { $0 != cells.owner }), false)
        }
        guard !isPolicyCurrent else { return }
        func statement(_ effect: JSONValue, for accounts: [AccountID]) -> JSONObject {
            let principals: JSONValue = .object(["AWS": .array(accounts.map { .string("arn:aws:iam::\($0):root") })])
            return ["Effect": effect, "Principal": principals, "Action": "events:CreateSubscriber", "Resource": "*"]
        }
        var secrets: JSONObject = statement("Deny", for: cells.accounts.filter { !maySeeSecrets($0) })
        secrets["Condition"] = .object(["StringEquals": .object(["events:source": "secret"])])
        let grant: JSONObject = statement("Allow", for: cells.accounts.filter { $0 != withdrawn })
        let input: JSONObject = ["ResourceArn": .string(bus), "PolicyDocument": Self.policy([grant, secrets])]
        isPuttingPolicy = true
        cells.call("eventbridgev2:PutResourcePolicy", input, by: cells.owner) { [self] result in
            isPuttingPolicy = false
            guard case .success? = result else { return }
            isPolicyCurrent = true
            for subscriber in subscribers where subscriber.terms.account == withdrawn { subscriber.isWithdrawn() }
        }
    }

    private func operate() {
        switch task {
        case .moving(let account, let destination)?:
            guard cells.move(account, to: destination) else { return }
            checker.count("moves")
            task = nil
        case .restoring?: break
        case nil where isActive && generator.chance(0.01):
            let account: AccountID = generator.chance(0.5) ? cells.owner : cells.wanderer
            task = cells.home(of: account).map { .moving(account, to: 1 - $0) }
        case nil where isActive && generator.chance(0.01): backUp(generator.below(cells.machines.count))
        case nil: break
        }
    }

    /// Makes a backup of a cell whose tenants are changing nothing, and restores it within half a minute.
    private func backUp(_ cell: Int) {
        let accounts: Set<AccountID> = cells.accounts(in: cell)
        let hasBus: Bool = accounts.contains(cells.owner)
        guard cells.parts(cell) != nil, !hasBus || (isPolicyCurrent && !subscribers.contains { $0.isBeingRevoked }),
            subscribers.allSatisfy({ $0.isSettled || !accounts.contains($0.terms.account) })
        else { return }
        let backup: MemoryStore.Image = cells.machines[cell].store.backUp()
        let loseEvents: () -> Void = hasBus ? checker.backUpOwner() : {}
        task = .restoring(cell: cell)
        world.after(.seconds(1 + generator.below(30))) { [self] in
            cells.restore(backup, in: cell)
            loseEvents()
            checker.restored(repeatingFor: accounts, hasBus: hasBus)
            task = nil
        }
    }
}

extension Scenario {
    /// A retained bus with subscribers in `nodes` cells, the last of which is an edge.
    public static func retainedBus(in world: World, nodes: Int) -> Scenario {
        let workload: RetainedWorkload = RetainedWorkload(world, cells: nodes)
        return Scenario(workload: workload, checkers: [workload.checker])
    }

    /// The same, but most subscribers have pull queues, whose consumers are slow, crash, stay away and get stuck.
    public static func pullQueues(in world: World, nodes: Int) -> Scenario {
        let workload = RetainedWorkload(world, cells: nodes, hasPullQueues: true)
        return Scenario(workload: workload, checkers: [workload.checker])
    }
}

extension SimulationOptions {
    /// The options of ``Scenario/retainedBus(in:nodes:)``. A calm is long enough for a move or a restore to end first.
    public static func retainedBus(seed: UInt64, nodes: Int, duration: Duration, faults: [FaultKind])
        -> SimulationOptions
    {
        var options: SimulationOptions = SimulationOptions(seed: seed, nodes: nodes, duration: duration, faults: faults)
        (options.storm, options.settling) = (.seconds(600), .seconds(180))
        return options
    }

    /// The options of ``Scenario/pullQueues(in:nodes:)``. A group stays stuck far into a calm, and is consumed in its last 80 seconds.
    public static func pullQueues(seed: UInt64, nodes: Int, duration: Duration, faults: [FaultKind])
        -> SimulationOptions
    {
        var options: SimulationOptions = .retainedBus(seed: seed, nodes: nodes, duration: duration, faults: faults)
        options.settling = .seconds(2 * PullConsumers.stuckTicks + 80)
        return options
    }
}
