import EventModel
import Testing

@testable import Metrics

@Suite struct MetricTests {
    @Test func earlierReleasesReadAPipeAsAQueueWithoutMetrics() throws {
        let account = try #require(AccountID("111122223333"))
        let row: [UInt8] = [1, MetricSubject.Kind.queue.rawValue] + Array("\u{1}r\0\u{3}7/p\0\0".utf8)
        let directory = try #require(MetricDirectory(row, of: account))
        #expect(directory.number(of: MetricSubject(.pipe, account: account, region: "r", name: "p")) == 0)
        #expect(directory.encoded == row)
        let slots = { (kind: MetricSubject.Kind) in Set(Metric.allCases.filter { $0.subjects == [kind] }.map(\.slot)) }
        #expect(slots(.queue).isDisjoint(with: slots(.pipe).union(slots(.mapping))))
    }

    @Test func aSubscriberKeepsItsBusInTheRowAndIsFoundByItsARN() throws {
        let account = try #require(AccountID("111122223333"))
        let subject = MetricSubject(.subscriber, account: account, region: "r", name: "s", bus: "default")
        var directory = MetricDirectory()
        _ = directory.number(of: MetricFigures.Entry(subject: subject), hour: 0)
        #expect(MetricDirectory(directory.encoded, of: account)?.entries.map(\.subject) == [subject])
        let dimensions = [("EventBus", "arn:aws:events:r:111122223333:event-busv2/default/id"), ("Subscriber", "s/id")]
        #expect(
            MetricSubject(namespace: "AWS/EventsV2", dimensions: dimensions, account: account, region: "r") == subject
        )
        let slots = { (namespace: String) in Set(Metric.allCases.filter { $0.namespace == namespace }.map(\.slot)) }
        #expect(slots("AWS/SQS").isDisjoint(with: slots("AWS/EventsV2")))
    }

    @Test func aSubjectIsFoundByExactlyItsDimensions() throws {
        let account = try #require(AccountID("111122223333"))
        for metric in Metric.allCases {
            for kind in metric.subjects {
                let bus = kind.dimensionNames.count == 2 ? "b" : ""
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
