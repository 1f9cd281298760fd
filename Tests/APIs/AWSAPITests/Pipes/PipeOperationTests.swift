import EventModel
import Testing

@Suite struct PipeOperationTests {
    private let scene = PipeScene()

    @Test func aStoppedOrDeletedPipeLeavesItsMessages() {
        scene.create("'DesiredState':'STOPPED'")
        #expect(scene.tryCreating("'Name':'x'").contains("already exists"))
        scene.send("a")
        #expect(scene.described("CurrentState") == "STOPPED" && scene.left == [1, 0])
        #expect(scene.call("StartPipe")["CurrentState"] == "STARTING")
        #expect(scene.described("CurrentState") == "RUNNING" && scene.left == [0, 0])
        #expect(scene.call("DeletePipe")["DesiredState"] == "DELETED")
        scene.send("b")
        #expect(scene.left == [1, 0])
        #expect(scene.base.error("pipes:DescribePipe", "'Name':'x'") == "Pipe x does not exist.")
    }

    @Test func aStoppedPipeNeedsItsSource() {
        scene.create("'DesiredState':'STOPPED','Source':'\(scene.base.arn("sqs", "later"))'")
        #expect(scene.described("CurrentState") == "CREATING")
        scene.wait(11)
        #expect(scene.described("CurrentState") == "CREATE_FAILED" && scene.described("DesiredState") == "STOPPED")
        #expect(scene.described("StateReason").contains("does not exist"))
        scene.base.root("sqs:CreateQueue", "'QueueName':'later'")
        scene.call("StartPipe")
        #expect(scene.described("CurrentState") == "RUNNING" && scene.described("StateReason") == "")
    }

    @Test func aStoppedPipeNeedsNoPermissionsYet() {
        scene.base.deny("'Action':'sqs:*','Resource':'*'")
        scene.create("'DesiredState':'STOPPED'")
        scene.wait(11)
        #expect(scene.described("CurrentState") == "STOPPED")
    }

    @Test func aTransitionWaitsForPermissionsAndThenFails() {
        scene.base.deny("'Action':'sqs:DeleteMessage','Resource':'*'")
        scene.create()
        scene.send("a")
        #expect(scene.described("CurrentState") == "CREATING")
        for (state, next) in [("CREATE", "UpdatePipe"), ("UPDATE", "StartPipe"), ("START", "StartPipe")] {
            scene.wait(11)
            #expect(scene.described("CurrentState") == "\(state)_FAILED" && scene.left == [1, 0])
            #expect(scene.described("StateReason").contains("DeleteMessage"))
            scene.call(next)
        }
        scene.base.deny(nil)
        scene.wait(2)
        #expect(scene.described("CurrentState") == "RUNNING" && scene.arrived().count == 1)
    }

    @Test func anUpdateReplacesOnlyTheBlocksThatItGives() {
        let filter =
            "'SourceParameters':{'FilterCriteria':{'Filters':[{'Pattern':\(PipeScene.quoted("{'body':['a']}"))}]}}"
        scene.create("\(filter),\(PipeScene.template("<$.body>", "'SqsQueueParameters':{'MessageGroupId':'g'}"))")
        scene.call("UpdatePipe", "'SourceParameters':{'SqsQueueParameters':{'BatchSize':2}}")
        scene.send("a", "b")
        #expect(scene.arrived() == ["a"] && scene.left == [0, 0])
        scene.call("UpdatePipe", "'SourceParameters':{'FilterCriteria':{'Filters':[]}},\(PipeScene.template(""))")
        #expect(scene.described("SourceParameters") == "{'SqsQueueParameters':{'BatchSize':2}}")
        #expect(scene.described("TargetParameters") == "{'SqsQueueParameters':{'MessageGroupId':'g'}}")
        scene.call("UpdatePipe", "'Target':'\(scene.function)'")
        #expect(scene.described("TargetParameters") == "")
    }

    @Test func whatCannotWorkIsRefusedWithItsReason() {
        let arn = { scene.base.arn($0, $1) }
        let bus = "'Target':'\(arn("events", "event-bus/b"))','TargetParameters':{'EventBridgeEventBusParameters':"
        for (fields, reason) in [
            ("'Source':'\(arn("kinesis", "stream/s"))'", "SQS queue"), ("'Source':'smk://host:1'", "SQS queue"),
            ("'Target':'\(arn("sqs", "in"))'", "cannot be its target"),
            ("'Target':'\(arn("ecs", "cluster/c"))'", "cannot deliver"),
            ("'Target':'\(arn("sqs", "q.fifo"))'", "MessageGroupId"),
            ("'Target':'\(arn("sns", "t"))'", "no entry in `services`"),
            ("'Enrichment':'\(arn("sqs", "K"))'", "a function or an API destination"),
            ("'EnrichmentParameters':{'InputTemplate':'a'}", "without an enrichment"),
            (PipeScene.template("<aws.pipes.nope>"), "<aws.pipes.nope> is no"),
            (PipeScene.template("<$.a b>"), "no valid path"),
            ("'SourceParameters':{'SqsQueueParameters':{'BatchSize':11}}", "at most 10"),
            ("'SourceParameters':{'FilterCriteria':{'Filters':[{'Pattern':'{'}]}}", "pattern"),
            ("'TargetParameters':{'KinesisStreamParameters':{'PartitionKey':'k'}}", "does not apply"),
            ("\(bus){'Source':'aws.s3'}}", "cannot begin"), ("\(bus){'DetailType':'$.a b'}}", "JSON path"),
            ("'LogConfiguration':{'Level':'INFO'}", "needs CloudwatchLogsLogDestination"),
            ("'LogConfiguration':{'Level':'INFO','S3LogDestination':{'BucketName':'b'}}", "only to log groups"),
            ("'RoleArn':'\(scene.base.role)x'", "to assume it"),
        ] {
            #expect(scene.tryCreating(fields).contains(reason), "\(fields)")
        }
    }

    @Test func aDisabledKeyPausesThePipe() throws {
        scene.base.api.encrypt()
        let key = try #require(scene.base.root("kms:CreateKey", "")["KeyMetadata"]?.object?["Arn"]?.string)
        scene.create("'KmsKeyIdentifier':'\(key)',\(PipeScene.template("secret <$.body>"))")
        scene.base.root("kms:DisableKey", "'KeyId':'\(key)'")
        scene.send("a")
        #expect(scene.left == [1, 0] && scene.base.error("pipes:DescribePipe", "'Name':'x'").contains(key))
        scene.base.deny("'Action':'kms:Decrypt','Resource':'*'")
        scene.base.root("kms:EnableKey", "'KeyId':'\(key)'")
        scene.wait(3)
        #expect(scene.left == [1, 0] && scene.described("StateReason").contains("kms:Decrypt"))
        scene.base.deny(nil)
        scene.wait(3)
        #expect(scene.arrived() == ["secret a"])
    }
}
