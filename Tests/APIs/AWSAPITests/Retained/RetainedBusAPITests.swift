import AWSWire
import Assembly
import Authorization
import EventModel
import MemoryPorts
import Router
import SansIO
import Testing

/// Buses, their policies and publishing, through the API of `eventbridgev2`.
@Suite struct RetainedBusAPITests {
    private let api = RetainedAPIScene()
    private let sharing = "'Effect':'Allow','Action':'events:*','Resource':'*','Principal':"

    @Test func thePathSelectsTheServiceAndItsErrors() {
        #expect(api.call("ListEventBuses", "").column("EventBuses", "Name") == ["log"])
        #expect(!api.scene.api.events("ListEventBuses", "{}").text.contains("event-busv2"))
        #expect(api.call("CreateEventBus", "").error.hasPrefix("400 InvalidInputException: 1 validation error"))
        #expect(api.call("CreateEventBus", "'Name':'log'").error.hasPrefix("409 ResourceAlreadyExistsException"))
        #expect(api.call("ListRules", "").error.contains("operation ListRules of eventbridgev2"))
        #expect(api.call("CreateEventSource", "").error.contains("no event sources"))
        #expect(api.call("ListEventSources", "").body["EventSources"] == .array([]))
        api.scene.deny("'Action':'events:ListEventBuses','Resource':'*'")
        #expect(api.call("ListEventBuses", "", as: "b").error.hasPrefix("403 AccessDeniedException"))
        for (operation, field) in [
            ("DescribeEventBus", "RetentionWindowStartTime"), ("ListEventBuses", "CreationTime"),
        ] {
            #expect(api.onBus(operation).bytes.contains(Array(field.utf8) + [0xC1]))
        }
    }

