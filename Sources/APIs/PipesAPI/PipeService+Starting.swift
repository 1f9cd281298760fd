import AWSWire
import Authorization
import EventModel
import KeyManagement
import Pipes
import Queues
import Router
import ServiceKit

/// StartPipe puts a stored role to use without passing it.
extension PipeService {
    private static let reading: [DeclaredAction] = ["sqs:ReceiveMessage", "sqs:DeleteMessage"].map {
        DeclaredAction($0, on: ["queue"])
    }
    private static var sending: [Destination: DeclaredAction] {
        [
            .queue: DeclaredAction("sqs:SendMessage", on: ["queue"]),
            .topic: DeclaredAction("sns:Publish", on: ["topic"]),
            .bus: DeclaredAction("events:PutEvents", on: ["event-bus"]),
            .function: DeclaredAction("lambda:InvokeFunction", on: ["function"]),
            .stateMachine: DeclaredAction("states:StartExecution", on: ["statemachine"]),
            .stream: DeclaredAction("kinesis:PutRecord", on: ["stream"]),
            .firehose: DeclaredAction("firehose:PutRecord", on: ["deliverystream"]),
            .logGroup: DeclaredAction("logs:PutLogEvents", on: ["log-stream"]),
            .endpoint: DeclaredAction("events:InvokeApiDestination", on: ["api-destination", "mqtt-destination"]),
        ]
    }

    var start: DeclaredOperation {
        let operation = onPipe("StartPipe", "POST", "/start").checking(.passRole, step: checkStart)
        return (Self.reading + Self.sending.values.sorted { $0.name < $1.name }).reduce(operation) { $0.checking($1) }
            .run { [self] request, respond in
                modify(request.address, respond) { [router] in
                    if $0.state != .running { $0.change(to: .starting, at: router.now) }
                }
            }
    }

    private func checkStart(_ request: Request<ResourceKey, Void>) throws(AWSError) {
        let (key, access) = (request.address, request.access)
        let pipe = try existing(key)
        let role = router.resources.resource(named: pipe.role, caller: key.account, region: key.region)
        var effects = Self.reading.map { ($0, pipe.source) }
        for case let arn? in [pipe.enrichment, pipe.target] {
            let kind = Destination(arn)
            if let action = Self.sending[kind == .broker ? .endpoint : kind] { effects.append((action, arn)) }
        }
        try access.requireUse(of: role, by: ServicePrincipal.pipes, for: key.pipeARN) { () throws(AWSError) in
            for (action, arn) in effects {
                let found = router.resources.resource(named: arn.description, caller: key.account, region: key.region)
                let resource = router.context.isRemote(found.account) ? found.inRemoteCell : found
                try access.require(action.name, on: resource, needsAllow: false)
                if action.name == Initiator.action {
                    try access.requireCausing(pipes.events(of: pipe, at: key), on: resource)
                }
                guard let queue = QueueKey(arn) else { continue }
                try access.requireKey(of: queue, arn == pipe.source ? .receive : .send, in: router.keys)
            }
        }
    }
}
