import EventModel
import Testing

/// A caller who is denied a key cannot have it used by a redrive policy, an archive, a replay, a rule, a pipe or an API destination.
@Suite struct CausedKeyUseTests {
    private let keys = KeyScene()
    private var scene: DenyScene { keys.base }

    /// The call is refused by a Deny, also while the key is disabled, and needs no Allow for the key.
    private func expectOnlyADenyRefuses(_ operation: String, _ fields: String) {
        scene.deny("'Action':'kms:*','Resource':'\(keys.key)'")
        for change in ["DisableKey", "EnableKey"] {
            keys.kms(change)
            let error = scene.error(operation, fields)
            #expect(error.contains("kms:") && error.contains("explicit deny"), "\(operation): \(error)")
        }
        scene.permit("{'Effect':'Allow','NotAction':'kms:*','Resource':'*'}")
        #expect(scene.error(operation, fields) == "", "\(operation)")
    }

    @Test func redrivePolicies() {
        func redrive(to queue: String) -> String {
            let arn = scene.arn("sqs", queue)
            return #"'Attributes':{'RedrivePolicy':'{\'deadLetterTargetArn\':\'\#(arn)\',\'maxReceiveCount\':1}'}"#
        }
        keys.bindQueue("dead", to: keys.key)
        expectOnlyADenyRefuses("sqs:CreateQueue", "'QueueName':'new',\(redrive(to: "dead"))")
        expectOnlyADenyRefuses("sqs:SetQueueAttributes", "'QueueUrl':'source',\(redrive(to: "dead"))")
        expectOnlyADenyRefuses("sqs:SetQueueAttributes", "'QueueUrl':'dead',\(redrive(to: "K"))")
    }

    @Test func replays() {
        let bus = scene.arn("events", "event-bus/b")
        keys.root(
            "events:CreateArchive",
            "'ArchiveName':'keyed','EventSourceArn':'\(bus)','KmsKeyIdentifier':'\(keys.key)'"
        )
        let source = "'EventSourceArn':'\(scene.arn("events", "archive/keyed"))','EventStartTime':1,'EventEndTime':2"
        expectOnlyADenyRefuses("events:StartReplay", "'ReplayName':'new',\(source),'Destination':{'Arn':'\(bus)'}")
    }

    @Test func theParametersOfAPipe() {
        let route = "'Source':'\(scene.arn("sqs", "K"))','Target':'\(scene.arn("sqs", "dead"))'"
        let settings = "'RoleArn':'\(scene.role)','DesiredState':'STOPPED','KmsKeyIdentifier':'\(keys.key)'"
        keys.root("pipes:CreatePipe", "'Name':'keyed',\(route),\(settings)")
        expectOnlyADenyRefuses("pipes:StartPipe", "'Name':'keyed'")
    }

    @Test func theSecretsOfAConnection() {
        keys.root("events:UpdateConnection", "'Name':'c','KmsKeyIdentifier':'\(keys.key)'")
        let connection = "'ConnectionArn':'\(scene.connection)'"
        expectOnlyADenyRefuses("events:CreateApiDestination", "'Name':'new',\(connection),\(DenyScene.endpoint)")
        expectOnlyADenyRefuses("events:UpdateApiDestination", "'Name':'d','InvocationEndpoint':'https://example.org/'")
        scene.deny("'Action':'kms:*','Resource':'\(keys.key)'")
        #expect(scene.error("events:UpdateApiDestination", "'Name':'d','InvocationRateLimitPerSecond':5") == "")
    }

    @Test func archivesAndRulesOfABus() {
        keys.bindBus(to: keys.key)
        let bus = scene.arn("events", "event-bus/b")
        expectOnlyADenyRefuses("events:CreateArchive", "'ArchiveName':'new','EventSourceArn':'\(bus)'")
        expectOnlyADenyRefuses("events:UpdateArchive", "'ArchiveName':'new',\(DenyScene.pattern)")
        keys.root("events:PutRule", "'Name':'new','EventBusName':'b','State':'DISABLED',\(DenyScene.pattern)")
        let target = "{'Id':'t','Arn':'\(scene.arn("sqs", "K"))'}"
        expectOnlyADenyRefuses("events:PutTargets", "'Rule':'new','EventBusName':'b','Targets':[\(target)]")
        expectOnlyADenyRefuses("events:EnableRule", "'Name':'new','EventBusName':'b'")
    }
}
