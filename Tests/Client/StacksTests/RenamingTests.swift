import EventModel
import StackCalls
import Stacks
import Testing

/// A template does not lose a target or a statement by its spelling.
@Suite struct RenamingTests {
    private static let account = StackScene.first

    private let bench: EngineBench

    init() throws {
        bench = try EngineBench()
        bench.accepts = []
    }

    private func risks(_ resources: String) throws -> String {
        try bench.engine().plan(try bench.request(resources)).risks.joined()
    }

    private func quoted(_ json: String) -> String { "'\(json.replacing("'", with: #"\'"#))'" }

    @Test func aQueueIsNotRenamedUnderARuleThatSpellsItOut() throws {
        func resources(_ name: String, target: String) -> String {
            "Q SQS::Queue 'QueueName':'\(name)'\nR Events::Rule 'EventPattern':{'source':['s']},"
                + "'Targets':[{'Id':'t','Arn':'arn:aws:sqs:us-east-1:\(Self.account):\(target)'}]"
        }
        try bench.deploy(resources("a", target: "a"))
        #expect(try risks(resources("b", target: "a")).contains("still spell out its ARN: R"))
        #expect(try !risks(resources("a-2", target: "a-2")).contains("still spell out"))
    }

    @Test(arguments: ["*", "${Q.Arn}"]) func aKeyThatATextHasTwiceIsRefused(resource: String) throws {
        let deny = "[{'Effect':'Deny','Principal':'*','Action':'sqs:*','Resource':'\(resource)'}]"
        let text = quoted("{'Statement':\(deny),'Statement':\(deny)}")
        let resources = "Q SQS::Queue\nP SQS::QueuePolicy 'Queues':[@Q],'PolicyDocument':{'Fn::Sub':\(text)}"
        #expect(bench.failure { try bench.deploy(resources) }.contains("PolicyDocument has a key twice: Statement"))
    }
}
