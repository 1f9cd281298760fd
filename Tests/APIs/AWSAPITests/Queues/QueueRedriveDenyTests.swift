import EventModel
import Testing

/// Redrive policies and move tasks carry no messages past a Deny. In the scene, `K` is the dead-letter queue of `source`.
@Suite struct QueueRedriveDenyTests {
    private let scene = DenyScene()

    private func redrive(to queue: String, after count: Int = 1) -> String {
        let arn = scene.arn("sqs", queue)
        return #"'Attributes':{'RedrivePolicy':'{\'deadLetterTargetArn\':\'\#(arn)\',\'maxReceiveCount\':\#(count)}'}"#
    }

    private func failMessage(in queue: String) {
        scene.root("sqs:SendMessage", "'QueueUrl':'\(queue)','MessageBody':'poison'")
        for _ in 0..<2 { scene.root("sqs:ReceiveMessage", "'QueueUrl':'\(queue)','VisibilityTimeout':0") }
    }

    @Test(arguments: [("SendMessage", "dead"), ("ReceiveMessage", "source")])
    func aRefusedRedrivePolicyChangesNothing(action: String, queue: String) {
        scene.deny("'Action':'sqs:\(action)','Resource':'\(scene.arn("sqs", queue))'")
        let error = scene.error("sqs:SetQueueAttributes", "'QueueUrl':'source',\(redrive(to: "dead"))")
        #expect(error.contains("sqs:\(action)") && error.contains("explicit deny"))
        failMessage(in: "source")
        #expect(scene.receive("dead") == "" && scene.receive("K").contains("poison"))
    }

    @Test func aDeniedUserCanKeepAndRemoveADeadLetterQueue() {
        scene.deny("'Action':['sqs:SendMessage','sqs:ReceiveMessage'],'Resource':'*'")
        #expect(scene.error("sqs:CreateQueue", "'QueueName':'source',\(redrive(to: "K"))") == "")
        #expect(scene.error("sqs:SetQueueAttributes", "'QueueUrl':'source',\(redrive(to: "K", after: 5))") == "")
        #expect(scene.error("sqs:SetQueueAttributes", "'QueueUrl':'source','Attributes':{'RedrivePolicy':''}") == "")
    }

    @Test func aRedrivePolicyNeedsNoAllowForMessages() {
        scene.permit("{'Effect':'Allow','Action':['sqs:CreateQueue','sqs:SetQueueAttributes'],'Resource':'*'}")
        #expect(scene.error("sqs:CreateQueue", "'QueueName':'new',\(redrive(to: "K"))") == "")
        #expect(scene.error("sqs:SetQueueAttributes", "'QueueUrl':'new',\(redrive(to: "dead"))") == "")
        failMessage(in: "new")
        #expect(scene.receive("dead").contains("poison"))
    }

    @Test func aUserOfOnlyTheDeadLetterQueueMovesNothingToADeniedQueue() {
        failMessage(in: "source")
        let own = scene.arn("sqs", "K")
        scene.permit(
            "{'Effect':'Allow','Action':'sqs:*','Resource':'\(own)'},{'Effect':'Deny','Action':'*','NotResource':'\(own)'}"
        )
        let move = "'SourceArn':'\(own)'"
        let named = scene.error("sqs:StartMessageMoveTask", "\(move),'DestinationArn':'\(scene.arn("sqs", "source"))'")
        #expect(named.contains("explicit deny"))
        #expect(scene.error("sqs:StartMessageMoveTask", move) == "")
        #expect(scene.receive("source") == "" && scene.receive("K").contains("poison"))
    }
}
