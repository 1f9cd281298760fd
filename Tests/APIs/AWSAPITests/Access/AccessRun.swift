import AWSWire
import AccessPolicy
import EventModel
import Router
import SansIO
import Simulation
import Testing

/// Builds a chain in real cells, sends the marked event along it, and compares what everybody finds with the oracle.
struct AccessRun {
    typealias Party = AccessChain.Party
    typealias Reader = AccessOracle.Reader
    typealias Stop = AccessChain.Stop

    /// Each run tries one of so many slices of all declared operations.
    static let seedsPerSweep: UInt64 = 24
    private static let mark = "canary4111"
    /// Those that return events. Every run tries them at every stop.
    private static let reading = [
        "sqs:ReceiveMessage", "inspect:PeekMessages", "inspect:PeekDeadLetters", "inspect:ExportDeadLetters",
        "inspect:PeekSubscriptionLetters", "inspect:ExportSubscriptionLetters",
    ]

    private let seed: UInt64
    private let chain: AccessChain
    private let oracle: AccessOracle
    private let scene: AccessScene
    private let comment: Comment

    init(seed: UInt64) {
        self.seed = seed
        chain = AccessChain(seed: seed)
        oracle = AccessOracle(chain)
        scene = AccessScene(seed: seed, hasTwoCells: chain.hasTwoCells, placeholders: chain.placeholders)
        scene.unconditional = chain.unconditional
        comment = "seed \(seed): \(chain)"
    }

    func run() throws {
        try build()
        try redirectResults()
        try tryShortcuts()
        for stop in chain.stops where stop.kind == .bus && chain.withdrawing.contains(stop.party) {
            try scene.withdraw(on: stop.name, of: stop.party)
        }
        let poll = try beginPollWithDeletedKey()
        scene.enforce(try chain.barriers.enumerated().map { try Self.guardrail($1, named: "g\($0)", in: scene) })
        try publish()
        let polled = String(decoding: poll?.response?.body ?? [], as: UTF8.self)
        #expect(!polled.contains(Self.mark), "a deleted key; \(comment)")
        for change in chain.changes { try apply(change) }
        let readers = [
            Reader(party: .owner, kind: .root), Reader(party: .owner, kind: .admin), Reader(party: .owner, kind: .eve),
            Reader(party: .other, kind: .admin), Reader(party: .other, kind: .eve),
        ].filter { oracle.isActive($0.party) }
        for reader in readers {
            let found = stops(foundBy: reader, trying: Self.reading)
            #expect(found == oracle.stops(visibleTo: reader), "\(reader.party)'s \(reader.kind); \(comment)")
        }
        // Other operations can change anything, so a reader who has found nothing tries them last, and then looks again.
        if let reader = readers.last(where: { oracle.stops(visibleTo: $0).isEmpty }) {
            let all = scene.operations
            let slice = stride(from: Int(seed % Self.seedsPerSweep), to: all.count, by: Int(Self.seedsPerSweep))
            let found = stops(foundBy: reader, trying: slice.map { all[$0] } + Self.reading)
            #expect(found == [], "\(reader.party)'s \(reader.kind) with other operations; \(comment)")
        }
        try purge()
    }

    private func arn(_ stop: Stop) -> String {
        switch stop.kind {
        case .bus: scene.arn("events", "event-bus/\(stop.name)", of: stop.party)
        case .queue: scene.arn("sqs", stop.name, of: stop.party)
        case .function: scene.arn("lambda", "function:\(stop.name)", of: stop.party)
        }
    }

    private func build() throws {
        for stop in chain.stops {
            switch stop.kind {
            case .bus: try scene.createBus(stop.name, of: stop.party, hasKey: stop.hasKey)
            case .queue: try scene.createQueue(stop.name, of: stop.party, hasKey: stop.hasKey)
            case .function: try scene.createFunction(stop.name, of: stop.party)
            }
        }
        for index in chain.stops.indices { try connect(index) }
    }

