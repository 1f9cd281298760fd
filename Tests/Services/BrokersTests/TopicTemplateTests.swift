import Delivery
import EventModel
import EventTransform
import MQTT
import SansIO
import Testing

@testable import Brokers

@Suite struct TopicTemplateTests {
    /// The topic, or the message of the failure.
    private func topic(_ template: String, _ value: String, at dialect: MQTTDialect = .auto) throws -> String {
        let parsed = try TopicTemplate(template)
        do throws(DeliveryFailure) {
            let document = EventDocument(Array(#"{"a":"x","v":\#(value)}"#.utf8))
            return try parsed.topic(for: document, at: dialect, work: WorkBudget()).text
        } catch {
            #expect(!error.isRetryable && error.code == "INVALID_PARAMETER")
            return error.message.exposed(for: .comparison)
        }
    }

    @Test(arguments: [
        ("s/{$.v}/c", "17.50", "s/17.50/c"), ("{$.a}-{$.v}/{$.a}", "true", "x-true/x"), ("s/{$.v}", #""$é""#, "s/$é"),
        ("s/{$.v[1]}", "[1,2]", "s/2"), ("s/{$.v}", #""{}""#, "s/{}"), ("/s//$", "1", "/s//$"),
    ])
    func valuesFillTheTemplate(template: String, value: String, expected: String) throws {
        #expect(try topic(template, value) == expected)
    }

    @Test(arguments: [
        (#""a/b""#, "a /"), (#""a\u002fb""#, "a /"), (#""/\u0301""#, "a /"), (#""+""#, "wildcard +"),
        (##""a#""##, "wildcard #"),
        (#""\u0000""#, "control"), (#""\u0085""#, "control"), (#""\uffff""#, "invalid"), (#""\ud800""#, "$.v"),
        (#""""#, "is empty"), ("null", "is missing"), ("[1]", "is not a string"), (#"{"a":1}"#, "is not a string"),
        (#""$SYS""#, "begins with $"), ("\"\(String(repeating: "é", count: 512))\"", "exceeds"),
        ("\"\(String(repeating: "x", count: 9_000))\"", "exceeds"),
    ])
    func aValueCannotChangeTheShapeOfTheTopic(value: String, reason: String) throws {
        let text = try topic("{$.v}/c", value)
        #expect(text.hasPrefix("The topic") && text.contains(reason), "\(text)")
    }

    @Test(arguments: [
        "", "a/+", "a/#", "$SYS/a", "$.detail.a", "a/{", "a/}", "a/{shop}", "a/{$}", "a/{$.a[*]}", "a/{{$.a}}", "a\n",
        "{levels:}", "{levels:$}", "{level:$.a}", "{$['a}", "{$['a}']", #"{$['a\']}"#,
        String(repeating: "{$.a}", count: 17), String(repeating: "é", count: 513),
    ])
    func aBadTemplateIsRefused(template: String) {
        #expect(throws: TopicTemplate.Fault.self) { try TopicTemplate(template) }
    }

    @Test(arguments: [
        ("$.v['switch:0']", "switch:0"), (#"$.v["a}b"]"#, "a}b"), ("$.v['a/b.c']", "a/b.c"), ("$.v['{+#}']", "{+#}"),
        (#"$.v['it\'s}']"#, "it's}"), (#"$.v["it's}"]"#, "it's}"), (#"$.v['a\\']"#, #"a\"#), (#"$.v['"}']"#, #""}"#),
    ])
    func aQuotedNameStaysWhole(path: String, name: String) throws {
        let value = "{\(JSONValue.string(name).text):3}"
        #expect(try topic("s/{\(path)}/{levels:\(path)}/{$.a}", value) == "s/3/3/x")
    }

    @Test(arguments: [
        ("attic/lamp", "attic/lamp/set"), ("lamp", "lamp/set"), ("a/$b", "a/$b/set"), ("a/+", "wildcard +"),
        ("a/#", "wildcard #"), ("/a", "empty level"), ("a/", "empty level"), ("a//b", "empty level"),
        ("$SYS/a", "begins with $"),
    ])
    func aValueMayHaveLevelsButNoWildcards(value: String, expected: String) throws {
        let text = try topic("{levels:$.v}/set", "\"\(value)\"")
        #expect(expected.hasSuffix("/set") ? text == expected : text.contains(expected), "\(text)")
        #expect(try topic("{levels:$.a}/{$.v}", #""a/b""#).contains("Only {levels:PATH}"))
    }

    @Test(arguments: [
        (MQTTDialect.rabbitmq, "{$.v}", "17.door", "contains a dot"),
        (.rabbitmq, "{$.v}", "a*", "wildcard of RabbitMQ"),
        (.rabbitmq, "{levels:$.v}", "a./b", "empty level"), (.rabbitmq, "{levels:$.v}", "a.*", "wildcard of RabbitMQ"),
        (.nats, "{$.v}", "*", "wildcards of NATS"), (.nats, "{levels:$.v}", "a/>", "wildcards of NATS"),
        (.nats, "{$.v}", "a b", "a space"),
    ])
    func aValueCannotUseTheSyntaxOfADialect(dialect: MQTTDialect, template: String, value: String, reason: String)
        throws
    {
        #expect(try topic(template, "\"\(value)\"", at: dialect).contains(reason))
        #expect(try topic(template, "\"\(value)\"", at: .standard) == value)
        #expect(try topic("v1.0/{levels:$.v}", #""a.b""#, at: dialect) == "v1.0/a.b")
    }

    @Test func aNameThatLacksQuotesGetsAdvice() {
        let fault = #expect(throws: TopicTemplate.Fault.self) { try TopicTemplate("a/{levels:$.detail.switch:0}") }
        #expect(fault?.message.contains("$.detail['switch:0']") == true)
    }

    @Test func everyTopicIsValidAndHasTheLevelsOfItsTemplate() throws {
        var random = SeededGenerator(seed: 1)
        let pieces = ["a", "b", "é", " ", "/", "+", "#", "$", #"\/"#, #"\u002b"#, #"\u0301"#, #"\n"#, #"\udbff\udfff"#]
        var built = 0
        for _ in 0..<500 {
            let value = (0..<random.next() % 4).map { _ in pieces[Int(random.next() % UInt64(pieces.count))] }.joined()
            let text = try topic("{$.v}/{$.v}", "\"\(value)\"")
            guard !text.hasPrefix("The topic") else { continue }
            built += 1
            #expect(MQTTTopic.problem(ofName: text) == nil && MQTTTopic.levels(of: text).count == 2)
            #expect(text.utf8.first != UInt8(ascii: "$"))
        }
        #expect(built > 20)
    }
}
