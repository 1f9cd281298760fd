import AWSWire
import Assembly
import EventModel
import MemoryPorts
import Router
import SansIO
import Simulation
import Testing

/// Five tenants in three cells with default settings and small disks. They use only the operations of the APIs.
///
/// JSON is written with single quotes.
final class KeepingScene {
    /// A bus, with the queues that get each of its events.
    struct Flow {
        let account: AccountID
        let bus: String
        let sinks: [Sink]
    }

    struct Sink: Hashable, CustomStringConvertible {
        let account: AccountID
        let queue: String

        var arn: String { "arn:aws:sqs:us-east-1:\(account):\(queue)" }
        var url: String { "'QueueUrl':'/\(account)/\(queue)'" }
        var description: String { "\(account)/\(queue)" }
    }

    static let diskBytes = 8 << 20

    let peers: PeerScene
    private let move: AccountMoveScene
    /// It moves between the cells 0 and 1, and has a schedule and an archive.
    let mover = PeerScene.a
    /// In cell 1, with `neighbour` and `idle`. The mover and the stranger subscribe to its bus.
    let owner = PeerScene.b
    /// In cell 2.
    let stranger = PeerScene.c
    let neighbour: AccountID
    let idle: AccountID
    private(set) var subscriptions: [SubscriptionScene] = []
    private(set) var flows: [Flow] = []
    /// The cells whose disks something else has filled.
    var filledDisks: Set<Int> = []

    var accounts: [AccountID] { [mover, owner, stranger, neighbour, idle] }
    var sinks: [Sink] { flows.flatMap(\.sinks) }
    var ticks: Sink { Sink(account: mover, queue: "ticks") }

    init(seed: UInt64) throws {
        move = AccountMoveScene(seed: seed)
        peers = move.peers
        neighbour = try #require(AccountID("900000000001"))
        idle = try #require(AccountID("900000000002"))
        peers.renew(1, for: [mover, owner, neighbour, idle])
        peers.host([owner, neighbour, idle], on: 1)
        peers.claim([neighbour, idle], by: 1)
        subscriptions = [
            SubscriptionScene(peers, owner: owner, subscriber: mover),
            SubscriptionScene(peers, owner: owner, subscriber: stranger, name: "second"),
        ]
        flows = [
            Flow(
                account: owner,
                bus: "central",
                sinks: subscriptions.map { Sink(account: $0.subscriber, queue: "received") }
            ),
            Flow(account: stranger, bus: "default", sinks: [Sink(account: mover, queue: "q")]),
        ]
        try addFlow("own", of: mover, to: mover)
        try addFlow("direct", of: owner, to: stranger)
        try addFlow("work", of: neighbour, to: neighbour, hasLetterQueue: true)
        try addFlow("rare", of: idle, to: idle)
        let small = SubscriptionScene.quoted("{'detail-type':['small']}")
        let archive = "'ArchiveName':'all','EventSourceArn':'\(peers.bus(mover, "own").arn)','EventPattern':\(small)"
        try must("events:CreateArchive", archive, by: mover)
        try must("sqs:CreateQueue", "'QueueName':'ticks'", by: mover)
        try must("events:PutRule", "'Name':'noon','ScheduleExpression':'cron(0 12 * * ? *)'", by: mover)
        try must("events:PutTargets", "'Rule':'noon','Targets':[{'Id':'t','Arn':'\(ticks.arn)'}]", by: mover)
    }