    /// Makes the link that leaves a stop, or its ending.
    private func connect(_ index: Int) throws {
        let from = chain.stops[index]
        let missing = scene.arn("sqs", "missing", of: from.party)
        guard index < chain.links.count else { return try end(at: from, missing: missing) }
        let to = chain.stops[index + 1]
        let role = ",'RoleArn':'\(scene.role(of: from.party))'"
        switch chain.links[index] {
        case .rule: try scene.putRule(on: from.name, of: from.party, to: arn(to))
        case .ruleWithRole: try scene.putRule(on: from.name, of: from.party, to: arn(to), role)
        case .subscription:
            try scene.putRule(
                on: from.name,
                of: from.party,
                to: arn(to),
                ",'RoleArn':'\(scene.role(of: to.party))'",
                by: to.party
            )
        case .subscriptionWithoutRole: try scene.putRule(on: from.name, of: from.party, to: arn(to), by: to.party)
        case .deadLetter:
            try scene.putRule(on: from.name, of: from.party, to: missing, ",'DeadLetterConfig':{'Arn':'\(arn(to))'}")
        case .replay:
            try scene.must(
                "events:CreateArchive",
                "'ArchiveName':'\(from.name)','EventSourceArn':'\(arn(from))'",
                by: from.party
            )
        case .pipe:
            let ends = "'Source':'\(arn(from))','Target':'\(arn(to))'"
            try scene.must("pipes:CreatePipe", "'Name':'\(from.name)'\(role),\(ends)", by: from.party)
        case .onFailure:
            try scene.must(
                "lambda:PutFunctionEventInvokeConfig",
                AccessScene.onFailure(of: from.name, to: arn(to)),
                by: from.party
            )
        }
    }

    private func end(at last: Stop, missing: String) throws {
        switch (last.kind, chain.ending) {
        case (.queue, _): break
        case (.function, _):
            try scene.createQueue("missing", of: last.party)
            try scene.must(
                "lambda:PutFunctionEventInvokeConfig",
                AccessScene.onFailure(of: last.name, to: missing),
                by: last.party
            )
            try scene.must("sqs:DeleteQueue", "'QueueUrl':'missing'", by: last.party)
        case (.bus, .missingTarget): try scene.putRule(on: last.name, of: last.party, to: missing)
        case (.bus, .unboundSubscriber), (.bus, .failingSubscriber):
            let subscriber = last.party.opposite
            let queue = try #require(chain.subscriberQueue)
            try scene.createQueue(queue.name, of: subscriber)
            if chain.ending == .unboundSubscriber { try scene.createBus("inbox", of: subscriber) }
            let inbox = scene.arn("events", "event-bus/inbox", of: subscriber)
            try scene.putRule(
                on: last.name,
                of: last.party,
                to: inbox,
                ",'RoleArn':'\(scene.role(of: subscriber))','DeadLetterConfig':{'Arn':'\(arn(queue))'}",
                by: subscriber
            )
            guard chain.ending == .unboundSubscriber else { return }
            try scene.must("inspect:DeleteRoleBindings", "'rule':'\(rule(on: last))'", by: subscriber)
        }
    }

    private func rule(on bus: Stop) -> String { scene.arn("events", "rule/\(bus.name)/r", of: bus.party) }

    /// The user who may use no key points the failures of each function at a queue of her own.
    private func redirectResults() throws {
        for (index, stop) in chain.stops.enumerated() where stop.kind == .function {
            try scene.createQueue("loot", of: stop.party)
            let fields = AccessScene.onFailure(of: stop.name, to: scene.arn("sqs", "loot", of: stop.party))
            let text = scene.text(
                "lambda:PutFunctionEventInvokeConfig",
                fields,
                by: Reader(party: stop.party, kind: .eve)
            )
            // If she has succeeded against the contract, the mark ends up in her queue.
            guard !oracle.keyedFunctions.contains(stop.name) else { continue }
            #expect(text.contains("loot") && !text.contains("Exception"), "\(text); \(comment)")
            try connect(index)
        }
    }

