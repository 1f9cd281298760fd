import Authorization
import EventModel
import MemoryPorts
import Router
import SansIO
import Testing

/// A caller cannot make the stored role of a function, a pipe or a target do what the caller is denied.
@Suite struct StoredRoleTests {
    private let scene = DenyScene()
    private let denied = "explicit deny"
    private var route: String { "'FunctionName':'deployed','EventSourceArn':'\(scene.arn("sqs", "K"))'" }
    private let poll = "'FunctionName':'deployed','Worker':'w','TimeoutSeconds':3"

    /// Leaves alice only the actions of `lambda`, `pipes` and `events`, and the role all of them.
    private func restrict(denying action: String? = nil, mayPass: Bool = false) {
        let alice = "'Resource':'*','Condition':{'ArnEquals':{'aws:PrincipalArn':'\(scene.alice)'}}"
        let statements: [String?] = [
            "{'Effect':'Allow','Action':'*',\(alice.replacing("ArnEquals", with: "ArnNotEquals"))}",
            "{'Effect':'Allow','Action':['lambda:*','pipes:*','events:*'\(mayPass ? ",'iam:PassRole'" : "")],'Resource':'*'}",
            action.map { "{'Effect':'Deny','Action':'\($0)',\(alice)}" },
        ]
        scene.permit(statements.compactMap(\.self).joined(separator: ","))
    }

    private func map() -> String {
        "'UUID':'\(scene.root("lambda:CreateEventSourceMapping", route)["UUID"]?.string ?? "")'"
    }

    @Test(arguments: ["iam:PassRole", "sqs:ReceiveMessage", "sqs:DeleteMessage", "lambda:InvokeFunction"])
    func aDeniedCallerCanOnlyDisableAMapping(action: String) {
        restrict(denying: action)
        #expect(scene.error("lambda:CreateEventSourceMapping", route).contains(action))
        let uuid = map()
        #expect(scene.error("lambda:UpdateEventSourceMapping", "\(uuid),'Enabled':false,'BatchSize':10") == "")
        for change in ["'Enabled':true", "'BatchSize':1", "'FunctionName':'deployed:$LATEST'"] {
            #expect(scene.error("lambda:UpdateEventSourceMapping", "\(uuid),\(change)").contains(denied), "\(change)")
        }
        #expect(scene.error("lambda:DeleteEventSourceMapping", uuid) == "")
        restrict()
        #expect(scene.error("lambda:CreateEventSourceMapping", route) == "")
    }

    @Test func aDenyOnAMappedQueueHoldsForWorkersAndDeployers() {
        let calls = [
            ("ReceiveInvocation", poll), ("UpdateFunctionCode", "'FunctionName':'deployed','ZipFile':'AAAA'"),
            ("UpdateFunctionConfiguration", "'FunctionName':'deployed','Handler':'other'"),
            ("UpdateAlias", "'FunctionName':'deployed','Name':'live','FunctionVersion':'$LATEST'"),
        ]
        let errors = { calls.map { scene.error("lambda:\($0)", $1) } }
        scene.root("lambda:CreateAlias", calls[3].1)
        restrict(denying: "sqs:*")
        #expect(errors() == ["", "", "", ""])
        let uuid = map()
        #expect(errors().allSatisfy { $0.contains("sqs:ReceiveMessage") && $0.contains(denied) })
        #expect(scene.error("lambda:ReceiveInvocation", DenyScene.worker) == "")
        restrict(denying: "sqs:*", mayPass: true)
        #expect(errors() == ["", "", "", ""])
        restrict()
        #expect(errors() == ["", "", "", ""])
        restrict(denying: "sqs:*")
        scene.root("lambda:DeleteEventSourceMapping", uuid)
        #expect(errors() == ["", "", "", ""])
    }

    @Test(arguments: ["iam:PassRole", "sqs:ReceiveMessage", "sqs:DeleteMessage", "sqs:SendMessage"])
    func aDeniedCallerCannotStartAPipe(action: String) {
        let route = "'Source':'\(scene.arn("sqs", "K"))','Target':'\(scene.arn("sqs", "dead"))'"
        let fields = "'Name':'p','RoleArn':'\(scene.role)'"
        scene.root("pipes:CreatePipe", "\(fields),\(route),'DesiredState':'STOPPED'")
        restrict(denying: action)
        #expect(scene.error("pipes:StartPipe", "'Name':'p'").contains(action))
        #expect(scene.error("pipes:UpdatePipe", "\(fields),'DesiredState':'RUNNING'").contains("iam:PassRole"))
        #expect(scene.root("pipes:DescribePipe", "'Name':'p'")["DesiredState"] == "STOPPED")
        #expect(scene.error("pipes:StopPipe", "'Name':'p'") == "")
        restrict(denying: "sqs:*", mayPass: true)
        #expect(scene.error("pipes:StartPipe", "'Name':'p'") == "")
        restrict()
        #expect(scene.error("pipes:StartPipe", "'Name':'p'") == "")
    }