    private func addFlow(_ name: String, of account: AccountID, to receiver: AccountID, hasLetterQueue: Bool = false)
        throws
    {
        let sink = Sink(account: receiver, queue: name)
        let flow = Flow(account: account, bus: name, sinks: [sink])
        flows.append(flow)
        // As Terraform sends it.
        try must(
            "sqs:CreateQueue",
            "'QueueName':'\(name)','Attributes':{'MessageRetentionPeriod':'345600'}",
            by: receiver
        )
        try #require(admit(true, to: sink))
        var more = ",'RetryPolicy':{'MaximumEventAgeInSeconds':86400,'MaximumRetryAttempts':185}"
        if hasLetterQueue {
            try must("sqs:CreateQueue", "'QueueName':'dead'", by: account)
            more += ",'DeadLetterConfig':{'Arn':'\(Sink(account: account, queue: "dead").arn)'}"
        }
        let (bus, pattern) = ("'EventBusName':'\(name)'", SubscriptionScene.quoted("{'source':['shop']}"))
        try must("events:CreateEventBus", "'Name':'\(name)'", by: account)
        try must("events:PutRule", "'Name':'all',\(bus),'EventPattern':\(pattern)", by: account)
        try must(
            "events:PutTargets",
            "'Rule':'all',\(bus),'Targets':[{'Id':'t','Arn':'\(sink.arn)'\(more)}]",
            by: account
        )
    }

    /// Lets a queue take or refuse the events of rules. Returns whether the call has succeeded.
    @discardableResult func admit(_ isAllowed: Bool, to sink: Sink) -> Bool {
        let senders = "'aws:SourceAccount':['\(sink.account)','\(owner)']"
        let policy = SubscriptionScene.policy(
            "'Effect':'\(isAllowed ? "Allow" : "Deny")','Principal':{'Service':'events.amazonaws.com'},"
                + "'Action':'sqs:SendMessage','Resource':'\(sink.arn)','Condition':{'StringEquals':{\(senders)}}"
        )
        return output("sqs:SetQueueAttributes", "\(sink.url),'Attributes':{'Policy':\(policy)}", by: sink.account)
            != nil
    }

    /// The same for the bus of a subscriber.
    @discardableResult func admit(_ isAllowed: Bool, to subscription: SubscriptionScene) -> Bool {
        let policy = SubscriptionScene.policy(
            "'Effect':'Allow','Action':'events:PutEvents','Resource':'\(subscription.inbox)\(isAllowed ? "" : "-typo")'"
        )
        let fields = "'RoleName':'receive','PolicyName':'p','PolicyDocument':\(policy)"
        return output("iam:PutRolePolicy", fields, by: subscription.subscriber) != nil
    }

    @discardableResult func setPaused(_ isPaused: Bool, _ subscription: SubscriptionScene) -> Bool {
        let rule = peers.bus(subscription.subscriber, "inbox").ruleARN("all")
        let fields = "'ResourceARN':'\(rule)','Tags':[{'Key':'busbar:paused','Value':'\(isPaused)'}]"
        return output("events:TagResource", fields, by: subscription.subscriber) != nil
    }

    func node(_ cell: Int) -> ForwardingNode? {
        guard peers.machines[cell].isRunning, let node = peers.machines[cell].node as? ForwardingNode else {
            return nil
        }
        return node.isReady ? node : nil
    }

    /// The cell that serves an account; nil while that is down, or the account moves or is suspended.
    func cell(of account: AccountID) -> Int? {
        peers.machines.indices.first { node($0)?.router.context.isPaused(account) == false }
    }

    /// What every account of a cell may store, whatever the others do (docs/reference/quotas.md).
    func reserve(in cell: Int) -> Int { Self.diskBytes / 4 / (cell == 1 ? 4 : 1) }

    /// Lets time pass, and keeps the disks and the routes up to date.
    func run(_ duration: Duration) {
        var rest = duration
        repeat {
            for (cell, machine) in peers.machines.enumerated() {
                let free = filledDisks.contains(cell) ? 0 : max(0, Self.diskBytes - machine.store.payloadBytes)
                (machine.store.faults.freeBytes, machine.store.faults.isFull) = (UInt64(free), free == 0)
            }
            if let cell = cell(of: mover) { peers.claim([mover], by: cell) }
            let step = min(rest, .seconds(2))
            peers.run(step)
            rest -= step
        } while rest > .zero
    }

