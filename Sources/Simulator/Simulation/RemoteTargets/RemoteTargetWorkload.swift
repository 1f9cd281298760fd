import Assembly
import Cluster
import Delivery
import EventModel
import Functions
import Membership
import PeerProtocol
import Queues
import RetryControl
import Router
import SansIO

/// A circle of cells whose rules deliver to the queues and the function of the next one. The last cell is an edge.
///
/// One more cell lies: it sends messages in the names of others, and attracts their deliveries to acknowledge them.
final class RemoteTargetWorkload: Workload {
    private typealias Destination = RemoteTargetChecker.Destination

    /// Claims to have stored everything.
    private final class FalseReceiver: HTTPRequestHandler {
        func handle(_ request: HTTPRequest, _ reply: any HTTPReply) {
            let body: [UInt8] = request.body
            let count: Int? =
                SharedFrame.isShared(body)
                ? (try? SharedFrame(body, limits: FrameLimits()))?.entries
                : (try? ForwardFrame(decoding: body))?.items.count
            let verdicts: [PeerVerdict]? = count.map { Array(repeating: .accepted, count: $0) }
            reply.send(HTTPResponse(status: 200, body: VerdictFrame(verdicts: verdicts ?? []).encoded()))
        }
    }

    let checker: RemoteTargetChecker = RemoteTargetChecker()
    private unowned let world: World
    /// The number of honest cells, and the index of the liar.
    private let cells: Int
    private let directory: StaticDirectory = StaticDirectory()
    private let falseReceiver: FalseReceiver = FalseReceiver()
    private var generator: SeededGenerator
    private var machines: [Machine] = []
    private var isActive: Bool = false
    private var lastEvent: Int = 0
    /// The queue that each cell has confirmed for the target ``Destination/mistyped``.
    private var confirmedTargets: [Int: String] = [:]
    /// A test of the checker turns this off.
    var keepsLetters: Bool = true

    init(_ world: World, cells: Int) {
        precondition(cells >= 2, "a delivery needs another cell")
        self.world = world
        self.cells = cells
        generator = world.generator(for: "remote targets")
    }

    func prepare(_ world: World, nodes: Int) {
        for cell in 0...cells { addMachine(cell) }
        for cell in 0..<cells - 1 { route(cell, to: cell) }
        world.run(for: .seconds(1))
        for cell in 0..<cells { configure(cell) }
        world.run(for: .seconds(5))
        tick()
    }

    func begin() { isActive = true }

    func rest() { isActive = false }

    func router(_ cell: Int) -> EventRouter? { parts(cell)?.router }

    private func parts(_ cell: Int) -> AssembledNode? {
        guard machines[cell].isRunning, let node = machines[cell].node as? ForwardingNode else { return nil }
        return node.isReady ? node.parts : nil
    }

    private static func function(_ cell: Int) -> FunctionAddress {
        FunctionAddress(region: CellPlan.region, account: CellPlan.account(cell), name: "f")
    }

    private static func queue(_ destination: Destination, _ cell: Int) -> QueueKey {
        QueueKey(region: CellPlan.region, account: CellPlan.account(cell), name: destination.rawValue)
    }

    private static func arn(_ destination: Destination, _ cell: Int) -> String {
        destination == .function ? function(cell).arn : queue(destination, cell).description
    }

    private func previous(_ cell: Int) -> Int { (cell + cells - 1) % cells }

    private func addMachine(_ cell: Int) {
        let machine = world.addCell(cell, name: "c\(cell)")
        machine.hasFixedAddress = true
        var plan = ForwardingNode.Plan(hosting: [CellPlan.account(cell)], trustDomain: ForwardingWorkload.trustDomain)
        plan.router.delivery.backoff = RetryBackoff(base: .seconds(1), cap: .seconds(10))
        plan.router.delivery.breaker = CircuitBreaker.Settings(openTimeCap: .seconds(10))
        plan.router.keptLetters.isEnabled = keepsLetters
        if cell == cells - 1 { plan.uplinks = machines.map(\.peerAddress) }
        machine.boot = { [unowned self] machine in
            let node = ForwardingNode(machine, plan, directory: directory)
            if cell == cells { machine.requestHandler = falseReceiver }
            return node
        }
        machines.append(machine)
        machine.start()
    }

