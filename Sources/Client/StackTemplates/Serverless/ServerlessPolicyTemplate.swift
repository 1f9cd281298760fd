import TemplateTree

/// One of SAM's named policies for a service that Busbar has or delivers to.
struct ServerlessPolicyTemplate {
    private static let all: [ServerlessPolicyTemplate] = [
        .init("EventBridgePutEventsPolicy", "events", "PutEvents", on: "event-bus/%", parameter: "EventBusName"),
        .init("SQSSendMessagePolicy", "sqs", "SendMessage*", on: "%", parameter: "QueueName"),
        .init(
            "SQSPollerPolicy",
            "sqs",
            "ChangeMessageVisibility ChangeMessageVisibilityBatch DeleteMessage DeleteMessageBatch GetQueueAttributes ReceiveMessage",
            on: "%",
            parameter: "QueueName"
        ),
        .init("LambdaInvokePolicy", "lambda", "InvokeFunction", on: "function:%*", parameter: "FunctionName"),
        .init(
            "FilterLogEventsPolicy",
            "logs",
            "FilterLogEvents",
            on: "log-group:%:log-stream:*",
            parameter: "LogGroupName"
        ),
        .init("KMSDecryptPolicy", "kms", "Decrypt", on: "key/%", parameter: "KeyId"),
        .init("KMSEncryptPolicy", "kms", "Encrypt", on: "key/%", parameter: "KeyId"),
        .init(
            "KMSEncryptPolicy_v2",
            "kms",
            "Encrypt GenerateDataKey GenerateDataKeyWithoutPlaintext GenerateDataKeyPair GenerateDataKeyPairWithoutPlaintext",
            on: "key/%",
            parameter: "KeyId"
        ),
        .init("SNSPublishMessagePolicy", "sns", "Publish", on: "%", parameter: "TopicName"),
    ]

    private let name: String
    private let service: String
    private let actions: [String]
    /// The last part of the ARN, with `%` for the value of the parameter.
    private let resource: String
    private let parameter: String

    private init(_ name: String, _ service: String, _ actions: String, on resource: String, parameter: String) {
        self.name = name
        self.service = service
        self.actions = actions.split(separator: " ").map { "\(service):\($0)" }
        self.resource = resource
        self.parameter = parameter
    }

    /// `use` has the template's name and its parameters.
    static func document(for use: TemplateNode.Member, output: ServerlessOutput) -> TemplateNode? {
        guard let template = all.first(where: { $0.name == use.key }) else {
            output.leaveOut(use.value, "The policy template \(ServerlessOutput.shown(use.key)) is not supported")
            return nil
        }
        return ServerlessFields.read(use.value, of: template.name, output: output) { fields in
            fields.require(template.parameter).map { template.document(for: $0) }
        }
    }

    private func document(for value: TemplateNode) -> TemplateNode {
        let nodes: ServerlessNodes = ServerlessNodes(line: value.line)
        let variable: String = parameter.prefix(1).lowercased() + parameter.dropFirst()
        let path: String = resource.split(separator: "%", omittingEmptySubsequences: false).joined(
            separator: "${\(variable)}"
        )
        let pattern: TemplateNode = nodes.text(
            "arn:${AWS::Partition}:\(service):${AWS::Region}:${AWS::AccountId}:\(path)"
        )
        let arn: TemplateNode = nodes.call("Fn::Sub", [pattern, nodes.mapping([variable: value])])
        return nodes.document(nodes.statement(nodes.list(actions.map(nodes.text)), on: arn), hasVersion: false)
    }
}
