import EventModel
import SansIO
import TemplateTree

extension ServerlessFunction {
    private static let maximumTargetIDLength: Int = 64

    func addEvents(_ events: TemplateNode?) {
        for event in ServerlessFields.members(of: events, "a function's Events", output: output) ?? []
        where !output.isFull {
            _ = ServerlessFields.read(event.value, of: "an event", output: output) { fields -> Void? in
                let empty: TemplateNode = ServerlessNodes(line: event.value.line).mapping([:])
                let properties: TemplateNode = fields.take("Properties") ?? empty
                return fields.require("Type").map { addEvent(id + event.key, type: $0, properties: properties) }
            }
        }
    }

    private func addEvent(_ eventID: String, type: TemplateNode, properties: TemplateNode) {
        guard output.accepts(id: eventID, of: type) else { return }
        let name: String = ServerlessOutput.shown(type.text ?? "")
        let add: (String, ServerlessFields) -> Void
        switch name {
        case "EventBridgeRule", "CloudWatchEvent": add = addPatternRule
        case "Schedule": add = addScheduledRule
        case "ScheduleV2": add = addSchedule
        case "SQS": add = addMapping
        default:
            output.leaveOut(type, "Events of the type \(name) are not supported")
            if name == "Api", properties["RestApiId"] == nil { addImplicitAPI("ServerlessRestApi", type: type) }
            if name == "HttpApi", properties["ApiId"] == nil { addImplicitAPI("ServerlessHttpApi", type: type) }
            return
        }
        _ = ServerlessFields.read(properties, of: "an event of the type \(name)", output: output) { add(eventID, $0) }
    }

    /// Outputs refer to the API that such events imply. A plan lists it as an unsupported type, which can be skipped.
    private func addImplicitAPI(_ apiID: String, type: TemplateNode) {
        guard !output.hasResource(apiID), let name = type.text else { return }
        let nodes: ServerlessNodes = ServerlessNodes(line: type.line)
        output.add(apiID, nodes.mapping(["Type": nodes.text("AWS::Serverless::\(name)")]))
    }

    private func invokedARN(_ nodes: ServerlessNodes) -> TemplateNode {
        aliasID.map(nodes.reference) ?? nodes.arn(of: id)
    }

    private func addPatternRule(_ ruleID: String, _ fields: ServerlessFields) {
        let properties: [TemplateNode.Member] = ServerlessNodes.members([
            "Name": fields.take("RuleName"), "EventBusName": fields.take("EventBusName"),
            "EventPattern": fields.require("Pattern"),
        ])
        let targetID: TemplateNode? = ServerlessFields.read(fields.take("Target"), of: "Target", output: output) {
            $0.take("Id")
        }
        let input: [TemplateNode.Member] = fields.take(all: "Input InputPath InputTransformer")
        addRule(ruleID, fields, properties: properties, targetID: targetID, input: input)
    }

    private func addScheduledRule(_ ruleID: String, _ fields: ServerlessFields) {
        var properties: [TemplateNode.Member] = fields.take(all: "Name Description")
        properties += ServerlessNodes.members(["ScheduleExpression": fields.require("Schedule")])
        addRule(ruleID, fields, properties: properties, targetID: nil, input: fields.take(all: "Input"))
    }

