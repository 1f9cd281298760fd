import EventModel
import Testing

/// A caller who is denied a log group cannot make a bus or a pipe write more to it.
@Suite struct CausedLogTests {
    private let logs = LogScene()
    private var scene: DenyScene { logs.base }

    private func config(_ level: String, _ detail: String = "NONE") -> String {
        "'Name':'logged','LogConfig':{'Level':'\(level)','IncludeDetail':'\(detail)'}"
    }

    @Test(arguments: ["logs:PutLogEvents", "events:AllowVendedLogDeliveryForResource"])
    func aDeniedUserCanOnlyReduceTheLogOfABus(action: String) {
        scene.deny("'Action':'\(action)','Resource':'*'")
        #expect(scene.error("events:CreateEventBus", config("INFO")) == "")
        let bus = scene.arn("events", "event-bus/logged")
        scene.root("logs:PutDeliverySource", "'name':'logged','resourceArn':'\(bus)','logType':'TRACE_LOGS'")
        let group = "'deliveryDestinationConfiguration':{'destinationResourceArn':'\(logs.arn)'}"
        scene.root("logs:PutDeliveryDestination", "'name':'logged',\(group)")
        let destination = scene.arn("logs", "delivery-destination:logged")
        scene.root("logs:CreateDelivery", "'deliverySourceName':'logged','deliveryDestinationArn':'\(destination)'")
        for fields in [config("TRACE"), config("ERROR", "FULL")] {
            #expect(scene.error("events:UpdateEventBus", fields).contains(action), "\(fields)")
        }
        for fields in ["'Name':'logged','Description':'d'", config("INFO"), config("ERROR"), config("OFF", "FULL")] {
            #expect(scene.error("events:UpdateEventBus", fields) == "", "\(fields)")
        }
        #expect(scene.error("events:UpdateEventBus", config("ERROR")).contains(action))
        scene.root("events:DeleteEventBus", "'Name':'logged'")
        #expect(scene.error("events:CreateEventBus", config("ERROR")).contains(action))
        scene.permit("{'Effect':'Allow','Action':'events:CreateEventBus','Resource':'*'}")
        #expect(scene.error("events:CreateEventBus", config("TRACE", "FULL")) == "")
    }

    @Test func aDeniedUserStartsAPipeOnlyWithoutItsLog() {
        let pipe = "'Name':'logged','RoleArn':'\(scene.role)'"
        let route = "'Source':'\(scene.arn("sqs", "source"))','Target':'\(scene.arn("sqs", "K"))'"
        let log = "'LogConfiguration':{'Level':'INFO','CloudwatchLogsLogDestination':{'LogGroupArn':'\(logs.arn)'}}"
        scene.root("pipes:CreatePipe", "\(pipe),\(route),\(log),'DesiredState':'STOPPED'")
        scene.deny("'Action':'logs:*','Resource':'\(logs.arn)'")
        #expect(scene.error("pipes:StartPipe", "'Name':'logged'").contains("logs:PutLogEvents"))
        #expect(scene.error("pipes:UpdatePipe", "\(pipe),'DesiredState':'RUNNING'").contains("logs:PutLogEvents"))
        #expect(scene.error("pipes:UpdatePipe", "\(pipe),'DesiredState':'STOPPED','Description':'d'") == "")
        #expect(
            scene.error("pipes:UpdatePipe", "\(pipe),'DesiredState':'STOPPED','LogConfiguration':{'Level':'OFF'}") == ""
        )
        #expect(scene.error("pipes:StartPipe", "'Name':'logged'") == "")
    }
}
