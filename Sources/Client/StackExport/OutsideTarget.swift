import EventModel

/// A target that Busbar can call, but that an export does not copy. The template has it behind a parameter.
enum OutsideTarget: CaseIterable {
    case function
    case service

    /// The condition of a resource that has both.
    static let both: String = "KeepsAllTargets"

    /// Nil for any other ARN.
    init?(arn text: String) {
        guard let arn = ARN(text) else { return nil }
        let parts: [Substring] = arn.resource.split(separator: ":")
        switch parts.count > 1 && parts[0] == "aws-sdk" ? String(parts[1]) : arn.service {
        case "lambda": self = .function
        case "firehose", "kinesis", "sns", "states": self = .service
        default: return nil
        }
    }

    var condition: String { self == .function ? "KeepsFunctionTargets" : "KeepsServiceTargets" }

    var parameter: ExportParameter {
        ExportParameter(
            name: self == .function ? "FunctionTargets" : "ServiceTargets",
            description: self == .function
                ? "Choose keep once the functions exist under the same names."
                : "Choose keep once the operator has configured SNS, Step Functions, Kinesis and Firehose as services.",
            choices: ["omit", "keep"]
        )
    }

    var reason: String {
        self == .function
            ? "Functions are not exported. Once they exist, deploy with FunctionTargets=keep."
            : "This service stays at AWS. Once the node has it in `services`, deploy with ServiceTargets=keep."
    }
}