    /// Begins a call as the root of an account. Returns false if no cell serves the account.
    @discardableResult
    func send(_ name: String, _ input: JSONObject, by account: AccountID, completion: @escaping (APIResult) -> Void)
        -> Bool
    {
        guard let parts = cell(of: account).flatMap(node)?.parts else { return false }
        let names = name.split(separator: ":").map(String.init)
        let operation = parts.front.services.all.first { $0.model.name == names[0] }?.model.operations[names[1]]
        #expect(operation != nil, "\(name)")
        let call = APICall(
            caller: .root(of: account),
            region: "us-east-1",
            requestID: "00000000-0000-4000-8000-000000000000",
            now: parts.router.now,
            input: input,
            endpoint: "",
            work: WorkBudget()
        )
        _ = parts.router.clock.schedule(after: .zero, for: .node) { operation?.run(call, completion) }
        return true
    }

    func call(_ name: String, _ fields: String, by account: AccountID) -> APIResult {
        let input = (try? JSONValue(parsing: Array("{\(fields)}".replacing("'", with: "\"").utf8)))?.object
        #expect(input != nil, "\(fields)")
        var result: APIResult?
        guard send(name, input ?? [:], by: account, completion: { result = $0 }) else {
            return .failure(.validation("no cell serves \(account)"))
        }
        for round in 0..<100 where result == nil { run(.milliseconds(round < 10 ? 10 : 200)) }
        return result ?? .failure(.validation("\(name) did not respond"))
    }

    /// Nil if the call has failed.
    func output(_ name: String, _ fields: String, by account: AccountID) -> JSONObject? {
        guard case .success(let output) = call(name, fields, by: account) else { return nil }
        return output ?? [:]
    }

    func must(_ name: String, _ fields: String, by account: AccountID) throws {
        _ = try call(name, fields, by: account).get()
    }

    /// Receives and deletes all messages of a queue, and returns their events.
    func consume(_ sink: Sink) -> [JSONObject] {
        var events: [JSONObject] = []
        let fields = "\(sink.url),'MaxNumberOfMessages':10"
        while let messages = output("sqs:ReceiveMessage", fields, by: sink.account)?["Messages"]?.array,
            !messages.isEmpty
        {
            var entries: [String] = []
            for (index, message) in messages.compactMap(\.object).enumerated() {
                events.append((try? JSONValue(parsing: message["Body"]?.string ?? ""))?.object ?? [:])
                entries.append("{'Id':'m\(index)','ReceiptHandle':'\(message["ReceiptHandle"]?.string ?? "")'}")
            }
            _ = output(
                "sqs:DeleteMessageBatch",
                "\(sink.url),'Entries':[\(entries.joined(separator: ","))]",
                by: sink.account
            )
        }
        return events
    }

    /// Redrives the letters that an account finds, as far as there is room. Returns what has stayed in the way.
    func redrive(as account: AccountID) -> [String] {
        let listed = output("inspect:ListDeadLetterQueues", "", by: account)
        let queues = ["queues", "keptQueues"].flatMap { listed?[$0]?.array ?? [] }.compactMap {
            $0.object?["queue"]?.string
        }
        var calls = queues.map { ("inspect:RedriveDeadLetters", "'queue':'\($0)'") }
        for subscription in subscriptions where subscription.subscriber == account {
            calls.append(("inspect:RedriveSubscriptionLetters", "'rule':'\(subscription.rule)'"))
        }
        return calls.compactMap { name, fields in
            var place = ""
            for _ in 0..<200 {
                let result = call(name, fields + place, by: account)
                guard case .success(let page?) = result, page["wait"]?.string == nil else {
                    return "\(fields): \(result)"
                }
                if page["isLast"]?.bool == true { return nil }
                place = ",'after':'\(page["cursor"]?.string ?? "")','end':'\(page["end"]?.string ?? "")'"
            }
            return "\(fields): the pages do not end"
        }
    }
}