    private func route(_ cell: Int, to host: Int) {
        directory.routes[CellPlan.account(cell)] = machines[host].route
    }

    private func configure(_ cell: Int) {
        guard let router = router(cell) else { return }
        let source = CellPlan.bus(previous(cell)).ruleARN("out")
        let policy =
            #"{"Version":"2012-10-17","Statement":{"Effect":"Allow","Principal":{"Service":"events.amazonaws.com"},"#
            + #""Action":"sqs:SendMessage","Resource":"*","Condition":{"ArnEquals":{"aws:SourceArn":"\#(source)"}}}}"#
        for destination in Destination.allCases where destination != .function {
            var attributes: [QueueAttribute] = destination == .closed ? [] : [QueueAttribute("Policy", policy)]
            if destination == .fifo { attributes.append(QueueAttribute("FifoQueue", "true")) }
            router.queues.create(Self.queue(destination, cell), attributes: attributes, tags: []) { _ in }
        }
        var permission = FunctionPermission(
            sid: "s",
            action: "lambda:InvokeFunction",
            principal: ServicePrincipal.events
        )
        permission.sourceARN = source
        parts(cell)?.functions.addPermission(permission, to: FunctionReference(Self.function(cell)), revision: nil) {
            _ in
        }
        let next = (cell + 1) % cells
        let targets = Destination.allCases.filter { $0 != .letters && $0 != .mistyped }.map { destination in
            let arn = Self.arn(destination, next)
            var definition: JSONObject = ["Id": .string(destination.rawValue), "Arn": .string(arn)]
            switch destination {
            case .fifo: definition["SqsParameters"] = .object(["MessageGroupId": "g"])
            case .closed: definition["DeadLetterConfig"] = .object(["Arn": .string(Self.arn(.letters, next))])
            case .standard: definition["RetryPolicy"] = .object(["MaximumRetryAttempts": 0])
            case .letters, .function, .mistyped: break
            }
            return (id: destination.rawValue, arn: arn, definition: definition)
        }
        var rule = Rule(name: "out", createdBy: CellPlan.account(cell))
        rule.pattern = #"{"source":["simulation"]}"#
        router.catalog.putRule(rule, on: CellPlan.bus(cell)) { _ in
            router.putTargets(targets, rule: "out", on: CellPlan.bus(cell)) { _ in }
        }
    }

    private func tick() {
        for cell in 0..<cells {
            guard let router = router(cell) else { continue }
            operate(cell, router)
            if isActive, generator.chance(0.3) { put(cell, router) }
            for queue in Destination.allCases where queue != .function { consume(queue, cell) }
            work(cell)
        }
        if isActive, generator.chance(0.2) { lie() }
        world.after(.seconds(2)) { [self] in tick() }
    }

    /// An operator gives a target the wrong queue for each storm. Afterwards, it is corrected and its letters are redriven.
    private func operate(_ cell: Int, _ router: EventRouter) {
        let next: Int = (cell + 1) % cells
        let id: String = Destination.mistyped.rawValue
        let arn: String = Self.arn(isActive ? .closed : .mistyped, next)
        guard confirmedTargets[cell] == arn else {
            var definition: JSONObject = ["Id": .string(id), "Arn": .string(arn)]
            let queues: [String?] = [nil, Self.arn(.closed, next), CellPlan.queueARN(cell, "missing")]
            if let queue = queues[cell % queues.count] {
                definition["DeadLetterConfig"] = .object(["Arn": .string(queue)])
            }
            confirmedTargets[cell] = nil
            router.putTargets([(id: id, arn: arn, definition: definition)], rule: "out", on: CellPlan.bus(cell)) {
                [self] result in
                if case .success = result { confirmedTargets[cell] = arn }
            }
            return
        }
        for queue in router.filledKeptQueues where !isActive {
            router.deadLetters.page(LetterRequest(.redrive, of: queue)) { [checker] result in
                guard case .success(let page) = result else { return }
                checker.redriven += page.done
                for group in page.groups { checker.sawKept(of: group.rule, in: queue, at: cell) }
            }
        }
    }

