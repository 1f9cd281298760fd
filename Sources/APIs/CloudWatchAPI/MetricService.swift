import AWSWire
import Authorization
import Router
import StorePorts

/// The operations of CloudWatch that read metrics (spec: control §14). Callers see the metrics of their own account.
public final class MetricService: APIService {
    let metrics: MetricStore
    private let access: any AccessDecider

    /// Creates the service.
    public init(router: EventRouter) {
        metrics = router.metrics
        access = router.decider
    }

    private static let protocols: [WireProtocol] = [
        .json(version: "1.0", targetPrefix: "GraniteServiceVersion20100801", isQueryCompatible: true),
        .query(
            // Each of 500 queries may have 30 dimensions.
            QueryProtocol(namespace: "http://monitoring.amazonaws.com/doc/2010-08-01/", maximumFields: 40_000)
        ),
        .cbor,
    ]

    /// The names and protocols of the service, without its operations.
    public static var outline: ServiceModel {
        ServiceModel(name: "cloudwatch", signingName: "monitoring", protocols: protocols)
    }

    /// The service as data.
    public var model: ServiceModel {
        let operations: [String: ServiceOperation] = [
            "GetMetricStatistics": operation(
                getMetricStatistics,
                input: [.dimensions, .start, .end, .period, .texts("Statistics"), .texts("ExtendedStatistics")],
                output: [WireMember("Datapoints", .list(.structure(WireMember.datapoint), isFlattened: false))]
            ),
            "GetMetricData": operation(
                getMetricData,
                input: [
                    WireMember("MetricDataQueries", .list(.structure(WireMember.query), isFlattened: false)),
                    .start,
                    .end, WireMember("MaxDatapoints", .literal), WireMember("LabelOptions", .structure([])),
                ],
                output: [WireMember("MetricDataResults", .list(.structure(WireMember.result), isFlattened: false))]
            ),
            "ListMetrics": operation(
                listMetrics,
                input: [.dimensions, WireMember("IncludeLinkedAccounts", .literal)],
                output: [WireMember("Metrics", .list(.structure([.dimensions]), isFlattened: false))]
            ),
        ]
        return Self.outline.serving(operations, ignoring: IgnoredField.metrics)
    }

    /// Makes an operation that runs only if the caller's policies allow it (spec: control §8.4).
    private func operation(
        _ body: @escaping (APICall, @escaping (APIResult) -> Void) throws(AWSError) -> Void,
        input: [WireMember],
        output: [WireMember]
    ) -> ServiceOperation {
        ServiceOperation(input: input, output: output) { call, answer in
            do throws(AWSError) {
                try body(call, answer)
            } catch {
                answer(.failure(error))
            }
        }
    }

    /// Refuses unless the caller's own policies allow `action`, which has no resource.
    func authorise(_ call: APICall, _ action: String) throws(AWSError) {
        let request = AccessRequest(
            subject: call.caller.subject,
            action: "cloudwatch:\(action)",
            resource: call.anyResource,
            context: call.conditionContext
        )
        if case .denied(let text) = access.decide(request) { throw AWSError(.metricAccessDenied, text) }
    }

    /// The error for a failure of the store.
    static func error(_ failure: StoreError) -> AWSError { AWSError(.metricFailure, failure.reason) }
}

/// The members that forms, XML or CBOR write in a form of their own.
extension WireMember {
    fileprivate static let dimensions = WireMember("Dimensions", .list(.structure([]), isFlattened: false))
    fileprivate static let start = WireMember("StartTime", .time)
    fileprivate static let end = WireMember("EndTime", .time)
    fileprivate static let period = WireMember("Period", .literal)

    fileprivate static func texts(_ name: String) -> WireMember { WireMember(name, .list(.text, isFlattened: false)) }

    fileprivate static let datapoint = [
        WireMember("Timestamp", .time), WireMember("ExtendedStatistics", .map(.text, isFlattened: false)),
    ]
    fileprivate static let query = [
        WireMember("MetricStat", .structure([WireMember("Metric", .structure([dimensions])), period])), period,
        WireMember("ReturnData", .literal),
    ]
    fileprivate static let result = [
        WireMember("Timestamps", .list(.time, isFlattened: false)), texts("Values"),
        WireMember("Messages", .list(.structure([]), isFlattened: false)),
    ]
}
