import AWSWire
import EventModel
import FunctionsAPI
import MemoryPorts
import SansIO
import SchedulerAPI
import Testing

/// A full disk may pass, so every service answers it with the error that clients take for throttling and repeat.
@Suite struct FullStoreTests {
    @Test func aFullStoreThrottlesInEveryService() {
        let scene = APIScene()
        scene.queues("CreateQueue", #"{"QueueName":"q"}"#)
        scene.events("PutRule", #"{"Name":"r","EventPattern":"{\"source\":[\"s\"]}"}"#)
        let target = #"{"Rule":"r","Targets":[{"Id":"q","Arn":"arn:aws:sqs:us-east-1:111122223333:q"}]}"#
        scene.events("PutTargets", target)
        let put = #"{"Entries":[{"Source":"s","DetailType":"t","Detail":"{}"}]}"#
        scene.store.faults.isFull = true
        #expect(scene.events("PutEvents", put).code == "ThrottlingException")
        #expect(scene.events("CreateEventBus", #"{"Name":"b"}"#).code == "ThrottlingException")
        let send = #"{"QueueUrl":"q","MessageBody":"m"}"#
        #expect(scene.queues("SendMessage", send).code == "com.amazonaws.sqs#RequestThrottled")
        #expect(scene.events("DisableRule", #"{"Name":"r"}"#).status == 200)
        #expect(scene.events("EnableRule", #"{"Name":"r"}"#).code == "ThrottlingException")
        scene.store.faults.isFull = false
        #expect(scene.events("PutEvents", put).status == 200)
    }

    /// Each of these deletions rewrites a row, which a full disk takes only into its reserve.
    @Test func aFullStoreTakesDeletions() {
        let scene = DenyScene()
        let function = "'FunctionName':'deployed'"
        let grant = "'StatementId':'s','Principal':'444455556666'"
        let statement = #"{\'Effect\':\'Allow\',\'Action\':\'sqs:*\',\'Resource\':\'*\'}"#
        let policy = #"'{\'Version\':\'2012-10-17\',\'Statement\':[\#(statement)]}'"#
        scene.root("lambda:PublishVersion", function)
        scene.root("lambda:CreateAlias", "\(function),'Name':'live','FunctionVersion':'1'")
        scene.root("lambda:PutFunctionConcurrency", "\(function),'ReservedConcurrentExecutions':1")
        scene.root("lambda:PutFunctionEventInvokeConfig", "\(function),'MaximumRetryAttempts':1")
        scene.root("lambda:AddPermission", "\(function),\(grant),'Action':'lambda:InvokeFunction'")
        scene.root("events:PutPermission", "'EventBusName':'b',\(grant),'Action':'events:PutEvents'")
        scene.root("iam:CreateUser", "'UserName':'bob'")
        scene.root("iam:PutUserPolicy", "'UserName':'bob','PolicyName':'p','PolicyDocument':\(policy)")
        let label = "'QueueUrl':'dead','Label':'l'"
        scene.root("sqs:AddPermission", "\(label),'AWSAccountIds':['444455556666'],'Actions':['SendMessage']")
        scene.api.store.faults.isFull = true
        scene.root("sqs:RemovePermission", label)
        scene.root("lambda:DeleteAlias", "\(function),'Name':'live'")
        scene.root("lambda:DeleteFunction", "\(function),'Qualifier':'1'")
        scene.root("lambda:DeleteFunctionConcurrency", function)
        scene.root("lambda:DeleteFunctionEventInvokeConfig", function)
        scene.root("lambda:RemovePermission", "\(function),'StatementId':'s'")
        scene.root("lambda:DeleteFunction", function)
        scene.root("events:RemovePermission", "'EventBusName':'b','StatementId':'s'")
        scene.root("iam:DeleteUserPolicy", "'UserName':'bob','PolicyName':'p'")
        scene.root("iam:DeleteUser", "'UserName':'bob'")
        scene.root("scheduler:DeleteScheduleGroup", "'Name':'g'")
        #expect(scene.error("iam:CreateUser", "'UserName':'carol'") != "")
        #expect(scene.error("scheduler:CreateScheduleGroup", "'Name':'other'") != "")
    }

    /// These services name the error in a header.
    @Test func aFullStoreThrottlesSchedulesAndPermissionsOfFunctions() {
        let scene = APIScene()
        scene.queues("CreateQueue", #"{"QueueName":"q"}"#)
        func post(_ path: String, _ input: String, service: String) -> APIScene.Answer {
            var request = scene.plain("", input)
            request.target = path
            request.headers.removeAll { $0.name == "x-amz-target" || $0.name == "content-type" }
            return scene.call(scene.signed(request, service: service))
        }
        func createSchedule() -> APIScene.Answer {
            let role = "arn:aws:iam::111122223333:role/scheduler"
            let target = #"{"Arn":"arn:aws:sqs:us-east-1:111122223333:q","RoleArn":"\#(role)","Input":"hello"}"#
            let time = #""ScheduleExpression":"rate(1 day)","FlexibleTimeWindow":{"Mode":"OFF"}"#
            return post("/schedules/s", #"{\#(time),"Target":\#(target)}"#, service: "scheduler")
        }
        func addPermission() -> APIScene.Answer {
            let input = #"{"StatementId":"s","Action":"lambda:InvokeFunction","Principal":"events.amazonaws.com"}"#
            return post("/2015-03-31/functions/f/policy", input, service: "lambda")
        }
        scene.store.faults.isFull = true
        let schedule = createSchedule()
        #expect(schedule.headers.contains(HTTPField("x-amzn-errortype", "ThrottlingException")), "\(schedule)")
        let permission = addPermission()
        #expect(permission.headers.contains(HTTPField("x-amzn-errortype", "TooManyRequestsException")), "\(permission)")
        scene.store.faults.isFull = false
        #expect(createSchedule().status == 200)
        #expect(addPermission().status == 201)
    }
}
