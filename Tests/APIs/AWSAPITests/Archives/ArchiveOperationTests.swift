import EventModel
import MemoryPorts
import Testing

/// The operations on archives (spec: control §4.7), and what others may do to their rules (spec: control §3.6).
@Suite struct ArchiveOperationTests {
    private let scene = APIScene()
    private let bus = "arn:aws:events:us-east-1:111122223333:event-bus/default"
    private let arn = "arn:aws:events:us-east-1:111122223333:archive/shop"

    private func create(_ name: String = "shop", _ more: String = "") -> APIScene.Answer {
        scene.events("CreateArchive", #"{"ArchiveName":"\#(name)","EventSourceArn":"\#(bus)"\#(more)}"#)
    }

    private func describe() -> JSONObject { scene.events("DescribeArchive", #"{"ArchiveName":"shop"}"#).body }

    private func expectFailure(
        _ answer: APIScene.Answer,
        _ code: String,
        _ message: String,
        _ place: SourceLocation = #_sourceLocation
    ) {
        #expect(answer.code == code && answer.message == message, "\(answer.text)", sourceLocation: place)
    }

    @Test func anArchiveHasALife() {
        let created = create("shop", #","RetentionDays":7,"EventPattern":"{\"source\": [\"shop\"]}","Description":"d""#)
        #expect(created.body["ArchiveArn"] == .string(arn) && created.body["State"] == "ENABLED")
        #expect(created.body["CreationTime"]?.double != nil && created.body["StateReason"] == nil)
        let entry = #"{"Source":"shop","DetailType":"t","Detail":"{}"}"#
        scene.events("PutEvents", #"{"Entries":[\#(entry),\#(entry)]}"#)
        #expect(describe()["EventCount"] == 0 && describe()["SizeBytes"] == 0)
        scene.shard.advance(by: .seconds(10))
        let described = describe()
        #expect(described["EventCount"] == 2 && described["SizeBytes"]?.integer ?? 0 > 0)
        #expect(described["ArchiveArn"] == .string(arn) && described["EventSourceArn"] == .string(bus))
        #expect(described["RetentionDays"] == 7 && described["Description"] == "d")
        #expect(described["EventPattern"]?.string == #"{"source": ["shop"]}"#)
        let updated = scene.events("UpdateArchive", #"{"ArchiveName":"shop","RetentionDays":0}"#)
        #expect(updated.body["ArchiveArn"] == .string(arn) && updated.body["State"] == "ENABLED")
        #expect(describe()["RetentionDays"] == 0 && describe()["Description"] == "d")
        let deleted = scene.events("DeleteArchive", #"{"ArchiveName":"shop"}"#)
        #expect(deleted.status == 200)
        #expect(scene.events("ListArchives", "{}").body["Archives"]?.array?.isEmpty == true)
        #expect(scene.events("ListRules", "{}").body["Rules"]?.array?.isEmpty == true)
    }

    @Test func anArchiveWithoutPatternAndRetentionShowsNoPattern() {
        #expect(create().status == 200)
        #expect(describe()["EventPattern"] == nil && describe()["Description"] == nil)
        #expect(describe()["RetentionDays"] == 0 && describe()["KmsKeyIdentifier"] == nil)
    }

    @Test func refusalsHaveTheTextsOfTheService() {
        _ = create()
        expectFailure(create(), "ResourceAlreadyExistsException", "Archive shop already exists.")
        for (owner, name) in [("111122223333", "none"), ("444455556666", "default")] {
            let source = "arn:aws:events:us-east-1:\(owner):event-bus/\(name)"
            let answer = scene.events("CreateArchive", #"{"ArchiveName":"n","EventSourceArn":"\#(source)"}"#)
            expectFailure(answer, "ResourceNotFoundException", "Event bus \(name) does not exist.")
        }
        let pattern = create("n", #","EventPattern":"{\"source\": \"shop\"}""#)
        #expect(pattern.code == "InvalidEventPatternException")
        #expect(pattern.message?.hasPrefix("Event pattern is not valid. Reason: ") == true)
        for operation in ["DescribeArchive", "DeleteArchive"] {
            let answer = scene.events(operation, #"{"ArchiveName":"none"}"#)
            expectFailure(answer, "ResourceNotFoundException", "Archive none does not exist.")
        }
        // What is wrong with the request counts before what is missing.
        expectFailure(
            scene.events("UpdateArchive", #"{"ArchiveName":"none"}"#),
            "ValidationException",
            "At least one of EventPattern, RetentionDays or Description must be provided."
        )
        let update = scene.events("UpdateArchive", #"{"ArchiveName":"none","RetentionDays":1}"#)
        expectFailure(update, "ResourceNotFoundException", "Archive none does not exist.")
        let name = create(String(repeating: "a", count: 49))
        #expect(name.message?.hasSuffix("Member must have length less than or equal to 48") == true)
    }

    @Test func aListHasOneFilterAtMost() {
        for name in ["b", "a1", "a2"] { #expect(create(name).status == 200) }
        func names(_ input: String) -> [String] {
            let archives = scene.events("ListArchives", input).body["Archives"]?.array ?? []
            return archives.compactMap { $0.object?["ArchiveName"]?.string }
        }
        #expect(names("{}") == ["a1", "a2", "b"])
        #expect(names(#"{"NamePrefix":"a"}"#) == ["a1", "a2"])
        #expect(names(#"{"State":"DISABLED"}"#).isEmpty && names(#"{"State":"ENABLED"}"#).count == 3)
        #expect(names(#"{"EventSourceArn":"\#(bus)"}"#).count == 3)
        let first = scene.events("ListArchives", #"{"NamePrefix":"a","Limit":1}"#)
        let token = first.body["NextToken"]?.string ?? ""
        #expect(names(#"{"NamePrefix":"a","Limit":1,"NextToken":"\#(token)"}"#) == ["a2"])
        let item = first.body["Archives"]?.array?.first?.object
        #expect(item?["EventCount"] == 0 && item?["ArchiveArn"] == nil)
        expectFailure(
            scene.events("ListArchives", #"{"NamePrefix":"a","State":"ENABLED"}"#),
            "ValidationException",
            "At most one filter is allowed for ListArchives. Use either : State, EventSourceArn, or NamePrefix."
        )
        let unknown = scene.events("ListArchives", #"{"EventSourceArn":"\#(bus)x"}"#)
        expectFailure(unknown, "ResourceNotFoundException", "Event bus defaultx does not exist.")
    }

    @Test func theRuleOfAnArchiveIsShown() {
        _ = create("shop", #","EventPattern":"{\"source\":[\"shop\"]}""#)
        let rule = scene.events("DescribeRule", #"{"Name":"Events-Archive-shop"}"#).body
        #expect(rule["ManagedBy"] == "prod.vhs.events.aws.internal")
        #expect(rule["EventPattern"] == #"{"source":["shop"],"replay-name":[{"exists":false}]}"#)
        let listed = scene.events("ListTargetsByRule", #"{"Rule":"Events-Archive-shop"}"#).body["Targets"]?.array
        #expect(listed?.count == 1 && listed?.first?.object?["Arn"] == "arn:aws:events:us-east-1:::")
    }

    @Test func onlyForceChangesTheRuleOfAnArchive() {
        _ = create()
        let name = #""Name":"Events-Archive-shop""#
        let rule = #""Rule":"Events-Archive-shop""#
        let ruleARN = "arn:aws:events:us-east-1:111122223333:rule/Events-Archive-shop"
        let changes = [
            ("PutRule", #"{\#(name),"EventPattern":"{\"source\":[\"a\"]}"}"#), ("DisableRule", "{\(name)}"),
            ("EnableRule", "{\(name)}"), ("DeleteRule", "{\(name)}"),
            ("PutTargets", #"{\#(rule),"Targets":[{"Id":"q","Arn":"arn:aws:sqs:us-east-1:111122223333:q"}]}"#),
            ("RemoveTargets", #"{\#(rule),"Ids":["Events-Archive-shop"]}"#),
            ("TagResource", #"{"ResourceARN":"\#(ruleARN)","Tags":[{"Key":"k","Value":"v"}]}"#),
        ]
        for (operation, input) in changes {
            #expect(scene.events(operation, input).code == "ManagedRuleException", "\(operation)")
        }
        #expect(scene.events("RemoveTargets", #"{\#(rule),"Ids":["Events-Archive-shop"],"Force":true}"#).status == 200)
        #expect(scene.events("DeleteRule", #"{\#(name),"Force":true}"#).status == 200)
        #expect(describe()["State"] == "DISABLED" && describe()["StateReason"]?.string != nil)
        #expect(scene.events("UpdateArchive", #"{"ArchiveName":"shop","Description":"d"}"#).body["State"] == "ENABLED")
        #expect(scene.events("DescribeRule", "{\(name)}").status == 200)
    }

    @Test func nobodyElsePutsTheTargetOfAnArchive() {
        scene.events("PutRule", #"{"Name":"r","EventPattern":"{\"source\":[\"shop\"]}"}"#)
        let target = #"{"Rule":"r","Targets":[{"Id":"t","Arn":"arn:aws:events:us-east-1:::"}]}"#
        #expect(scene.events("PutTargets", target).code == "ValidationException")
    }
}
