import SansIO
import TemplateTree

/// What the names in a template's functions stand for.
struct EvaluationScope: Sendable {
    enum Presence: Sendable {
        case present
        /// Its condition is false.
        case excluded(condition: String)
    }

    /// With the pseudo parameters. A value is nil if it is missing or refused, which is reported already.
    var parameters: [TextKey: ParameterValue?] = [:]
    /// The values of dynamic references.
    var supplied: [TextKey: String] = [:]
    var exports: [TextKey: String] = [:]
    var mappings: [TextKey: MappingTable]
    /// A value is nil until it is evaluated, and after a mistake.
    var conditions: [TextKey: Bool?] = [:]
    var resources: [TextKey: Presence] = [:]

    init(_ inputs: StackInputs, mappings: [TextKey: MappingTable]) {
        self.mappings = mappings
        for export in inputs.exports { exports[TextKey(export.name)] = export.text }
        parameters["AWS::AccountId"] = ParameterValue(elements: [inputs.account])
        parameters["AWS::NotificationARNs"] = ParameterValue(elements: [], isList: true)
        parameters["AWS::Partition"] = ParameterValue(elements: [inputs.partition])
        parameters["AWS::Region"] = ParameterValue(elements: [inputs.region])
        parameters["AWS::StackId"] = ParameterValue(elements: [inputs.stackID])
        parameters["AWS::StackName"] = ParameterValue(elements: [inputs.stackName])
        parameters["AWS::URLSuffix"] = ParameterValue(elements: [Self.domain(of: inputs.partition)])
    }

    private static func domain(of partition: String) -> String {
        switch partition {
        case "aws-cn": "amazonaws.com.cn"
        case "aws-eusc": "amazonaws.eu"
        default: "amazonaws.com"
        }
    }
}