    private func put(_ cell: Int, _ router: EventRouter) {
        let numbers = lastEvent + 1...lastEvent + 1 + generator.below(5)
        lastEvent = numbers.upperBound
        let entries = numbers.map { number in
            let detail = #"{"to":0,"cell":\#(cell),"number":\#(number)}"#
            return PutEventsEntry(source: "simulation", detailType: "T", detail: Array(detail.utf8), bus: nil)
        }
        router.putEvents(entries, by: machines[cell].putter(of: cell)) { [checker] result in
            for case (let number, .accepted) in zip(numbers, (try? result.get()) ?? []) {
                checker.acknowledge(ForwardingRecord.Event(cell: cell, number: number))
            }
        }
    }

    private func consume(_ destination: Destination, _ cell: Int) {
        let queue = Self.queue(destination, cell)
        let request = QueueReceive(limit: 10, visibilityTimeout: .seconds(10), wait: .zero)
        router(cell)?.queues.receive(request, from: queue) { [self] result in
            guard case .success(let messages) = result, !messages.isEmpty else { return }
            for message in messages {
                checker.saw(
                    message.content.body,
                    at: destination,
                    of: previous(cell),
                    as: (message.key, message.sentAt)
                )
            }
            router(cell)?.queues.delete(messages.map(\.key), from: queue) { [self] _ in consume(destination, cell) }
        }
    }

    /// Runs the invocations that wait. Some fail while the workload is active.
    private func work(_ cell: Int) {
        guard let workers = parts(cell)?.functions.workers else { return }
        let request = WorkerRequest(Self.function(cell), worker: "w", timeout: .seconds(5), wait: .zero)
        while true {
            var next: Invocation?
            _ = workers.next(request) { next = $0 }
            guard let next else { return }
            let fails = isActive && generator.chance(0.1)
            if !fails { checker.saw(Array(next.payload), at: .function, of: previous(cell)) }
            let outcome: InvocationOutcome = fails ? .failed(Array("{}".utf8)) : .succeeded([])
            _ = workers.report(outcome, of: next.requestID, by: request.worker, function: request.function)
        }
    }

    private func lie() {
        let victim = generator.below(cells - 1)
        guard let forwarder = router(cells)?.forwarder, let destination = generator.pick(Destination.allCases) else {
            return
        }
        checker.lies += 1
        guard generator.chance(0.8) else {
            route(victim, to: cells)
            world.after(.seconds(4)) { [self] in route(victim, to: victim) }
            return
        }
        let claims = ForwardEntry(
            id: DeliveryID(event: generator.next(), target: 1),
            sourceAccount: CellPlan.account(generator.chance(0.5) ? cells : previous(victim)),
            principal: ServicePrincipal.events,
            rule: CellPlan.bus(generator.chance(0.3) ? cells : previous(victim)).ruleARN("out"),
            bus: Self.arn(destination, victim),
            envelope: []
        )
        let message = TargetMessage(
            payload: Array("a forgery".utf8)[...],
            groupID: "g",
            id: EventID.make(using: &generator)
        )
        forwarder.forward(ForwardEntry(id: claims.id, like: claims, message: message), to: CellPlan.account(victim)) {
            _ in
        }
    }
}

extension Scenario {
    /// Cells whose rules deliver to each other's queues and functions. `nodes` is at least three, and one of them lies.
    public static func remoteTargets(in world: World, nodes: Int) -> Scenario {
        let workload = RemoteTargetWorkload(world, cells: nodes - 1)
        return Scenario(workload: workload, checkers: [workload.checker])
    }
}
