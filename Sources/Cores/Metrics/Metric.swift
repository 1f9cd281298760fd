/// A metric of CloudWatch that Busbar has (spec: patterns §9, control §14).
///
/// The number of a metric is in stored rows: it stays, and no other metric ever gets it. The upper bits are the family, whose
/// metrics have a ``Tally`` in common.
public enum Metric: UInt8, CaseIterable, Sendable {
    case matchedEvents = 0
    case triggeredRules = 1
    case invocationsCreated = 2
    case invocationAttempts = 3
    case successfulInvocationAttempts = 4
    case retryInvocationAttempts = 5
    case invocations = 6
    case failedInvocations = 7
    case throttledRules = 8
    case invocationsSentToDLQ = 9
    case invocationsFailedToBeSentToDLQ = 10
    case startLatency = 11
    case completeLatency = 12
    case successLatency = 13
    case deadLetterInvocations = 14
    case receivedEvents = 15
    case putEventsCalls = 16
    case putEventsSuccesses = 17
    case putEventsFailures = 18
    case putEventsThrottled = 19
    case putEventsEntries = 20
    case putEventsFailedEntries = 21
    case putEventsLatency = 22
    case putEventsSize = 23
    case partnerCalls = 24
    case partnerSuccesses = 25
    case partnerFailures = 26
    case partnerThrottled = 27
    case partnerEntries = 28
    case partnerFailedEntries = 29
    case partnerLatency = 30

    case messagesSent = 32
    case messagesReceived = 33
    case messagesDeleted = 34
    case emptyReceives = 35
    case sentMessageSize = 36
    case messagesVisible = 37
    case messagesNotVisible = 38
    case messagesDelayed = 39
    case ageOfOldestMessage = 40
    case messagesReceivedAgain = 62

    case scheduleAttempts = 64
    case scheduleErrors = 65
    case scheduleErrorsThrottled = 66
    case scheduleThrottles = 67
    case scheduleDropped = 68
    case scheduleSentToDLQ = 69
    case scheduleFailedToBeSentToDLQ = 70

    // These use slots that queues do not, because ``MetricDirectory`` stores their subjects as queues.
    case mappingPolled = 112
    case mappingFiltered = 113
    case mappingInvoked = 114
    case mappingFailed = 115
    case mappingDeleted = 116

    case pipeEvents = 144
    case pipeFiltered = 145
    case pipeFailed = 146
    case pipePartiallyFailed = 147
    case pipeDuration = 148

    case publishCalls = 169
    case publishSuccesses = 170
    case publishFailures = 171
    case publishThrottled = 172
    case publishEntries = 173
    case publishFailedEntries = 174
    case publishBytes = 175
    case filterEvaluated = 176
    case filterMatched = 177
    case subscriberAttempts = 178
    case subscriberInvocations = 179
    case subscriberRetries = 180
    case subscriberDelivered = 181
    case subscriberBytes = 182
    case subscriberTransformFailures = 183
    case subscriberSentToDLQ = 184
    case subscriberFailedToBeSentToDLQ = 185
    case subscriberDropped = 186
    case subscriberStartLatency = 187
    case subscriberEndLatency = 188
    case subscriberBacklogAge = 189

    case backlog = 201
    case backlogAge = 202
    case webhookAttempts = 203
    case webhookFailures = 204
    case webhookLatency = 205

    /// The metrics of a family at most.
    static let familySize = 32

    /// The number of the family.
    var family: UInt8 { rawValue / UInt8(Self.familySize) }

    /// The place of the metric in its family.
    var slot: Int { Int(rawValue) % Self.familySize }

    /// The metric with a name of CloudWatch; nil if Busbar does not have it.
    public static func named(_ name: String, in namespace: String) -> Metric? { byName["\(namespace) \(name)"] }

    private static let byName = Dictionary(
        uniqueKeysWithValues: allCases.map { ("\($0.namespace) \($0.declaration.name)", $0) }
    )

    /// The namespace of CloudWatch.
    public var namespace: String {
        switch family {
        case 0: "AWS/Events"
        case 1: "AWS/SQS"
        case 2: "AWS/Scheduler"
        case 3: "AWS/Lambda"
        case 4: "AWS/EventBridge/Pipes"
        case 5: "AWS/EventsV2"
        default: "Busbar"
        }
    }

    /// The name, the unit and the meaning. The labels are all dimensions that the metric can have.
    public var declaration: SeriesDeclaration { row.declaration }

    /// What the metric exists for: each has its own combination of dimensions.
    public var subjects: [MetricSubject.Kind] { row.subjects }

    private var row: Row { Self.rows[Int(rawValue)] }

    private struct Row {
        var declaration: SeriesDeclaration
        var subjects: [MetricSubject.Kind]
    }

    /// By the number of the metric.
    private static let rows: [Row] = {
        let last = allCases.map(\.rawValue).max() ?? 0
        return (0...last).map { number in
            guard let metric = Metric(rawValue: number) else {
                return Row(declaration: SeriesDeclaration("", .counter, ""), subjects: [])
            }
            var (declaration, subjects) = metric.declared
            declaration.labels = subjects.flatMap(\.dimensionNames).reduce(into: []) { names, name in
                if !names.contains(name) { names.append(name) }
            }
            return Row(declaration: declaration, subjects: subjects)
        }
    }()
}
