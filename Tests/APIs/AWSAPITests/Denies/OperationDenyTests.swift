import Authorization
import EventModel
import MemoryPorts
import Router
import SansIO
import Testing

/// A Deny holds for every operation, however the request names the resource.
@Suite struct OperationDenyTests {
    private let denied = "explicit deny"

    @Test func everyOperationHasARow() {
        let scene = DenyScene()
        let covered = Set(DenyTable(scene).rows.map(\.operation) + DenyTable.unauthorized)
        #expect(covered.symmetricDifference(scene.operations.keys).sorted() == [], "see DenyTable.swift")
    }

    @Test(arguments: DenyScene.regions) func aDenyHoldsUnderEverySpelling(region: String) throws {
        let scene = DenyScene(region)
        for row in DenyTable(scene).rows {
            var statements = ["'Action':'\(row.action)','Resource':'\(row.resource.arn)'"]
            if row.resource.isTagged {
                statements.append(DenyScene.byTag.replacing("'Action':'*'", with: "'Action':'\(row.action)'"))
            }
            for statement in statements {
                scene.deny(statement)
                #expect(try !scene.explain(row.action, row.resource.arn), "\(statement)")
                for spelling in row.resource.spellings {
                    let error = scene.error(row.operation, row.fields.replacing("@", with: spelling))
                    #expect(error.contains(denied), "\(row.operation) \(spelling) \(statement)")
                }
            }
        }
    }

    /// Earlier rows delete resources, so a call may fail, but never for a policy.
    @Test(arguments: DenyScene.regions) func aDenyOnSomethingElseRefusesNothing(region: String) throws {
        let scene = DenyScene(region)
        let other = DenyScene.byTag.replacing("prod", with: "test")
        scene.deny("\(other)},{'Effect':'Deny','Action':'*','Resource':'arn:*:*:*:*:*other'")
        for row in DenyTable(scene).rows {
            #expect(try scene.explain(row.action, row.resource.arn), "\(row.operation)")
            for spelling in row.resource.spellings {
                let error = scene.error(row.operation, row.fields.replacing("@", with: spelling))
                #expect(!error.contains("not authorized"), "\(row.operation) \(spelling)")
            }
        }
    }

    @Test(arguments: DenyScene.regions, ["aws", "aws-cn"])
    func aRoleIsTheSameInEveryPartition(region: String, partition: String) {
        let scene = DenyScene(region)
        let written = "arn:\(partition):iam::\(DenyScene.account):role/team/admin"
        let pass = { (role: String) in
            scene.error("events:PutRule", "'Name':'r',\(DenyScene.pattern),'RoleArn':'\(role)'")
        }
        for role in scene.spellings(scene.role, anyPartition: true) {
            scene.deny("'Action':'iam:PassRole','Resource':'\(written)'")
            #expect(pass(role).contains(denied))
            scene.permit("{'Effect':'Allow','Action':'*','NotResource':'\(written)'}")
            #expect(pass(role).contains("iam:PassRole"))
        }
        scene.deny("'Action':'iam:PassRole','NotResource':'\(scene.role)'")
        #expect(pass(scene.role) == "")
        scene.deny(nil)
        for (old, new) in [("team/", ""), ("admin", "Admin"), ("team/", "team//"), ("iam::", "iam:\(region):")] {
            #expect(pass(scene.role.replacing(old, with: new)).contains("There is no such role"))
        }
    }

    @Test(arguments: ["arn:aws-cn:*", "arn:aws-cn:*:*:*:*"])
    func aDenyOfAnotherPartitionLeavesRolesUsable(guardrail: String) {
        let scene = DenyScene()
        let rule = "'Name':'r',\(DenyScene.pattern),'RoleArn':'\(scene.role)'"
        scene.deny("'Action':'*','Resource':'\(guardrail)'")
        #expect(scene.error("events:PutRule", rule) == "")
        scene.deny("'Action':'*','Resource':['\(guardrail)','arn:aws-cn:iam::*:role/*']")
        #expect(scene.error("events:PutRule", rule).contains("iam:PassRole"))
    }

    @Test func anotherNameGrantsNothing() {
        let scene = DenyScene()
        scene.permit("{'Effect':'Allow','Action':'*','Resource':'\(scene.arn("lambda", "function:f"))'}")
        #expect(scene.error("lambda:GetFunction", "'FunctionName':'f'") == "")
        #expect(scene.error("lambda:GetFunction", "'FunctionName':'f:PROD'").contains("not authorized"))
        scene.permit("{'Effect':'Allow',\(DenyScene.byTag)}")
        #expect(scene.error("scheduler:GetScheduleGroup", "'Name':'g'") == "")
        #expect(scene.error("scheduler:GetSchedule", "'Name':'s','GroupName':'g'").contains("not authorized"))
    }

