import EventModel
import Testing

@testable import Metrics

@Suite struct MetricTests {
    @Test func aSubjectIsFoundByExactlyItsDimensions() throws {
        let account = try #require(AccountID("111122223333"))
        for metric in Metric.allCases {
            for kind in metric.subjects {
                let bus = kind == .rule ? "b" : ""
                let name = kind.dimensionNames.isEmpty ? "" : "n"
                let subject = MetricSubject(kind, account: account, region: "r", name: name, bus: bus)
                let found = MetricSubject(
                    namespace: metric.namespace,
                    dimensions: subject.dimensions.reversed(),
                    account: account,
                    region: "r"
                )
                #expect(found == subject)
                #expect(Metric.named(metric.declaration.name, in: metric.namespace) == metric)
            }
        }
        let wrong: [[(String, String)]] = [
            [("QueueName", "q")], [("RuleName", "r"), ("QueueName", "q")], [("RuleName", "r"), ("RuleName", "r")],
            [("RuleName", "r"), ("EventBusName", "default")],
        ]
        for dimensions in wrong {
            #expect(
                MetricSubject(namespace: "AWS/Events", dimensions: dimensions, account: account, region: "r") == nil
            )
        }
    }
}
