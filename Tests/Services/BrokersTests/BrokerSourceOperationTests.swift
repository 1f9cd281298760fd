import EventModel
import MQTT
import MemoryNode
import Testing

@Suite struct BrokerSourceOperationTests {
    private let topics = "'Settings':{'Topics':['t']}"

    @Test(arguments: ["5", "3.1.1"]) func anUpdateReplacesTheFiltersAndLosesNothing(version: String) throws {
        let source = try BrokerSourceScene(version)
        source.crash()
        source.publish(0..<50)
        try source.call("UpdateSource", "'Name':'s','Settings':{'Topics':['shop/1','door']}")
        #expect(source.numbers() == Array(0..<50) && source.broker.filters(of: "c") == ["door", "shop/1"])
        let connects = source.broker.connects.count
        try source.call("UpdateSource", "'Name':'s','Settings':{'DetailType':'t'},'ResetSettings':['DeadLetterQueue']")
        #expect(source["Settings"] == #"{"Topics":["shop/1","door"],"DetailType":"t"}"#)
        #expect(source.broker.connects.count == connects && source["Problems"] == "[]")
    }

    @Test(arguments: ["5", "3.1.1"]) func aPausedSourceLeavesItsMessagesAtTheBroker(version: String) throws {
        let source = try BrokerSourceScene(version)
        source.publish(0..<20)
        try source.call("PauseSource", "'Name':'s'")
        let before = source.numbers()
        source.publish(20..<50)
        try source.call("UpdateSource", "'Name':'s','Settings':{'DetailType':'t'}")
        source.crash()
        #expect(source.numbers() == [] && source.broker.clients.isEmpty)
        #expect(source["State"] == #""paused""# && source["Paused"] == "true" && source["Problems"] == "[]")
        try source.call("ResumeSource", "'Name':'s'")
        #expect(before + source.numbers() == Array(0..<50) && source["State"] == #""subscribed""#)
        try source.call("PauseSource", "'Name':'s'")
        source.publish(50..<60)
        try source.call("ResumeSource", "'Name':'s'")
        #expect(source.numbers() == Array(50..<60))
        try source.call("PauseSource", "'Name':'s'")
        try source.call("DeleteSource", "'Name':'s'")
        #expect(source.broker.sessionIDs == [] && source.error("PauseSource", "'Name':'s'").contains("does not exist"))
    }

    @Test func anotherClientIDBeginsANewSession() throws {
        let source = try BrokerSourceScene()
        try source.call("UpdateSource", "'Name':'s','ClientId':'d'")
        #expect(source.broker.clients == ["d"] && source["Problems"] == "[]")
    }

    @Test func aNewPasswordAppliesAtOnceAndIsNotShown() throws {
        let source = try BrokerSourceScene { $0.passwords = ["u": "hidden"] }
        #expect(source["State"] == #""connecting""# && source["Problems"] != "[]")
        let response = try source.call("UpdateSource", "'Name':'s','Username':'u','Password':'hidden'")
        #expect(source["State"] == #""subscribed""# && source["Problems"] == "[]")
        let shown = try [response, source.call("ListSources", ""), source.call("DescribeSource", "'Name':'s'")]
        #expect(shown.map { JSONValue.object($0).text }.allSatisfy { !$0.contains("hidden") && !$0.contains("neddih") })
        #expect(source.error("UpdateSource", "'Name':'s','Url':'mqtts://other.example.com'").contains("Password again"))
        #expect(source.error("RotateSourceSecret", "'Name':'s'").contains("source update"))
    }

