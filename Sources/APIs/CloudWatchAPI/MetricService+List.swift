import AWSWire
import EventModel
import Metrics
import Router
import SansIO

extension MetricService {
    private static let metricsPerPage = 500

    func listMetrics(_ call: APICall, _ answer: @escaping (APIResult) -> Void) throws(AWSError) {
        try authorise(call, "ListMetrics")
        let input = MetricInput(call.input)
        let filter = try MetricFilter(input, of: call)
        let skipped = try MetricPage.skipped(input)
        metrics.subjects(of: call.caller.account, region: call.region) { result in
            answer(
                result.mapError(Self.error).map { subjects in
                    var found: [JSONValue] = []
                    var seen = 0
                    for subject in subjects where filter.matches(subject) {
                        for metric in Metric.allCases where subject.entry.has(metric) && filter.matches(metric) {
                            seen += 1
                            guard seen > skipped else { continue }
                            guard found.count < Self.metricsPerPage else {
                                return ["Metrics": .array(found), "NextToken": .string(MetricPage.token(seen - 1))]
                            }
                            found.append(.object(Self.object(metric, subject.entry.subject)))
                        }
                    }
                    return ["Metrics": .array(found)]
                }
            )
        }
    }

    private static func object(_ metric: Metric, _ subject: MetricSubject) -> JSONObject {
        let dimensions = subject.dimensions.map { name, value in
            JSONValue.object(["Name": .string(name), "Value": .string(value)])
        }
        return [
            "Namespace": .string(metric.namespace), "MetricName": .string(metric.declaration.name),
            "Dimensions": .array(dimensions),
        ]
    }
}

/// Which metrics ListMetrics shows.
private struct MetricFilter {
    private let namespace: String?
    private let name: String?
    /// Without a value, any will do.
    private var dimensions: [(name: String, value: String?)] = []
    private var activeAfter: Timestamp?
    private let isForeign: Bool

    init(_ input: MetricInput, of call: APICall) throws(AWSError) {
        namespace = try input.string("Namespace")
        name = try input.string("MetricName")
        for dimension in try input.objects("Dimensions", longest: 10) {
            let name = try dimension.required("Name", dimension.string("Name"))
            dimensions.append((name, try dimension.string("Value", longest: 1_024)))
        }
        if let period = try input.string("RecentlyActive") {
            guard period == "PT3H" else { throw input.invalid("RecentlyActive", "must be PT3H.") }
            activeAfter = call.now + .seconds(-3 * 3_600)
        }
        // Accounts see their own metrics only.
        isForeign = try input.string("OwningAccount").map { $0 != call.caller.account.description } ?? false
    }

    func matches(_ subject: MetricStore.ActiveSubject) -> Bool {
        if isForeign { return false }
        if let activeAfter, subject.lastActive < activeAfter { return false }
        let own = dimensions.isEmpty ? [] : subject.entry.subject.dimensions
        return dimensions.allSatisfy { name, value in
            own.contains { $0.name == name && $0.value == value ?? $0.value }
        }
    }

    func matches(_ metric: Metric) -> Bool {
        metric.namespace == namespace ?? metric.namespace && metric.declaration.name == name ?? metric.declaration.name
    }
}

/// Pages of results whose order does not change: a token tells how many were on the pages before.
enum MetricPage {
    static func token(_ count: Int) -> String { Page.token(String(count)) }

    static func skipped(_ input: MetricInput) throws(AWSError) -> Int {
        guard let token = try input.string("NextToken", longest: 64) else { return 0 }
        guard let bytes = Hexadecimal.bytes(token), let count = Int(String(decoding: bytes, as: UTF8.self)), count > 0
        else { throw AWSError(.invalidMetricToken, "The NextToken was not issued by this service.") }
        return count
    }
}
