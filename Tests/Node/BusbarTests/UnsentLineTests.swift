import Arrivals
import EventModel
import SansIO
import Testing

@testable import NodeRuntime
@testable import RuleCatalog

@Suite struct UnsentLineTests {
    private let envelope = #"{"id":"e","source":"s","detail-type":"t","resources":["r"],"detail":{"n":1.50}}"#

    private func line(_ stored: [UInt8], rule: String) throws -> JSONObject? {
        let bus = BusAddress(region: "eu-west-1", account: try #require(AccountID("111122223333")), name: "orders")
        let revision = TargetRevision(bus: bus, rule: rule, target: Target(key: 1, id: "t", arn: "a", definition: [:]))
        return try UnsentLine.event(stored, accepted: .zero, targets: [revision]).flatMap {
            try JSONValue(parsing: $0).object
        }
    }

    @Test func anEventBecomesTheInputOfPutEvents() throws {
        let stored = StoredEvent(traceHeader: "Root=1", envelope: Array(envelope.utf8)).encoded
        let entry = try line(stored, rule: "all")?["input"]?.object?["Entries"]?.array?.first?.object
        let expected: JSONObject = [
            "EventBusName": "orders", "Source": "s", "DetailType": "t", "Detail": #"{"n":1.50}"#,
            "Resources": .array(["r"]), "TraceHeader": "Root=1",
        ]
        #expect(entry == expected)
        #expect(try line([0], rule: "all") == nil)
    }

    @Test(arguments: [TargetRevision.invocationRule, TargetRevision.rule(ofGroup: "default")])
    func anInputThatLooksLikeAnEventIsLeftOut(rule: String) throws {
        #expect(try line(StoredEvent(envelope: Array(envelope.utf8)).encoded, rule: rule) == nil)
    }
}