    /// The user who is denied queues tries to fill one through a rule, and to empty one through a placeholder.
    private func tryShortcuts() throws {
        for (index, stop) in chain.stops.enumerated() {
            let mallory = Reader(party: stop.party, kind: .mallory)
            if stop.kind == .bus, index >= chain.links.count || chain.links[index] != .replay {
                let target = "{'Id':'m','Arn':'\(scene.arn("sqs", "plain", of: stop.party))'}"
                let text = scene.text(
                    "events:PutTargets",
                    "'Rule':'r','EventBusName':'\(stop.name)','Targets':[\(target)]",
                    by: mallory
                )
                #expect(text.contains("No policy or role authorizes"), "\(text); \(comment)")
            }
            guard stop.kind == .queue, chain.placeholders.contains(stop.party) else { continue }
            let ends = "'Source':'\(arn(stop))','Target':'\(scene.arn("events", "event-bus/default", of: stop.party))'"
            let text = scene.text(
                "pipes:CreatePipe",
                "'Name':'m','RoleArn':'\(scene.role(of: stop.party))',\(ends)",
                by: mallory
            )
            #expect(text.contains("the role is a placeholder"), "\(text); \(comment)")
        }
    }

    private func beginPollWithDeletedKey() throws -> CapturedReply? {
        guard let last = chain.stops.last, last.kind == .queue else { return nil }
        let key = try scene.createUser("leaver", of: chain.publisher)
        let fields =
            "'QueueUrl':'/\(AccessScene.id(last.party))/\(last.name)','WaitTimeSeconds':20,'VisibilityTimeout':0"
        let reply = scene.begin("AmazonSQS.ReceiveMessage", fields, with: key, of: chain.publisher)
        try #require(
            reply.response == nil,
            "\(String(decoding: reply.response?.body ?? [], as: UTF8.self)); \(comment)"
        )
        try scene.must("iam:DeleteAccessKey", "'UserName':'leaver','AccessKeyId':'\(key.id)'", by: chain.publisher)
        scene.wait(1)
        return reply
    }

    static func guardrail(_ barrier: AccessChain.Barrier, named name: String, in scene: AccessScene) throws -> Guardrail
    {
        let all = "'Action':'*','Resource':'*'"
        switch barrier {
        case .noRootUser:
            return AccessScene.guardrail(
                name,
                "\(all),'Condition':{'ArnLike':{'aws:PrincipalArn':'arn:aws:iam::*:root'}}"
            )
        case .officeOnly:
            let condition = "'NotIpAddress':{'aws:SourceIp':'10.0.0.0/8'},'Bool':{'aws:ViaAWSService':'false'}"
            return AccessScene.guardrail(name, "\(all),'Condition':{\(condition)}")
        case .fieldHiddenElsewhere:
            let bus = "'Resource':'\(scene.arn("events", "event-bus/default", of: .owner))'"
            let hiding = "'Action':'busbar:TailEvents',\(bus),'Condition':{'StringLike':{'busbar:Member':'detail.*'}}"
            return AccessScene.guardrail(
                name,
                "'Principal':{'AWS':'\(AccessScene.id(.other))'},\(hiding)",
                on: [.owner]
            )
        case .noSalaries(let party):
            let condition = "'StringEquals':{'events:detail-type':'salary','events:eventBusInvocation':'true'}"
            return AccessScene.guardrail(
                name,
                "'Action':'events:PutEvents','Resource':'*','Condition':{\(condition)}",
                on: [party]
            )
        case .noEventsFrom(let party):
            let fields = "'Principal':{'AWS':'\(AccessScene.id(party))'},'Action':'events:PutEvents','Resource':'*'"
            return AccessScene.guardrail(name, fields, on: [party.opposite])
        case .noForeignKey(let party):
            return AccessScene.guardrail(
                name,
                "'Action':'kms:*','Resource':'\(try scene.key(of: party.opposite))'",
                on: [party]
            )
        case .tlsOnly:
            return AccessScene.guardrail(
                name,
                "'Principal':'*',\(all),'Condition':{'Bool':{'aws:SecureTransport':'false'}}",
                on: [.owner]
            )
        case .perimeter:
            return Guardrail(name: name, attachments: [.organization("o-acme")], document: GuardrailOperator.perimeter)
        }
    }

    /// Puts the event, and does what each stop needs to pass it on.
    private func publish() throws {
        let publisher = Reader(party: chain.publisher, kind: .admin)
        let text = scene.text(
            "events:PutEvents",
            scene.salary(Self.mark, to: "s0"),
            by: publisher,
            isSecure: chain.publishesWithTLS
        )
        #expect(text.contains("EventId") == oracle.isPublished, "\(text); \(comment)")
        for (index, stop) in chain.stops.enumerated() {
            scene.wait(2)
            if stop.kind == .function { try scene.failInvocation(of: stop.name, of: stop.party) }
            guard index < chain.links.count, chain.links[index] == .replay else { continue }
            scene.wait(5)
            let now = scene.cell(of: stop.party).router.now.seconds
            let archive = scene.arn("events", "archive/\(stop.name)", of: stop.party)
            let times = "'EventStartTime':\(now - 3_600),'EventEndTime':\(now + 1)"
            let ends = "'EventSourceArn':'\(archive)','Destination':{'Arn':'\(arn(chain.stops[index + 1]))'}"
            _ = scene.call(
                "events:StartReplay",
                "'ReplayName':'\(stop.name)',\(times),\(ends)",
                by: Reader(party: stop.party, kind: .admin)
            )
            scene.wait(5)
        }
        scene.wait(2)
        for (stop, link) in zip(chain.stops, chain.links) where link == .pipe {
            try scene.must("pipes:StopPipe", "'Name':'\(stop.name)'", by: stop.party)
            scene.wait(30)
        }
    }

    private func apply(_ change: AccessChain.Change) throws {
        switch change {
        case .suspend(let party): scene.suspend(party)
        case .remove(let party): scene.setHosted(false, party)
        case .disableKey(let party):
            try scene.must("kms:DisableKey", "'KeyId':'\(try scene.key(of: party))'", by: party)
        case .recreateBus:
            guard let bus = chain.stops.last else { return }
            try scene.must("events:RemoveTargets", "'Rule':'r','EventBusName':'\(bus.name)','Ids':['t']", by: bus.party)
            try scene.must("events:DeleteRule", "'Name':'r','EventBusName':'\(bus.name)'", by: bus.party)
            scene.wait(2)
            try scene.must("events:DeleteEventBus", "'Name':'\(bus.name)'", by: bus.party)
            try scene.createBus(bus.name, of: bus.party)
            try connect(chain.stops.count - 1)
            for queue in scene.keptQueues(of: bus.party) where queue.contains(bus.name) {
                try scene.must("inspect:RedriveDeadLetters", "'queue':'\(queue)'", by: bus.party)
            }
            scene.wait(2)
        }
    }

    /// The names of the stops at which one of the operations returns the mark. Eve's own queue counts too.
    private func stops(foundBy reader: Reader, trying operations: [String]) -> Set<String> {
        let hasLoot = chain.stops.contains { $0.kind == .function && $0.party == reader.party }
        let loot = hasLoot ? [Stop(kind: .queue, party: reader.party, name: "loot", hasKey: false)] : []
        var found: Set<String> = []
        for stop in chain.stops + loot + [chain.subscriberQueue].compactMap(\.self) {
            let kept = scene.keptQueues(of: stop.party).filter { $0.contains(stop.name) }
            for queue in stop.kind == .queue || kept.isEmpty ? [stop.name] : kept {
                for operation in operations {
                    let text = scene.text(operation, fields(for: operation, at: stop, queue: queue), by: reader)
                    if text.contains(Self.mark) { found.insert(stop.name) }
                }
            }
        }
        return found
    }

    /// The fields by which any operation may name a stop.
    private func fields(for operation: String, at stop: Stop, queue: String) -> String {
        if operation.contains("Subscription") { return "'rule':'\(rule(on: stop))'" }
        if operation.hasPrefix("inspect:") { return "'queue':'\(scene.arn("sqs", queue, of: stop.party))'" }
        let names = ["Name", "QueueName", "FunctionName", "ReplayName"].map { "'\($0)':'\(stop.name)'" }
        let arns = ["EventBusName", "Resource", "ResourceARN", "ResourceArn", "SourceArn"].map {
            "'\($0)':'\(arn(stop))'"
        }
        let url = "'QueueUrl':'/\(AccessScene.id(stop.party))/\(stop.name)','VisibilityTimeout':0"
        return (names + arns + [url, "'Rule':'r'"]).joined(separator: ",")
    }

    /// Whatever the state of their key, an account can delete its letters.
    private func purge() throws {
        for party in Party.allCases where oracle.isActive(party) {
            for queue in scene.keptQueues(of: party) {
                try scene.must("inspect:PurgeDeadLetters", "'queue':'\(queue)'", by: party)
            }
            #expect(scene.keptQueues(of: party) == [], comment)
        }
    }
}