    @Test(arguments: ["5", "3.1.1"]) func deletingASourceEndsItsSession(version: String) throws {
        let source = try BrokerSourceScene(version)
        try source.call("DeleteSource", "'Name':'s'")
        #expect(
            source.broker.sessionIDs == [] && source.error("DescribeSource", "'Name':'s'").contains("does not exist")
        )
    }

    @Test func allKindsShareTheirNames() throws {
        let source = try BrokerSourceScene()
        #expect(source.error("CreateSource", "'Name':'s','Kind':'bearer'").contains("already exists"))
        for name in ["a", "w"] { try source.call("CreateSource", "'Name':'\(name)','Kind':'bearer'") }
        for name in ["s", "w"] {
            let fields = "'Name':'\(name)','Kind':'mqtt',\(BrokerSourceScene.url),\(topics)"
            #expect(source.error("CreateSource", fields).contains("already exists"))
        }
        let first = try source.call("ListSources", "'Limit':2")
        let second = try source.call("ListSources", "'NextToken':'\(first["NextToken"]?.string ?? "")'")
        let names = [first, second].map { $0["Sources"]?.array?.compactMap { $0.object?["Name"]?.string } }
        #expect(names == [["a", "s"], ["w"]])
        #expect(source.error("UpdateSource", "'Name':'w','Password':'p'").contains("Only a source of the kind mqtt"))
    }

    @Test func badInputIsRefused() throws {
        let source = try BrokerSourceScene()
        let many = (0...32).map { "'t\($0)'" }.joined(separator: ",")
        let long = String(repeating: "x", count: 1_025)
        let cases = [
            ("'Topics':[]", "1 to 32"), ("'Topics':'t'", "1 to 32"), ("'Topics':[\(many)]", "1 to 32"),
            ("'Topics':['\(long)']", "1024 bytes"), ("'Topics':['a/#/b']", "before its last level"),
            ("'Topics':['t','t']", "overlap"), ("'Sources':['aws.s3']", "Only the kinds"),
            ("'Sources':['a','b']", "one event source"), ("'DetailType':'\(long)'", "DetailType"),
            ("'IdFrom':'$.id'", "no setting IdFrom"), ("'DeadLetterQueue':'d.fifo'", "standard queue"),
            ("'DeadLetterQueue':'none'", "does not exist"),
        ]
        for (settings, text) in cases {
            #expect(source.error("UpdateSource", "'Name':'s','Settings':{\(settings)}").contains(text), "\(text)")
        }
        for (fields, text) in [
            ("'ClientId':'c'", "uses this ClientId"), ("'Secret':'0123456789abcdef'", "no Secret"),
            ("'EventBusName':'none'", "does not exist"),
        ] {
            let all = "'Name':'n','Kind':'mqtt',\(BrokerSourceScene.url),\(topics),\(fields)"
            #expect(source.error("CreateSource", all).contains(text), "\(text)")
        }
        let local = "'Name':'n','Kind':'mqtt','Url':'mqtt://10.0.0.5',\(topics)"
        #expect(source.error("CreateSource", local).contains("mqtt.brokers"))
        #expect(source.broker.connects.count == 1 && source.broker.filters(of: "c") == ["shop/#"])
    }

    @Test(arguments: ["5", "3.1.1"]) func filtersMayNotOverlap(version: String) throws {
        let source = try BrokerSourceScene(version)
        let (both, refusal) = ("'Settings':{'Topics':['a/#','b','a/+/c']}", "a/# and a/+/c overlap")
        let creation = "'Name':'n','Kind':'mqtt','Protocol':'\(version)',\(BrokerSourceScene.url),\(both)"
        #expect(source.error("CreateSource", creation).contains(refusal))
        #expect(source.error("UpdateSource", "'Name':'s',\(both)").contains(refusal))
        #expect(source.error("UpdateSource", "'Name':'s','ResetSettings':['Topics']").contains("no default"))
    }

    @Test func anAccountHasAQuotaOfSources() throws {
        let source = try BrokerSourceScene()
        for number in 1..<100 { try source.create("'Name':'s\(number)',\(topics)") }
        #expect(
            source.error("CreateSource", "'Name':'n','Kind':'mqtt',\(BrokerSourceScene.url),\(topics)").contains(
                "quota"
            )
        )
        #expect(source.broker.clients.count == 100)
    }
}
