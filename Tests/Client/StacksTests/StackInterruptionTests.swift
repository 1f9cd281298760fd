import EventModel
import SansIO
import StackCalls
import StackResources
import Stacks
import TestSupport
import Testing

/// Commands that die or fail at each call in turn.
///
/// To the node, a death before a call is one after the previous call, and a read changes nothing. So a death after each write
/// reaches every state. The long run also takes the small project through every fault at every call.
@Suite struct StackInterruptionTests {
    enum Command: CaseIterable {
        case create, update, rollBack, delete
    }

    /// `#` in the resources is the version, 1 or 2.
    struct Project: CustomTestStringConvertible {
        var testDescription: String
        var resources: String
        /// What a rollback keeps, because it may have data.
        var leftovers: [String] = []

        func version(_ number: Int) -> String { resources.replacing("#", with: "\(number)") }
    }

    @Test(arguments: Command.allCases) func aKilledCommandContinues(_ command: Command) throws {
        try Sweep(Self.small, command).run([.diesAfter], atReads: false)
    }

    @Test func aLostResponseIsResolvedByReading() throws {
        try Sweep(Self.small, .create).run([.losesResponse], atReads: false)
    }

    @Test(.enabled(if: TestScale.isLong, "runs with --long"), arguments: Command.allCases)
    func everyCallCanFailInEveryWay(_ command: Command) throws {
        try Sweep(Self.small, command).run(StackScene.Fault.allCases, atReads: true)
    }

    @Test(.enabled(if: TestScale.isLong, "runs with --long"), arguments: large, Command.allCases)
    func everyTypeCanBeInterrupted(_ project: Project, _ command: Command) throws {
        try Sweep(project, command).run([.diesAfter], atReads: false)
    }

    @Test func theProjectsHaveEveryType() {
        let lines = ([Self.small] + Self.large).flatMap { $0.resources.split(separator: "\n") }
        #expect(Set(lines.map { "AWS::\($0.split(separator: " ")[1])" }) == Set(ResourceTypes.all.map(\.schema.type)))
    }

    private struct Sweep {
        let bench: EngineBench
        let command: Command
        let isLarge: Bool
        let first: StackRequest
        let second: StackRequest
        let failing: StackRequest
        let leftovers: [String]
        var expected: String { command != .rollBack ? "" : leftovers.isEmpty ? "rolledBack" : "incomplete" }

        init(_ project: Project, _ command: Command) throws {
            bench = try EngineBench()
            self.command = command
            leftovers = project.leftovers
            isLarge = project.resources != small.resources
            first = try bench.request(project.version(1))
            second = try bench.request(project.version(2))
            let all = project.version(2).split(separator: "\n").map { "'\($0.prefix { $0 != " " })'" }
            let last =
                "Last Events::Rule 'EventBusName':'nowhere',\(pattern)|'DependsOn':[\(all.joined(separator: ","))]"
            failing = try bench.request(project.version(2) + "\n" + last)
        }

        func run(_ faults: [StackScene.Fault], atReads: Bool) throws {
            try bench.deploy(first)
            let one = try state()
            try bench.deploy(second)
            let states = [one, try state()]
            try bench.delete()
            try prepare()
            let start = bench.scene.callCount
            let clean = perform()
            let calls = Array(bench.scene.calls[start...])
            try #require(clean.prefix(10) == expected, "\(clean)")
            try deleteIfPresent()
            var round = 0
            // Until its failure, a rollback is an update.
            let failed = calls.lastIndex {
                String(decoding: $0.request.content, as: UTF8.self).contains("rolling-back")
            }
            for (index, call) in calls.enumerated().dropFirst(TestScale.isLong ? 0 : failed ?? 0)
            where atReads || !call.isRead {
                for fault in faults {
                    round += 1
                    let context: Comment = "\(fault) at call \(index + 1), \(call.operation)"
                    try prepare()
                    bench.scene.inject(fault, atCall: index + 1)
                    let outcome = perform()
                    try #require(!bench.scene.hasPendingFault, context)
                    if fault == .losesResponse {
                        try #require(outcome.prefix(10) == clean.prefix(10), "\(context): \(outcome)")
                    }
                    bench.scene.advance(by: EngineBench.lease)
                    let failure = bench.failure { try resume(choice: round + round / 4, states: states) }
                    try #require(failure == "", context)
                }
            }
        }

