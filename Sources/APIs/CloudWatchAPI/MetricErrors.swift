import AWSWire

/// The errors of CloudWatch (spec: control §14).
extension AWSErrorKind {
    /// A parameter has a value that it cannot have.
    static let invalidMetricParameter = AWSErrorKind(
        "InvalidParameterValueException",
        legacyCode: "InvalidParameterValue"
    )
    /// A required parameter is missing.
    static let missingMetricParameter = AWSErrorKind(
        "MissingRequiredParameterException",
        legacyCode: "MissingParameter"
    )
    /// Parameters do not go together.
    static let invalidMetricCombination = AWSErrorKind(
        "InvalidParameterCombinationException",
        legacyCode: "InvalidParameterCombination"
    )
    /// A token that no answer contained.
    static let invalidMetricToken = AWSErrorKind("InvalidNextToken")
    /// A policy refuses.
    static let metricAccessDenied = AWSErrorKind("AccessDeniedException", status: 403, legacyCode: "AccessDenied")
    /// The store cannot be read.
    static let metricFailure = AWSErrorKind(
        "InternalServiceFault",
        status: 500,
        legacyCode: "InternalServiceError",
        fault: .receiver
    )
}