    private func addRule(
        _ ruleID: String,
        _ fields: ServerlessFields,
        properties: [TemplateNode.Member],
        targetID: TemplateNode?,
        input: [TemplateNode.Member]
    ) {
        let nodes: ServerlessNodes = ServerlessNodes(line: fields.node.line)
        let suffix: String = "LambdaTarget"
        let defaultID: String = String(ruleID.prefix(Self.maximumTargetIDLength - suffix.count)) + suffix
        let queue: TemplateNode? = deadLetterQueue(of: ruleID, fields) { allow(rule: ruleID, toSendTo: $0, nodes) }
        let target: TemplateNode = nodes.mapping(
            [
                "Id": targetID ?? nodes.text(defaultID), "Arn": invokedARN(nodes),
                "DeadLetterConfig": queue.map { nodes.mapping(["Arn": $0]) }, "RetryPolicy": fields.take("RetryPolicy"),
            ],
            and: input
        )
        let state: TemplateNode? = state(ofRule: ruleID, fields)
        generate(
            ruleID,
            "AWS::Events::Rule",
            nodes.mapping(["State": state, "Targets": nodes.list([target])], and: properties)
        )
        let permission: TemplateNode = nodes.mapping([
            "Action": nodes.text("lambda:InvokeFunction"), "FunctionName": nodes.reference(aliasID ?? id),
            "Principal": nodes.text("events.amazonaws.com"), "SourceArn": nodes.arn(of: ruleID),
        ])
        generate("\(ruleID)Permission", "AWS::Lambda::Permission", permission)
    }

    private func state(ofRule ruleID: String, _ fields: ServerlessFields) -> TemplateNode? {
        let state: TemplateNode? = fields.take("State")
        guard let isEnabled = fields.take("Enabled") else { return state }
        if state != nil { output.refuse(isEnabled, "An event can have State or Enabled, but not both") }
        return self.state(for: isEnabled, condition: "\(ruleID)Enabled")
    }

    /// AWS takes every intrinsic function for true, and so enables a rule that its author has disabled. Here it is evaluated.
    private func state(for isEnabled: TemplateNode, condition: String) -> TemplateNode {
        let nodes: ServerlessNodes = ServerlessNodes(line: isEnabled.line)
        if let choice = ServerlessNodes.Choice(isEnabled) {
            return nodes.choice(
                choice.condition,
                state(for: choice.whenTrue, condition: "\(condition)Then"),
                state(for: choice.whenFalse, condition: "\(condition)Else")
            )
        }
        if ServerlessNodes.isNoValue(isEnabled) { return isEnabled }
        if ServerlessNodes.isIntrinsic(isEnabled) {
            let spellings: [TemplateNode] = ["true", "True"].map {
                nodes.call("Fn::Equals", [isEnabled, nodes.text($0)])
            }
            let name: String = output.addCondition(condition, nodes.call("Fn::Or", spellings))
            return nodes.choice(name, nodes.text("ENABLED"), nodes.text("DISABLED"))
        }
        if isEnabled.text != "true", isEnabled.text != "false" {
            output.refuse(isEnabled, "Enabled must be true or false")
        }
        return nodes.text(isEnabled.text == "true" ? "ENABLED" : "DISABLED")
    }

    /// The ARN of an event's dead-letter queue. `didGenerate` gets the logical id of a queue that is made for it.
    private func deadLetterQueue(of eventID: String, _ event: ServerlessFields, didGenerate: (String) -> Void)
        -> TemplateNode?
    {
        ServerlessFields.read(event.take("DeadLetterConfig"), of: "DeadLetterConfig", output: output) {
            fields -> TemplateNode? in
            let arn: TemplateNode? = fields.take("Arn")
            let type: TemplateNode? = fields.take("Type")
            if let arn, type == nil { return arn }
            let queue: TemplateNode? = fields.take("QueueLogicalId")
            guard arn == nil, type?.text == "SQS", queue == nil || queue?.text != nil else {
                let advice: String = "either an Arn, or the Type SQS and optionally a literal QueueLogicalId"
                output.refuse(fields.node, "DeadLetterConfig needs \(advice)")
                return nil
            }
            let nodes: ServerlessNodes = ServerlessNodes(line: fields.node.line)
            let queueID: String = queue?.text ?? "\(eventID)Queue"
            generate(queueID, "AWS::SQS::Queue", nodes.mapping(["Tags": propagatedTags]))
            didGenerate(queueID)
            return nodes.arn(of: queueID)
        }
    }

