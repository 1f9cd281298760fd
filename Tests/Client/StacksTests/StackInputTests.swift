import EventModel
import Stacks
import Testing

/// What a plan makes of values that the template does not expect, or names without a reference.
@Suite struct StackInputTests {
    private let bench: EngineBench

    init() throws { bench = try EngineBench() }

    @Test func aMisspelledDynamicReferenceIsNotedAndNotRecorded() throws {
        let resources = "Q SQS::Queue 'QueueName':'{{resolve:ssm:/queue}}'"
        try bench.deploy(try bench.request(resources, parameters: ["ssm:/queue": "q"]))
        let plan = try bench.engine().plan(try bench.request(resources, parameters: ["ssm:/queu": "other"]))
        #expect(plan.isEmpty && plan.notes.contains("The template does not use these parameters: ssm:/queu."))
    }

    @Test func tooManySecretsAreRefusedBeforeAnyIsDigested() throws {
        let tags = (1...40).map { "{'Key':'k\($0)','Value':{'Fn::Sub':'${P}-#-\($0)'}}" }.joined(separator: ",")
        let resources = (1...26).map { "Q\($0) SQS::Queue 'Tags':[\(tags.replacing("#", with: "\($0)"))]" }
        let sections = "'Parameters':{'P':{'Type':'String','NoEcho':true}}"
        let request = try bench.request(resources.joined(separator: "\n"), sections, parameters: ["P": "hunter"])
        let failure = bench.failure { _ = try bench.engine().plan(request) }
        #expect(failure.contains("1040 different secrets") && bench.scene.callCount == 1, "\(failure)")
    }

    @Test func aBusFollowsTheKeyWhoseAliasItNames() throws {
        let resources = """
            Bus Events::EventBus 'Name':'b','KmsKeyIdentifier':'alias/k'
            Alias KMS::Alias 'AliasName':'alias/k','TargetKeyId':@Key
            Key KMS::Key
            """
        #expect(try bench.changes(resources) == ["create Key", "create Alias", "create Bus"])
        try bench.deploy(resources)
        #expect(try bench.changes(resources) == nil)
    }
}