        /// Repeats the command, deploys one of the versions, or just deletes the stack.
        private func resume(choice: Int, states: [[String]]) throws {
            var version: Int?
            if choice % 4 == 0, command != .delete {
                let outcome = perform()
                try #require(outcome.prefix(10) == expected, "\(outcome)")
                version = command == .update ? 1 : 0
                if command == .rollBack { try #require(try bench.changes(first) == leftovers) }
                if command == .rollBack, !leftovers.isEmpty { try bench.deploy(first) }
            } else if choice % 4 == 1 || choice % 4 == 2 {
                version = choice % 2
                try bench.deploy(choice % 2 == 0 ? first : second)
                try #require(try bench.changes(choice % 2 == 0 ? first : second) == nil)
            }
            if let version { try #require(try state() == states[version]) }
            try deleteIfPresent()
            try #require(try bench.inventory(isComplete: isLarge) == [])
        }

        private func prepare() throws {
            if command != .create { try bench.deploy(first) }
        }

        private func perform() -> String {
            bench.failure {
                switch command {
                case .create: try bench.deploy(first)
                case .update: try bench.deploy(second)
                case .rollBack: try bench.deploy(failing)
                case .delete: try bench.delete()
                }
            }
        }

        private func deleteIfPresent() throws {
            if bench.record() != nil { try bench.delete() }
        }

        /// Generated names differ, so they count by their length. No plan shows surplus targets and statements.
        private func state() throws -> [String] {
            let lengths = try bench.inventory(isComplete: isLarge).map { "\($0.count)" }.sorted()
            guard !isLarge else { return lengths }
            let targets = try bench.call(.events, "ListTargetsByRule", "'Rule':'r'")["Targets"]?.text
            return try lengths + [targets ?? "", bench.attribute("Policy", of: "q") ?? ""]
        }
    }

    private static let pattern = "'EventPattern':{'source':['s']}"
    private static let allow = "'Effect':'Allow','Resource':'*','Action'"
    private static let document = "'PolicyDocument':{'Version':'2012-10-17','Statement':[{\(allow):'sqs:Get#'}]}"
    private static let events = "'Principal':{'Service':'events.amazonaws.com'}"
    private static let role = """
        Role IAM::Role 'Description':'#','AssumeRolePolicyDocument':{'Version':'2012-10-17','Statement':[{'Effect':'Allow',\
        'Action':'sts:AssumeRole','Principal':{'Service':['lambda.amazonaws.com','pipes.amazonaws.com','scheduler.amazonaws.com']}}]},\
        'Policies':[{'PolicyName':'p#','PolicyDocument':{'Version':'2012-10-17','Statement':[{\(allow):'sqs:*'}]}}]
        """

    /// The second version replaces a queue, exchanges the rule's target, and changes the policy.
    private static let small = Project(
        testDescription: "small",
        resources: """
            Q SQS::Queue 'QueueName':'q'
            Dead SQS::Queue 'QueueName':'d#'
            Rule Events::Rule 'Name':'r',\(pattern),'Targets':[{'Id':'t#','Arn':@Q.Arn,'DeadLetterConfig':{'Arn':@Dead.Arn}}]
            Policy SQS::QueuePolicy 'Queues':[@Q],'PolicyDocument':{'Statement':[{'Sid':'s#',\(events),\(allow):'sqs:SendMessage',\
            'Condition':{'ArnEquals':{'aws:SourceArn':@Rule.Arn}}}]}
            """
    )

    private static let large: [Project] = [
        Project(
            testDescription: "archives",
            resources: """
                Bus Events::EventBus 'Name':'b#'
                Archive Events::Archive 'SourceArn':@Bus.Arn
                """,
            leftovers: ["delete Archive", "delete Bus"]
        ),
        Project(
            testDescription: "events",
            resources: """
                Bus Events::EventBus 'Name':'b#'
                Grant Events::EventBusPolicy 'StatementId':'s#','Action':'events:PutEvents','Principal':'444455556666'
                Link Events::Connection 'Description':'#','AuthorizationType':'BASIC',\
                'AuthParameters':{'BasicAuthParameters':{'Username':'u','Password':'p'}}
                API Events::ApiDestination 'Name':'a#','ConnectionArn':@Link.Arn,'HttpMethod':'PUT','InvocationEndpoint':'https://a.test'
                Rule Events::Rule 'Name':'r','EventBusName':@Bus,\(pattern)
                """
        ),
        Project(
            testDescription: "retained buses",
            resources: """
                \(role.replacing("pipes.", with: "events."))
                Q SQS::Queue 'QueueName':'q#'
                Bus EventsV2::EventBus 'Name':'b','Description':'#','Tags':[{'Key':'k#','Value':'v'}]
                Grant EventsV2::ResourcePolicy 'EventBusArn':@Bus,'PolicyDocument':{'Statement':[{'Sid':'s#',\
                'Principal':{'AWS':'444455556666'},\(allow):'events:PutEvents'}]}
                Moved EventsV2::Subscriber 'EventBusArn':@Bus,'InvokeConfiguration':{'TargetArn':@Q.Arn,'RoleArn':@Role.Arn}
                Kept EventsV2::Subscriber 'Name':'s','EventBusArn':@Bus,'RetryPolicy':{'MaxRetryAttempts':#},\
                'InvokeConfiguration':{'TargetArn':'arn:aws:sqs:us-east-1:111122223333:outside','RoleArn':@Role.Arn}
                """
        ),
        Project(
            testDescription: "schedules and pipes",
            resources: """
                \(role)
                From SQS::Queue 'QueueName':'from#'
                Inline SQS::QueueInlinePolicy 'Queue':@From,'PolicyDocument':{'Statement':[{\(events),\(allow):'sqs:SendMessage'}]}
                Group Scheduler::ScheduleGroup 'Name':'g#'
                Timer Scheduler::Schedule 'Name':'t','GroupName':@Group,'ScheduleExpression':'at(2190-01-01T00:00:00)',\
                'FlexibleTimeWindow':{'Mode':'OFF'},'Target':{'Arn':@From.Arn,'RoleArn':@Role.Arn}
                Pipe Pipes::Pipe 'RoleArn':@Role.Arn,'Source':@From.Arn,'Target':'arn:aws:events:us-east-1:111122223333:event-bus/default'
                """
        ),
        Project(
            testDescription: "identities",
            resources: """
                \(role)
                Group IAM::Group 'GroupName':'g#','Policies':[{'PolicyName':'own',\(document)}]
                User IAM::User 'Groups':[@Group]
                Managed IAM::ManagedPolicy 'Roles':[@Role],\(document)
                Shared IAM::Policy 'PolicyName':'shared','Roles':[@Role],'Groups':[@Group],\(document)
                OfRole IAM::RolePolicy 'PolicyName':'r#','RoleName':@Role,\(document)
                OfUser IAM::UserPolicy 'PolicyName':'u','UserName':@User,\(document)
                OfGroup IAM::GroupPolicy 'PolicyName':'g','GroupName':@Group,\(document)
                """
        ),
        Project(
            testDescription: "functions",
            resources: """
                \(role)
                Q SQS::Queue 'QueueName':'q#'
                F Lambda::Function 'Role':@Role.Arn,'Runtime':'python3.12','Handler':'index.h#','Code':{'ZipFile':'pass'}
                V Lambda::Version 'FunctionName':@F,'Description':'#'
                Live Lambda::Alias 'Name':'live','FunctionName':@F,'FunctionVersion':@V.Version
                Grant Lambda::Permission 'FunctionName':@Live,'Action':'lambda:InvokeFunction','Principal':'44445555666#'
                Retries Lambda::EventInvokeConfig 'FunctionName':@F,'Qualifier':'$LATEST','MaximumRetryAttempts':#
                Mapping Lambda::EventSourceMapping 'FunctionName':@F,'EventSourceArn':@Q.Arn
                """
        ),
        Project(
            testDescription: "logs and keys",
            resources: """
                Key KMS::Key 'Description':'#'
                Alias KMS::Alias 'AliasName':'alias/k#','TargetKeyId':@Key
                Logs Logs::LogGroup 'LogGroupName':'l#','RetentionInDays':1
                Stream Logs::LogStream 'LogGroupName':@Logs
                Grant Logs::ResourcePolicy 'PolicyName':'p','PolicyDocument':{'Statement':[{'Sid':'s#',\(events),\(allow):'logs:*'}]}
                Bus Events::EventBus 'Name':'b'
                Source Logs::DeliverySource 'Name':'s','ResourceArn':@Bus.Arn,'LogType':'INFO_LOGS'
                Sink Logs::DeliveryDestination 'Name':'d#','DestinationResourceArn':@Logs.Arn
                Delivery Logs::Delivery 'DeliverySourceName':@Source,'DeliveryDestinationArn':@Sink.Arn
                """
        ),
    ]
}