    @Test(arguments: ["'aws:RequestedRegion':'us-east-1'", "'aws:PrincipalArn':'arn:aws:iam::111122223333:user/alice'"])
    func signingForAnotherRegionChangesNoConditionKey(condition: String) {
        let scene = DenyScene()
        scene.deny("'Action':'*','Resource':'*','Condition':{'StringEquals':{\(condition)}}")
        scene.api.region = "cn-north-1"
        let bus = "'EventBusName':'\(scene.arn("events", "event-bus/b"))'"
        #expect(scene.error("events:DeleteRule", "'Name':'r',\(bus)").contains(denied))
        #expect(scene.error("events:PutEvents", "'Entries':[{\(DenyScene.event),\(bus)}]").contains(denied))
    }

    @Test func aTagInAnotherCaseHidesNoTag() {
        let scene = DenyScene()
        scene.root("sqs:TagQueue", "'QueueUrl':'K','Tags':{'ENV':'test'}")
        scene.deny(DenyScene.byTag)
        #expect(scene.error("sqs:PurgeQueue", "'QueueUrl':'K'").contains(denied))
        scene.deny(DenyScene.byTag.replacing("ResourceTag", with: "RequestTag"))
        #expect(scene.error("sqs:TagQueue", "'QueueUrl':'dead','Tags':{'env':'prod','ENV':'test'}").contains(denied))
    }

    @Test func theKeysOfTagsIgnoreCaseBeyondASCII() {
        let scene = DenyScene()
        scene.deny("'Action':'*','Resource':'*','Condition':{'StringEquals':{'aws:RequestTag/équipe':'prod'}}")
        #expect(scene.error("sqs:TagQueue", "'QueueUrl':'dead','Tags':{'Équipe':'prod'}").contains(denied))
    }

    @Test func aDenyOnTheDeclaredNameOfAPrincipalHoldsInEveryPartition() {
        let scene = DenyScene("cn-north-1")
        scene.deny("'Action':'iam:*','Resource':'*','Condition':{'ArnEquals':{'aws:PrincipalArn':'\(scene.alice)'}}")
        #expect(scene.error("events:PutRule", "'Name':'r','RoleArn':'\(scene.role)'").contains(denied))
    }

    @Test func aDenyOfPutPermissionOnABusGetsNoWarning() {
        let scene = DenyScene()
        for effect in ["Allow", "Deny"] {
            let fields = "'Effect':'\(effect)','Principal':{'AWS':'\(scene.alice)'},'Action':'events:PutPermission'"
            let policy = DenyScene.object(
                "'Version':'2012-10-17','Statement':[{\(fields),'Resource':'\(scene.arn("events", "event-bus/b"))'}]"
            )
            #expect(
                scene.router.decider.warnings(aboutPolicy: JSONValue.object(policy).text).isEmpty == (effect == "Deny")
            )
        }
    }

    @Test func onlyTheRootCanRemoveAPolicyThatDeniesItsRemoval() {
        let scene = DenyScene()
        let fields =
            "'Effect':'Deny','Principal':'*','Action':'events:*','Resource':'\(scene.arn("events", "event-bus/b"))'"
        let policy = "{'Statement':[{\(fields)}]}".replacing("'", with: #"\'"#)
        scene.root("events:PutPermission", "'EventBusName':'b','Policy':'\(policy)'")
        let removal = "'EventBusName':'b','RemoveAllPermissions':true"
        #expect(scene.error("events:RemovePermission", removal).contains(denied))
        scene.root("events:RemovePermission", removal)
    }

    @Test func aMoveTaskReturnsNothingToADeniedQueue() {
        let scene = DenyScene()
        scene.root("sqs:SendMessage", "'QueueUrl':'source','MessageBody':'kept'")
        for _ in 0..<2 { scene.root("sqs:ReceiveMessage", "'QueueUrl':'source','VisibilityTimeout':0") }
        scene.deny("'Action':'sqs:SendMessage','Resource':'\(scene.arn("sqs", "source"))'")
        let source = "'SourceArn':'\(scene.arn("sqs", "K"))'"
        #expect(scene.error("sqs:StartMessageMoveTask", source) == "")
        #expect(scene.root("sqs:ListMessageMoveTasks", source)["Results"]?.text.contains(denied) == true)
        #expect(scene.receive("source") == "" && scene.receive("K").contains("kept"))
    }

    @Test func aDenyHoldsInEveryWireFormat() {
        let scene = DenyScene()
        let api = scene.api
        scene.deny(DenyScene.byTag)
        let entries = JSONValue.object(DenyScene.object("'Entries':[{\(DenyScene.event)}]")).text
        #expect(api.events("PutEvents", entries, as: "b").text.contains(denied))
        #expect(api.form("Action=PurgeQueue&QueueUrl=%4B", as: "b").text.contains(denied))
        #expect(api.form("Action=PurgeQueue", path: "/\(DenyScene.account)/K", as: "b").text.contains(denied))
        let event = #"{"specversion":"1.0","id":"1","source":"s","type":"t","data":{}}"#
        for (service, path, type, body) in [
            ("events", "/cloudevents/%62", "cloudevents+json", event),
            ("scheduler", "/schedule-groups/%67", "json", "{}"),
        ] {
            var request = api.plain("", body)
            request.target = path
            request.headers = [HTTPField("host", "127.0.0.1:8010"), HTTPField("content-type", "application/\(type)")]
            #expect(api.call(api.signed(request, service: service, as: "b")).text.contains(denied), "\(path)")
        }
    }
}
