import TemplateTree

extension ServerlessFunction {
    /// A kind of resource that gets the results of asynchronous invocations.
    private struct DestinationKind {
        let name: String
        let action: String
        /// SAM generates a queue or a topic for a destination without an ARN.
        var generated: String?

        static let all: [DestinationKind] = [
            DestinationKind(name: "SQS", action: "sqs:SendMessage", generated: "Queue"),
            DestinationKind(name: "SNS", action: "sns:publish", generated: "Topic"),
            DestinationKind(name: "Lambda", action: "lambda:InvokeFunction"),
            DestinationKind(name: "EventBridge", action: "events:PutEvents"),
        ]
    }

    func deadLetterConfig(_ queue: TemplateNode?) -> TemplateNode? {
        ServerlessFields.read(queue, of: "DeadLetterQueue", output: output) { fields -> TemplateNode? in
            let type: TemplateNode? = fields.require("Type")
            guard let arn = fields.require("TargetArn"), let type else { return nil }
            if type.text != "SQS", type.text != "SNS" {
                output.refuse(type, "Type of DeadLetterQueue must be SQS or SNS")
            }
            let nodes: ServerlessNodes = ServerlessNodes(line: fields.node.line)
            let action: String = type.text == "SNS" ? "sns:Publish" : "sqs:SendMessage"
            grants.inline.append(nodes.policy("DeadLetterQueuePolicy", allowing: action, on: arn, hasVersion: true))
            return nodes.mapping(["TargetArn": arn])
        }
    }

    func addEventInvokeConfig(_ given: TemplateNode?, qualifier: TemplateNode?) {
        let configID: String = "\(id)EventInvokeConfig"
        let properties: TemplateNode? = ServerlessFields.read(given, of: "EventInvokeConfig", output: output) {
            fields in
            let nodes: ServerlessNodes = ServerlessNodes(line: fields.node.line)
            let config: TemplateNode? = fields.take("DestinationConfig")
            let destinations: TemplateNode? = ServerlessFields.read(config, of: "DestinationConfig", output: output) {
                nodes.mapping([
                    "OnSuccess": destination($0.take("OnSuccess"), prefix: "\(configID)OnSuccess"),
                    "OnFailure": destination($0.take("OnFailure"), prefix: "\(configID)OnFailure"),
                ])
            }
            return nodes.mapping(
                [
                    "FunctionName": nodes.reference(id), "Qualifier": qualifier ?? nodes.text("$LATEST"),
                    "DestinationConfig": destinations ?? nodes.mapping([:]),
                ],
                and: fields.take(all: "MaximumEventAgeInSeconds MaximumRetryAttempts")
            )
        }
        guard let properties else { return }
        let alias: TemplateNode? = aliasID.map { nodes.list([nodes.text($0)]) }
        generate(configID, "AWS::Lambda::EventInvokeConfig", properties, attributes: ["DependsOn": alias])
    }

    private func destination(_ given: TemplateNode?, prefix: String) -> TemplateNode? {
        ServerlessFields.read(given, of: "a destination", output: output) { fields -> TemplateNode? in
            let nodes: ServerlessNodes = ServerlessNodes(line: fields.node.line)
            let named: TemplateNode? = fields.take("Destination")
            guard let type = fields.require("Type") else { return nil }
            guard let kind = DestinationKind.all.first(where: { $0.name == type.text }) else {
                output.leaveOut(type, "Only destinations of the types SQS, SNS, Lambda and EventBridge are supported")
                return nil
            }
            let generatedID: String = prefix + (kind.generated ?? "")
            let generated: TemplateNode = kind.name == "SNS" ? nodes.reference(generatedID) : nodes.arn(of: generatedID)
            let arn: TemplateNode = completing(named, with: generated) { condition in
                guard let part = kind.generated else {
                    return output.refuse(fields.node, "A destination of the type \(kind.name) needs a Destination")
                }
                let properties: TemplateNode = nodes.mapping(["Tags": propagatedTags])
                generate(generatedID, "AWS::\(kind.name)::\(part)", properties, attributes: ["Condition": condition])
                output.references.add("Destination\(part)", of: id, as: generatedID)
            }
            grants.inline.append(nodes.policy("\(prefix)\(kind.name)Policy", allowing: kind.action, on: arn))
            return nodes.mapping(["Destination": arn])
        }
    }
}
