import Assembly
import EventModel
import MQTT
import MemoryNode
import PeerProtocol
import SansIO
import ServiceKit
import StorePorts
import Testing

@testable import Brokers
@testable import Router
@testable import RouterTestSupport

/// Sources at brokers and with devices that depart from the usual.
@Suite struct DeviceSourceTests {
    @Test func trailingNULsAreTrimmedOnRequest() throws {
        let source = try BrokerSourceScene()
        func payloads() -> [String] {
            for text in ["{\"a\":1}\0", "7\0\0", "on\0", "\u{1}\0", "\0", "a\0b"] {
                source.broker.publish("shop/1", text)
            }
            return source.details().map { "\($0["format"]?.string ?? "") \($0["payload"]?.text ?? "")" }
        }
        let binary = [#"binary "AQA=""#, #"binary "AA==""#, #"binary "YQBi""#]
        #expect(payloads() == [#"binary "eyJhIjoxfQA=""#, #"binary "NwAA""#, #"binary "b24A""#] + binary)
        try source.call("UpdateSource", "'Name':'s','Settings':{'TrimNul':true}")
        source.crash()
        #expect(payloads() == [#"json {"a":1}"#, "number 7", #"text "on""#] + binary)
    }

    @Test func aShortenedSessionIsAProblemUntilItIsAccepted() throws {
        let source = try BrokerSourceScene { $0.limits[.sessionExpiry] = 3_600 }
        var troubled: Int { source.scene.parts.brokerSources.troubledSources(limit: 10).count }
        #expect(source["State"] == #""subscribed""# && source["SessionExpirySeconds"] == "3600")
        #expect(source["Problems"].contains("only 3600 seconds") && troubled == 1)
        try source.call("PauseSource", "'Name':'s'")
        source.crash()
        #expect(source["Problems"].contains("only 3600 seconds") && troubled == 1)
        try source.call("ResumeSource", "'Name':'s'")
        for (seconds, count) in [(3_600, 0), (3_601, 1)] {
            try source.call("UpdateSource", "'Name':'s','Settings':{'MinimumSessionSeconds':\(seconds)}")
            #expect(troubled == count && source["SessionExpirySeconds"] == "3600")
        }
        source.broker.limits[.sessionExpiry] = .max
        source.broker.dropConnections()
        source.wait()
        try source.call("PauseSource", "'Name':'s'")
        source.crash()
        #expect(source["Problems"] == "[]" && source["SessionExpirySeconds"] == "")
    }

    @Test(arguments: [
        ("'Settings':{'TrimNul':'yes'}", "true or false"), ("'Settings':{'MinimumSessionSeconds':0}", "whole number"),
        ("'Settings':{'MinimumSessionSeconds':'1h'}", "whole number"), ("'Dialect':'kafka'", "rabbitmq"),
        ("'Dialect':'rabbitmq','Settings':{'Topics':['v1/#','v1.0/a']}", "v1/# and v1.0/a overlap"),
        ("'Dialect':'nats','Settings':{'Topics':['a/b/c','a/>']}", "a/b/c and a/> overlap"),
    ])
    func badSettingsAreRefused(fields: String, reason: String) throws {
        let error = try BrokerSourceScene().error("UpdateSource", "'Name':'s',\(fields)")
        #expect(error.contains(reason), "\(error)")
    }

    @Test func filtersThatOverlapOnlyAtNATSAreAProblemUntilTheDialectIsKnown() throws {
        let source = try BrokerSourceScene("3.1.1")
        try source.call("UpdateSource", "'Name':'s','Settings':{'Topics':['a/*','a/b']}")
        #expect(source["Problems"].contains("a/* and a/b overlap"))
        #expect(source.error("UpdateSource", "'Name':'s','Dialect':'nats'").contains("overlap"))
        try source.call("UpdateSource", "'Name':'s','Dialect':'standard'")
        #expect(source["Problems"] == "[]" && source["Dialect"] == #""standard""#)
    }

    @Test(arguments: ["5", "3.1.1"]) func anotherSpellingOfAFilterKeepsTheSubscription(version: String) throws {
        let source = try BrokerSourceScene(version) { $0.dialect = .rabbitmq }
        for filter in ["v1.0/*", "v1/0/+"] {
            try source.call("UpdateSource", "'Name':'s','Settings':{'Topics':['\(filter)']}")
            source.broker.publish("v1.0/a", "1")
            #expect(source.numbers() == [1])
        }
    }

    @Test(arguments: [(MQTTDialect.rabbitmq, "v1.0/a"), (.nats, "v1.0/>")])
    func aReconnectRepeatsNoRetainedMessage(dialect: MQTTDialect, filter: String) throws {
        let source = try BrokerSourceScene("3.1.1") { $0.dialect = dialect }
        source.broker.publish("v1.0/a", "1", retain: true)
        try source.call("UpdateSource", "'Name':'s','Settings':{'Topics':['\(filter)']}")
        #expect(source.numbers() == [1])
        source.broker.dropConnections()
        #expect(source.numbers() == [] && source["State"] == #""subscribed""#)
    }

    @Test func theAsteriskOfADeviceSurvivesRabbitMQ() throws {
        let source = try BrokerSourceScene("3.1.1") { $0.dialect = .rabbitmq }
        try source.call("UpdateSource", "'Name':'s','Dialect':'rabbitmq'")
        source.broker.publish("shop/a*", "1")
        #expect(source.details().map { $0["topic"]?.string } == ["shop/a*"])
    }
}