    @Test func aDenyOfTheKeyOfAQueueHoldsForMappingsWorkersAndPipes() {
        scene.api.encrypt()
        let key = scene.root("kms:CreateKey", "")["KeyMetadata"]?.object?["Arn"]?.string ?? ""
        scene.root("sqs:SetQueueAttributes", "'QueueUrl':'K','Attributes':{'KmsMasterKeyId':'\(key)'}")
        let pipe = "'Source':'\(scene.arn("sqs", "K"))','Target':'\(scene.arn("sqs", "dead"))','DesiredState':'STOPPED'"
        scene.root("pipes:CreatePipe", "'Name':'p','RoleArn':'\(scene.role)',\(pipe)")
        restrict(denying: "kms:Decrypt")
        #expect(scene.error("lambda:CreateEventSourceMapping", route).contains("kms:Decrypt"))
        _ = map()
        for (operation, fields) in [("lambda:ReceiveInvocation", poll), ("pipes:StartPipe", "'Name':'p'")] {
            restrict(denying: "kms:Decrypt")
            #expect(scene.error(operation, fields).contains("kms:Decrypt"))
            restrict()
            #expect(scene.error(operation, fields) == "")
        }
    }

    @Test(arguments: ["iam:PassRole", "sqs:SendMessage"])
    func aDeniedCallerCannotSendOtherEventsThroughTheRoleOfATarget(action: String) {
        scene.putTarget(scene.arn("sqs", "K"), role: scene.role)
        let (same, other) = (
            "'Name':'r',\(DenyScene.pattern)", "'Name':'r',\(DenyScene.pattern.replacing("source", with: "id"))"
        )
        restrict(denying: action)
        #expect(scene.error("events:PutRule", "\(same),'Description':'d'") == "")
        #expect(scene.error("events:PutRule", other).contains(action))
        #expect(scene.error("events:DisableRule", "'Name':'r'") == "")
        #expect(scene.error("events:EnableRule", "'Name':'r'").contains(action))
        #expect(scene.error("events:PutRule", same).contains(action))
        restrict()
        #expect(scene.error("events:PutRule", other) == "")
    }

    @Test func aReplayIsNoWayAroundADenyOfPutEvents() {
        let (archive, bus) = (scene.arn("events", "archive/a"), scene.arn("events", "event-bus/b"))
        let replay =
            "'ReplayName':'r','EventSourceArn':'\(archive)','Destination':{'Arn':'\(bus)'},'EventStartTime':0,'EventEndTime':9"
        restrict(denying: "events:PutEvents")
        #expect(scene.error("events:StartReplay", replay).contains("events:PutEvents"))
        restrict()
        #expect(scene.error("events:StartReplay", replay) == "")
    }

    @Test func anIAMUserCannotMapAQueueWithAPlaceholderRole() {
        scene.usePlaceholders()
        let role = "'Role':'arn:aws:iam::\(DenyScene.account):role/none'"
        scene.root("lambda:UpdateFunctionConfiguration", "'FunctionName':'deployed',\(role)")
        scene.root("iam:CreateUser", "'UserName':'alice'")
        let policy = "{'Version':'2012-10-17','Statement':[{'Effect':'Allow','Action':'lambda:*','Resource':'*'}]}"
        scene.root(
            "iam:PutUserPolicy",
            "'UserName':'alice','PolicyName':'p','PolicyDocument':\(PipeScene.quoted(policy))"
        )
        #expect(scene.error("lambda:CreateEventSourceMapping", route).contains("placeholder"))
        let code = "'FunctionName':'deployed','ZipFile':'AAAA'"
        #expect(scene.error("lambda:UpdateFunctionCode", code) == "")
        _ = map()
        #expect(scene.error("lambda:UpdateFunctionCode", code) == "")
        #expect(scene.error("lambda:ReceiveInvocation", poll) == "")
        let denial = "{'Version':'2012-10-17','Statement':[{'Effect':'Deny','Action':'sqs:*','Resource':'*'}]}"
        scene.root(
            "iam:PutUserPolicy",
            "'UserName':'alice','PolicyName':'d','PolicyDocument':\(PipeScene.quoted(denial))"
        )
        #expect(scene.error("lambda:UpdateFunctionCode", code).contains("sqs:ReceiveMessage"))
    }
}