    private func allow(rule ruleID: String, toSendTo queueID: String, _ nodes: ServerlessNodes) {
        let limits: [TemplateNode.Member] = ServerlessNodes.members([
            "Principal": nodes.mapping(["Service": nodes.text("events.amazonaws.com")]),
            "Condition": nodes.mapping(["ArnEquals": nodes.mapping(["aws:SourceArn": nodes.arn(of: ruleID)])]),
        ])
        let statement: TemplateNode = nodes.statement(
            nodes.text("sqs:SendMessage"),
            on: nodes.arn(of: queueID),
            and: limits
        )
        let policy: TemplateNode = nodes.mapping([
            "Queues": nodes.list([nodes.reference(queueID)]),
            "PolicyDocument": nodes.document(statement, hasVersion: true),
        ])
        generate("\(ruleID)QueuePolicy", "AWS::SQS::QueuePolicy", policy)
    }

    private func addSchedule(_ scheduleID: String, _ fields: ServerlessFields) {
        let nodes: ServerlessNodes = ServerlessNodes(line: fields.node.line)
        let queue: TemplateNode? = deadLetterQueue(of: scheduleID, fields) { _ in }
        let target: TemplateNode = nodes.mapping(
            [
                "Arn": invokedARN(nodes), "DeadLetterConfig": queue.map { nodes.mapping(["Arn": $0]) },
                "RoleArn": fields.take("RoleArn") ?? addRole(ofSchedule: scheduleID, fields, queue: queue),
            ],
            and: fields.take(all: "Input RetryPolicy")
        )
        let name: TemplateNode? = fields.take("Name")
        let omitsName: Bool = fields.flag("OmitName")
        if omitsName, let name { output.refuse(name, "A schedule with OmitName cannot have a Name") }
        let schedule: TemplateNode = nodes.mapping(
            [
                "Name": omitsName ? nil : name ?? nodes.text(scheduleID),
                "ScheduleExpression": fields.require("ScheduleExpression"),
                "FlexibleTimeWindow": fields.take("FlexibleTimeWindow") ?? nodes.mapping(["Mode": nodes.text("OFF")]),
                "Target": target,
            ],
            and: fields.take(all: "State Description StartDate EndDate ScheduleExpressionTimezone GroupName KmsKeyArn")
        )
        generate(scheduleID, "AWS::Scheduler::Schedule", schedule)
    }

    /// Returns its ARN.
    private func addRole(ofSchedule scheduleID: String, _ fields: ServerlessFields, queue: TemplateNode?)
        -> TemplateNode
    {
        let nodes: ServerlessNodes = ServerlessNodes(line: fields.node.line)
        var policies: [TemplateNode] = [
            nodes.policy("\(scheduleID)LambdaPolicy", allowing: "lambda:InvokeFunction", on: invokedARN(nodes))
        ]
        if let queue { policies.append(nodes.policy("\(scheduleID)SQSPolicy", allowing: "sqs:SendMessage", on: queue)) }
        let role: TemplateNode = nodes.mapping([
            "AssumeRolePolicyDocument": nodes.trustPolicy(for: "scheduler.amazonaws.com"),
            "Policies": nodes.list(policies), "PermissionsBoundary": fields.take("PermissionsBoundary"),
            "Tags": propagatedTags,
        ])
        generate("\(scheduleID)Role", "AWS::IAM::Role", role)
        return nodes.arn(of: "\(scheduleID)Role")
    }

    private func addMapping(_ mappingID: String, _ fields: ServerlessFields) {
        let nodes: ServerlessNodes = ServerlessNodes(line: fields.node.line)
        let passed: String = """
            BatchSize Enabled FilterCriteria FunctionResponseTypes MaximumBatchingWindowInSeconds ScalingConfig \
            KmsKeyArn MetricsConfig ProvisionedPollerConfig
            """
        let mapping: TemplateNode = nodes.mapping(
            ["EventSourceArn": fields.require("Queue"), "FunctionName": nodes.reference(aliasID ?? id)],
            and: fields.take(all: passed)
        )
        generate(mappingID, "AWS::Lambda::EventSourceMapping", mapping)
        grants.attach(nodes.text("AWSLambdaSQSQueueExecutionRole"))
    }
}