    @Test func aBusThatIsCreatedAgainIsAnotherOne() {
        #expect(api.onBus("DeleteEventBus").error == "")
        let again = api.call("CreateEventBus", "'Name':'log','ClientToken':'t'").body["EventBusArn"]
        #expect(api.call("CreateEventBus", "'Name':'log','ClientToken':'t'").body["EventBusArn"] == again)
        #expect(
            api.call("CreateEventBus", "'Name':'log','ClientToken':'t','Description':'d'").error.contains("Mismatch")
        )
        for name in [
            "DescribeEventBus", "UpdateEventBus", "DeleteEventBus", "PutEvents", "TagResource", "ListSubscribers",
        ] {
            #expect(api.onBus(name, "'Entries':[{\(DenyScene.event)}],'Tags':{'k':'v'}").status == 404, "\(name)")
        }
    }

    @Test func anUpdateKeepsWhatItOmitsAndAnEmptyBlockResets() {
        func settings(_ fields: String) -> String {
            let body = api.onBus("UpdateEventBus", fields).body
            return
                "\(body["Description"]?.string ?? "?") \(body["StorageConfiguration"]?.object?["RetentionPeriodInDays"]?.text ?? "?")"
        }
        #expect(settings("'Description':'d','StorageConfiguration':{'RetentionPeriodInDays':30}") == "d 30")
        #expect(settings("'Description':''") == " 30")
        #expect(settings("'StorageConfiguration':{}") == " 1")
        api.scene.api.encrypt()
        #expect(
            api.onBus("UpdateEventBus", "'EncryptionConfiguration':{'KmsKeyIdentifier':'alias/none'}").status == 403
        )
    }

    @Test func listsComeInPagesAndABusTakes200Tags() {
        for name in ["a1", "a2", "a3"] { api.call("CreateEventBus", "'Name':'\(name)'") }
        let first = api.call("ListEventBuses", "'NamePrefix':'a','MaxResults':2")
        let rest = api.call("ListEventBuses", "'NamePrefix':'a','NextToken':'\(first.body["NextToken"]?.string ?? "")'")
        #expect(first.column("EventBuses", "Name") + rest.column("EventBuses", "Name") == ["a1", "a2", "a3"])
        #expect(api.call("ListEventBuses", "'EventBusAccountId':'444455556666'").column("EventBuses", "Name") == [])
        #expect(
            api.onBus("TagResource", "'Tags':{\((0..<200).map { "'k\($0)':'v'" }.joined(separator: ","))}").error == ""
        )
        #expect(api.onBus("TagResource", "'Tags':{'more':'v'}").error.contains("LimitExceededException"))
        api.onBus("UntagResource", "'TagKeys':['k0']")
        #expect(api.onBus("ListTagsForResource").body["Tags"]?.object?.members.count == 199)
    }

    @Test func writesOfThePolicyCanBeConditional() throws {
        let statement = sharing + "{'AWS':'444455556666'}"
        #expect(api.onBus("GetResourcePolicy").status == 404 && api.onBus("DeleteResourcePolicy").body == [:])
        let revision = try #require(
            api.putPolicy(statement, "'ExpectedRevisionId':'NO_POLICY'").body["RevisionId"]?.string
        )
        #expect(api.putPolicy(statement, "'ExpectedRevisionId':'NO_POLICY'").error.hasPrefix("409 ConflictException"))
        #expect(api.onBus("ListResourcePolicies").column("PolicySummaries", "RevisionId") == [revision])
        #expect(api.putPolicy(statement, "'PolicyName':'AWS_RAM'").status == 403)
        #expect(
            api.putPolicy(statement.replacing("'Resource':'*'", with: "'Resource':'\(api.bus.dropLast(26))'")).status
                == 400
        )
        #expect(
            api.putPolicy(statement + ",'Sid':'\(String(repeating: "a", count: 20_480))'").error.contains(
                "PolicyLength"
            )
        )
        #expect(api.onBus("DeleteResourcePolicy", "'ExpectedRevisionId':'other'").status == 409)
        #expect(
            api.onBus("DeleteResourcePolicy", "'ExpectedRevisionId':'\(revision)'").body["RevisionId"]?.string
                == revision
        )
    }

    @Test(arguments: [
        ("", true), ("'StringEquals':{'aws:PrincipalOrgID':'o-a1b2c3d4e5'}", false),
        ("'ArnLike':{'aws:PrincipalArn':'arn:aws:iam::444455556666:role/*'}", false),
        ("'StringLike':{'aws:PrincipalOrgPaths':'o-a1b2c3d4e5/*'}", false),
        ("'StringEquals':{'events:source':'shop'}", true),
        ("'StringNotEquals':{'aws:PrincipalAccount':'444455556666'}", true),
        ("'ArnLike':{'aws:PrincipalArn':'arn:aws:iam::*:role/a'}", true),
        ("'IpAddress':{'aws:SourceIp':'0.0.0.0/0'}", true),
        ("'StringEqualsIfExists':{'aws:PrincipalOrgID':'o-a1b2c3d4e5'}", true),
        ("'StringEquals':{'aws:PrincipalAccount':'${aws:PrincipalAccount}'}", true),
    ])
    func aPublicPolicyIsRefused(condition: String, isPublic: Bool) {
        for principal in ["'*'", "{'AWS':'*'}"] {
            let error = api.putPolicy(sharing + principal + (condition.isEmpty ? "" : ",'Condition':{\(condition)}"))
                .error
            #expect(isPublic ? error.contains("PublicPolicyException") : error == "", "\(error)")
        }
    }

    @Test func noPolicyLocksABusOrHandsItOver() throws {
        #expect(api.putPolicy("'Effect':'Deny','Action':'*','Resource':'*','Principal':'*'").error == "")
        #expect(api.onBus("DeleteResourcePolicy", as: "b").status == 403)
        #expect(api.putPolicy(sharing + "{'AWS':'444455556666'}").error == "")
        api.scene.api.front.keys["AKIABBBBBBBBBBBBBBBB"] = APIScene.key(of: .root(of: api.scene.api.accounts[1]))
        #expect(api.onBus("DescribeEventBus", as: "b").error == "")
        for name in ["UpdateEventBus", "DeleteEventBus", "DeleteResourcePolicy", "GetResourcePolicy", "TagResource"] {
            #expect(api.onBus(name, "'Tags':{'k':'v'}", as: "b").status == 403, "\(name)")
        }
    }

    @Test func eachEntrySucceedsOrFailsAlone() {
        api.subscribe("s")
        let classic = [
            "'Source':'aws.x','DetailType':'t'", "'Source':'s','DetailType':'t','Detail':'['",
            "'Source':'kept','DetailType':'t'",
        ]
        let first = api.onBus("PutEvents", "'Entries':[\(classic.map { "{\($0)}" }.joined(separator: ","))]")
        #expect(first.column("Entries", "ErrorCode") == ["ValidationError", "MalformedDetail", nil])
        #expect(
            first.body["FailedEntryCount"] == 2
                && first.column("Entries", "SequenceNumber")[2] == "00000000000000000001"
        )
        let raw = [
            ("{} x", "application/json"), ("", "application/json"), ("a", "application/avro"),
            ("{}", "application/EventBridge+json; v=1"), ("[12345]", "application/json"),
            ("bytes", "application/octet-stream"),
        ]
        let second = api.onBus(
            "PutRawEvents",
            "'Entries':[\(raw.map { RetainedAPIScene.raw($0, $1) }.joined(separator: ","))]"
        )
        #expect(second.column("Entries", "SuccessCode") == [nil, nil, nil, nil, "PUBLISHED", "PUBLISHED"])
        let received = api.received()
        #expect(
            ["kept", "[12345]", "Ynl0ZXM="].allSatisfy { received.contains($0) } && !received.contains("aws.x"),
            "\(received)"
        )
    }

    @Test func equalEnvelopesAreDuplicatesByContent() {
        let fields =
            "'DeduplicationConfiguration':{'DeduplicationType':'CONTENT_BASED'},'Entries':[{\(DenyScene.event)}]"
        let first = api.onBus("PutEvents", fields)
        api.scene.api.shard.advance(by: .seconds(5))
        let second = api.onBus("PutEvents", fields)
        #expect(second.column("Entries", "SuccessCode") == ["DEDUPLICATED"])
        #expect(second.column("Entries", "EventId") == first.column("Entries", "EventId"))
        #expect(
            api.onBus("PutEvents", fields.replacing("'t'", with: "'u'")).column("Entries", "SuccessCode") == [
                "PUBLISHED"
            ]
        )
    }

    @Test func theRetryOfAnSDKPublishesNothingTwice() {
        func put(attempt: Int) -> RetainedAPIScene.Answer {
            let headers = [
                HTTPField("amz-sdk-invocation-id", "call"), HTTPField("amz-sdk-request", "attempt=\(attempt)"),
            ]
            return api.onBus("PutEvents", "'Entries':[{\(DenyScene.event)},{\(DenyScene.event)}]", headers: headers)
        }
        let first = put(attempt: 1)
        #expect(Set(first.column("Entries", "SequenceNumber")).count == 2 && put(attempt: 2).body == first.body)
        #expect(put(attempt: 1).column("Entries", "SequenceNumber").first == "00000000000000000003")
    }

    @Test(arguments: [
        "events:Metadata/team", "events:SystemMetadata/ContentType", "events:source", "events:detail-type",
    ])
    func aDenyOfAnyEntryRefusesTheCall(key: String) {
        api.scene.deny("'Action':'events:Put*','Resource':'*','Condition':{'StringLike':{'\(key)':'*secret'}}")
        let isRaw = key.contains("Metadata")
        // The two entries differ only in this key.
        func entry(_ value: String) -> String {
            switch key {
            case "events:source": "{'Source':'\(value)','DetailType':'t'}"
            case "events:detail-type": "{'Source':'s','DetailType':'\(value)'}"
            case "events:Metadata/team":
                RetainedAPIScene.raw("{}", "application/json", ",'Metadata':{'team':'\(value)'}")
            default: RetainedAPIScene.raw("{}", "application/\(value)")
            }
        }
        let (allowed, denied) = (entry("public"), entry("secret"))
        let name = isRaw ? "PutRawEvents" : "PutEvents"
        for entries in ["\(allowed),\(allowed),\(denied)", "\(denied),\(allowed)"] {
            #expect(api.onBus(name, "'Entries':[\(entries)]", as: "b").error.contains("explicit deny"))
        }
        #expect(
            api.onBus(name, "'Entries':[\(allowed)]", as: "b").column("Entries", "SequenceNumber") == [
                "00000000000000000001"
            ]
        )
    }

    @Test(arguments: [
        ("PutRawEvents", "events:Metadata/team"), ("CreateSubscriber", "events:Metadata/team/Matcher"),
        ("CreateSubscriber", "events:source"), ("UpdateSubscriber", "events:ContentFilterPresent"),
    ])
    func theAdviceKnowsTheActionsAndKeys(action: String, key: String) {
        let statement =
            "{'Effect':'Allow','Principal':{'AWS':'444455556666'},'Action':'events:\(action)','Resource':'\(api.bus)',"
            + "'Condition':{'StringEquals':{'\(key)':'true'}}}"
        #expect(api.scene.router.decider.warnings(aboutPolicy: PlacementScene.policy(statement)) == [])
    }
}
