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
        .cbor(),
    ]

    /// The names and protocols of the service, without its operations.
    public static var outline: ServiceModel {
        var model = ServiceModel(name: "cloudwatch", signingName: "monitoring", protocols: protocols)
        model.accessDenied = .metricAccessDenied
        return model
    }

    /// The service as data.
    public var model: ServiceModel {
        Self.outline.serving([statisticsOperation, dataOperation, listOperation], decider: access)
    }

    /// The error for a failure of the store.
    static func error(_ failure: StoreError) -> AWSError { AWSError(.metricFailure, failure.reason) }
}

/// The members that forms, XML or CBOR write in a form of their own.
extension WireMember {
    static let dimensions = WireMember("Dimensions", .list(.structure([]), isFlattened: false))
    static let start = WireMember("StartTime", .time)
    static let end = WireMember("EndTime", .time)
    static let period = WireMember("Period", .literal)

    static func texts(_ name: String) -> WireMember { WireMember(name, .list(.text, isFlattened: false)) }

    static let datapoint = [
        WireMember("Timestamp", .time), WireMember("ExtendedStatistics", .map(.text, isFlattened: false)),
    ]
    static let query = [
        WireMember("MetricStat", .structure([WireMember("Metric", .structure([dimensions])), period])), period,
        WireMember("ReturnData", .literal),
    ]
    static let result = [
        WireMember("Timestamps", .list(.time, isFlattened: false)), texts("Values"),
        WireMember("Messages", .list(.structure([]), isFlattened: false)),
    ]
}
