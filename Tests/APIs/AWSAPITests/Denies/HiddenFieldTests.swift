import EventModel
import MemoryPorts
import SansIO
import Testing

/// `busbar:Member` hides the errors that can quote a field, and only from the callers to whom its statement applies.
@Suite struct HiddenFieldTests {
    private let pipes: PipeScene = PipeScene()
    private var scene: DenyScene { pipes.base }
    private let secret: String = "card-4111"
    private static let alice: String = "arn:aws:iam::\(DenyScene.account):user/alice"
    private static let field: String = "'StringEquals':{'busbar:Member':'detail.card'}"
    private static let hiding: String = "'Action':'busbar:TailEvents','Condition':{\(field)}"

    private func hide(byBus: Bool) {
        guard byBus else { return scene.deny("\(Self.hiding),'Resource':'*'") }
        scene.setPolicy(ofBus: "default", "'Effect':'Deny','Principal':{'AWS':'\(Self.alice)'},\(Self.hiding)")
    }

    private func failEndpoint(status: Int) {
        let response: HTTPResponse = HTTPResponse(status: status, body: Array(secret.utf8))
        scene.client.script = { _ in .response(response) }
    }

    private func failRule() {
        failEndpoint(status: 400)
        scene.putTarget(scene.destination, role: scene.role)
        scene.root("events:PutEvents", "'Entries':[{\(DenyScene.event)}]")
        pipes.wait(1)
    }

    private func expectHidden(_ operation: String, _ fields: String = "") throws {
        let own: String = try scene.responseText(operation, fields)
        #expect(!own.contains(secret) && own.contains("a policy"), "\(operation): \(own)")
        let roots: String = try scene.responseText(operation, fields, asRoot: true)
        #expect(roots.contains(secret), "\(operation): \(roots)")
    }

    @Test(arguments: [false, true]) func theMapHidesTheResponseOfATarget(byBus: Bool) throws {
        failRule()
        scene.setPolicy(ofBus: "b", "'Effect':'Deny','Principal':'*',\(Self.hiding)")
        #expect(try scene.responseText("inspect:GetMap").contains(secret))
        hide(byBus: byBus)
        try expectHidden("inspect:GetMap")
        #expect(try scene.responseText("inspect:GetMap").contains("status 400"))
    }

    @Test(arguments: [false, true]) func aWaitingRedriveHidesTheResponseOfItsTarget(byBus: Bool) throws {
        failRule()
        failEndpoint(status: 500)
        let entries: String = Array(repeating: "{\(DenyScene.event)}", count: 10).joined(separator: ",")
        for _ in 0..<27 { scene.root("events:PutEvents", "'Entries':[\(entries)]") }
        hide(byBus: byBus)
        try expectHidden("inspect:RedriveDeadLetters", "'queue':'dead'")
    }

    @Test(arguments: [false, true]) func aPipeHidesTheResponseOfItsTarget(byBus: Bool) throws {
        failEndpoint(status: 400)
        pipes.create("'Target':'\(scene.destination)'")
        pipes.send("m")
        hide(byBus: byBus)
        for operation in ["inspect:GetMap", "inspect:ListPollers", "inspect:ListTargetHealth", "pipes:ListPipes"] {
            try expectHidden(operation)
        }
        try expectHidden("pipes:DescribePipe", "'Name':'x'")
    }

    @Test func aMappingHidesTheErrorOfItsFunction() throws {
        let worker: String = "'FunctionName':'deployed','Worker':'w','TimeoutSeconds':60"
        let route: String = "'FunctionName':'deployed','EventSourceArn':'\(scene.arn("sqs", pipes.source))'"
        scene.root("lambda:ReceiveInvocation", worker)
        let uuid: String = scene.root("lambda:CreateEventSourceMapping", route)["UUID"]?.string ?? ""
        pipes.send("m")
        var id: String = ""
        for _ in 0..<10 where id.isEmpty {
            id = scene.root("lambda:ReceiveInvocation", worker)["RequestId"]?.string ?? ""
            pipes.wait(1)
        }
        let error: String = PipeScene.quoted("{'errorMessage':'\(secret)'}")
        scene.root("lambda:ReportInvocation", "\(worker),'RequestId':'\(id)','Error':\(error)")
        hide(byBus: true)
        try expectHidden("inspect:PeekFunctionFailures", "'function':'deployed'")
        try expectHidden("lambda:ListEventSourceMappings")
        try expectHidden("lambda:GetEventSourceMapping", "'UUID':'\(uuid)'")
        #expect(try !scene.responseText("lambda:UpdateEventSourceMapping", "'UUID':'\(uuid)'").contains(secret))
    }

    @Test(arguments: [
        "'Effect':'Deny','Principal':{'AWS':'\(alice)'},'Condition':{\(field)}",
        "'Effect':'Deny','Principal':'*','Condition':{\(field),'ArnEquals':{'aws:PrincipalArn':'\(alice)'}}",
        "'Effect':'Allow','Principal':{'AWS':'\(alice)'},'Condition':{'StringNotEquals':{'busbar:Member':'detail'}}",
    ])
    func aStatementAboutOneUserHidesNothingFromOthers(statement: String) throws {
        failRule()
        scene.permit("{'Effect':'Allow','NotAction':'busbar:TailEvents','Resource':'*'}")
        let fields: String = "'Action':'busbar:TailEvents',\(statement)"
        for bus in ["default", "b"] { scene.setPolicy(ofBus: bus, fields) }
        try expectHidden("inspect:PeekDeadLetters", "'queue':'dead'")
        #expect(scene.error("inspect:SampleArchive", "'archive':'a'").contains("busbar:Member"))
        scene.root("inspect:SampleArchive", "'archive':'a'")
        let other: String = "arn:aws:iam::444455556666:root"
        scene.setPolicy(ofBus: "default", fields.replacing(Self.alice, with: other))
        #expect(try scene.responseText("inspect:PeekDeadLetters", "'queue':'dead'").contains(secret))
    }

    @Test func aDenyForEverybodyHoldsForTheRoot() throws {
        failRule()
        scene.setPolicy(ofBus: "default", "'Effect':'Deny','Principal':'*',\(Self.hiding)")
        #expect(try !scene.responseText("inspect:GetMap", asRoot: true).contains(secret))
    }
}
