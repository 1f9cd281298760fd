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
            .queue: DeclaredAction("sqs:SendMessage", on: ["queue"], keys: CausedAction.sourceKeys),
            .topic: DeclaredAction("sns:Publish", on: ["topic"], keys: CausedAction.sourceKeys),
            .bus: DeclaredAction("events:PutEvents", on: ["event-bus"], keys: CausedAction.sourceKeys),
            .function: DeclaredAction("lambda:InvokeFunction", on: ["function"], keys: CausedAction.sourceKeys),
            .stateMachine: DeclaredAction("states:StartExecution", on: ["statemachine"], keys: CausedAction.sourceKeys),
            .stream: DeclaredAction("kinesis:PutRecord", on: ["stream"], keys: CausedAction.sourceKeys),
            .firehose: DeclaredAction("firehose:PutRecord", on: ["deliverystream"], keys: CausedAction.sourceKeys),
            .logGroup: DeclaredAction("logs:PutLogEvents", on: ["log-stream"], keys: CausedAction.sourceKeys),
            .endpoint: DeclaredAction(
                "events:InvokeApiDestination",
                on: ["api-destination", "mqtt-destination"],
                keys: CausedAction.sourceKeys
            ),
        ]
    }

    /// What the role of a pipe may do.
    static var roleActions: [DeclaredAction] { reading + sending.values.sorted { $0.name < $1.name } }

    var start: DeclaredOperation {
        let operation = onPipe("StartPipe", "POST", "/start").checking(.passRole, step: checkStart)
        return Self.roleActions.reduce(operation) { $0.checking($1) }
            .run { [self] request, respond in
                modify(request.address, respond) { [router] in
                    if $0.state != .running { $0.change(to: .starting, at: router.now) }
                }
            }
    }

    private func checkStart(_ request: Request<ResourceKey, Void>) throws(AWSError) {
        let (key, access) = (request.address, request.access)
        let pipe = try existing(key)
        try checkStoredLog(of: pipe, at: key, access)
        // The target gets the templates and parameters, which are under the key.
        try access.requireCausing(
            keyUse: CausedAction.KeyUse(to: .receive, key: pipe.boundKey, for: .pipe(key.pipeARN), in: router.keys)
        )
        try checkUse(ofRoleOf: pipe, at: key, hasNewEnds: false, access)
    }

    /// Checks a caller who does not pass the role. `hasNewEnds` tells that it gives a placeholder another enrichment or target.
    func checkUse(ofRoleOf pipe: Pipe, at key: ResourceKey, hasNewEnds: Bool, _ access: CallAuthorizer) throws(AWSError)
    {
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
                let isReading: Bool = arn == pipe.source
                var caused: CausedAction = CausedAction(action.name, on: resource, for: isReading ? nil : key.pipeARN)
                if action.name == Initiator.action { caused.events = [pipes.events(of: pipe, at: key)] }
                caused = caused.usingKey(to: isReading ? .receive : .send, in: router.keys)
                try access.requireCausing(caused, isNewForPlaceholder: hasNewEnds)
            }
        }
    }
}
