import Testing

/// One way to cause an effect on one kind of destination, and the kind of policy that has the Deny.
struct EffectRoute: CustomTestStringConvertible {
    enum Cause: CaseIterable {
        case call, sessionCall, ruleWithRole, ruleWithoutRole, schedule, universalTarget
        case pipeSource, pipeEnrichment, pipeTarget, mapping, replay, move, moveBack, redrive

        var destinations: [Destination] {
            switch self {
            case .call, .sessionCall: [.queue, .key, .bus, .function]
            case .ruleWithRole: [.queue, .key, .bus, .function, .endpoint, .broker, .external, .role]
            // The policy of a function cannot have a Deny, and the other kinds have no policy here.
            case .ruleWithoutRole: [.queue, .key, .bus, .deadLetterQueue]
            case .schedule: [.queue, .key, .bus, .function, .broker, .external, .deadLetterQueue, .role]
            case .universalTarget: [.queue, .key, .bus, .function, .external, .role]
            case .pipeSource, .mapping: [.source, .role]
            case .pipeEnrichment: [.function, .endpoint]
            case .pipeTarget: [.queue, .key, .bus, .function, .endpoint, .broker, .external]
            case .replay: [.bus]
            case .move: [.queue, .key, .source]
            case .moveBack: [.queue, .key]
            case .redrive: [.queue, .key, .bus, .function, .endpoint, .broker, .external, .role]
            }
        }
    }

    /// What the Deny protects. `key` is that of a queue, `source` a queue that is read, and `role` the role that a service assumes.
    enum Destination {
        case queue, key, bus, function, endpoint, broker, external, deadLetterQueue, source, role

        var action: String {
            switch self {
            case .queue, .deadLetterQueue: "sqs:SendMessage"
            case .key: "kms:GenerateDataKey"
            case .bus: "events:PutEvents"
            case .function: "lambda:InvokeFunction"
            case .endpoint, .broker: "events:InvokeApiDestination"
            case .external: "sns:Publish"
            case .source: "sqs:ReceiveMessage"
            case .role: "sts:AssumeRole"
            }
        }
    }

    /// The names of the manual.
    enum Way: String {
        case call, session, rule, service, forwarding, schedule, pipe, poller, replay, move, redrive, trust
    }

    let cause: Cause
    let destination: Destination
    let isResourcePolicy: Bool

    static let all = Cause.allCases.flatMap { cause in
        cause.destinations.flatMap { destination in
            [false, true].map { EffectRoute(cause: cause, destination: destination, isResourcePolicy: $0) }
        }
    }.filter(\.hasPolicy)

    var testDescription: String { "\(cause) to \(destination), \(isResourcePolicy ? "resource" : "identity") policy" }

    var way: Way {
        if destination == .role { return .trust }
        return switch cause {
        case .call: .call
        case .sessionCall: .session
        case .ruleWithRole: .rule
        case .ruleWithoutRole: destination == .bus ? .forwarding : .service
        case .schedule, .universalTarget: .schedule
        case .pipeSource, .mapping: .poller
        case .pipeEnrichment, .pipeTarget: .pipe
        case .replay: .replay
        case .move, .moveBack: .move
        case .redrive: .redrive
        }
    }

    var isByUser: Bool { way == .call || way == .move }
    var isByRoot: Bool { way == .forwarding || way == .replay }
    var isByService: Bool { way == .service || way == .trust }

    private var hasPolicy: Bool {
        isResourcePolicy
            ? ![.function, .endpoint, .broker, .external].contains(destination) : !isByRoot && !isByService
    }
}
