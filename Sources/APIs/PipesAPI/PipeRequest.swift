import AWSWire
import EventModel
import Pipes

/// The fields of CreatePipe and UpdatePipe, checked against the service model. Nil keeps what a pipe has.
struct PipeRequest {
    let source: ARN?
    let target: ARN?
    let role: String
    let desired: PipeState?
    let keyIdentifier: String?
    private let description: String?
    /// The inner nil removes the enrichment.
    private let enrichment: ARN??
    private let logConfiguration: JSONObject?
    private let input: JSONObject

    init(_ input: JSONObject, isCreation: Bool) throws(AWSError) {
        var checker = ConstraintChecker(input)
        self.input = input
        let source = checker.string("Source", required: isCreation, length: 1...1_600)
        let target = checker.string("Target", required: isCreation, length: 1...1_600)
        let enrichment = checker.string("Enrichment", length: 0...1_600)
        role = checker.string("RoleArn", required: true, length: 1...1_600, pattern: .executionRole) ?? ""
        desired = checker.string("DesiredState", oneOf: ["RUNNING", "STOPPED"]).flatMap(PipeState.init)
        description = checker.string("Description", length: 0...512)
        keyIdentifier = checker.string("KmsKeyIdentifier", length: 0...2_048, pattern: .kmsKey)
        let logs = checker.object("LogConfiguration") { checker in
            _ = checker.string("Level", required: true, oneOf: ["OFF", "ERROR", "INFO", "TRACE"])
            for kind in checker.strings("IncludeExecutionData", length: 0...1) ?? [] where kind != "ALL" {
                checker.mistyped("IncludeExecutionData", "a list with ALL")
            }
            checker.object("CloudwatchLogsLogDestination") {
                _ = $0.string("LogGroupArn", required: true, length: 1...1_600)
            }
        }
        logConfiguration = logs
        checker.object("SourceParameters", read: Self.checkSource)
        checker.object("EnrichmentParameters", read: Self.checkStage)
        let parameters = checker.object("TargetParameters", read: Self.checkTarget)
        try checker.finish()
        guard parameters?["EventBridgeEventBusParameters"]?.object?["EndpointId"]?.string == nil else {
            throw .validation("EndpointId is not supported: Busbar has no global endpoints.")
        }
        self.source = try Self.arn(source, "Source must be the ARN of an SQS queue")
        // Before the parameters of another kind of source are refused, which would not tell why.
        if let source = self.source, source.service != "sqs" {
            throw .validation("The source of a pipe must be the ARN of an SQS queue: \(source).")
        }
        self.target = try Self.arn(target, "Target must be an ARN")
        self.enrichment = enrichment == nil ? .none : .some(try Self.arn(enrichment, "Enrichment must be an ARN"))
    }

    private static func arn(_ text: String?, _ rule: String) throws(AWSError) -> ARN? {
        guard let text, !text.isEmpty else { return nil }
        guard let arn = ARN.ofResource(text) else { throw .validation("\(rule): \(text).") }
        return arn
    }

    /// Changes a pipe and its parameters. Each block of parameters is replaced whole, and an empty one is removed (spec: pipes §2).
    func apply(to pipe: inout Pipe, parameters: inout JSONObject) throws(AWSError) {
        guard source == nil || source == pipe.source else {
            throw .validation("The source of a pipe cannot be changed.")
        }
        if let target { pipe.target = target }
        if let enrichment { pipe.enrichment = enrichment }
        if let description { pipe.description = description.isEmpty ? nil : description }
        if let logConfiguration { pipe.logConfiguration = .object(logConfiguration) }
        var ofEnrichment = pipe.enrichment == nil ? [] : ["InputTemplate"]
        if pipe.enrichment.map(Destination.init) == .endpoint { ofEnrichment.append("HttpParameters") }
        let ofTarget = ["InputTemplate", Destination(pipe.target).parameterField].compactMap(\.self)
        try merge("SourceParameters", ["FilterCriteria", "SqsQueueParameters"], for: pipe.source, into: &parameters)
        try merge("EnrichmentParameters", ofEnrichment, for: pipe.enrichment, into: &parameters)
        try merge("TargetParameters", ofTarget, for: pipe.target, into: &parameters)
    }

    /// Stored fields that no longer apply are dropped, and given ones are refused.
    private func merge(_ name: String, _ applicable: [String], for arn: ARN?, into parameters: inout JSONObject)
        throws(AWSError)
    {
        let given = input[name]?.object ?? [:]
        if let field = given.members.first(where: { !applicable.contains($0.key) && !Self.isEmpty($0.value) }) {
            throw .validation(
                "\(name).\(field.key.prefix(100)) does not apply to \(arn?.description ?? "a pipe without an enrichment")."
            )
        }
        var merged = JSONObject()
        for field in applicable {
            let value = given[field]?.isNull == false ? given[field] : parameters[name]?.object?[field]
            if let value, !Self.isEmpty(value) { merged[field] = value }
        }
        parameters[name] = merged.members.isEmpty ? nil : .object(merged)
    }

    private static func isEmpty(_ value: JSONValue) -> Bool {
        (value.object?.members.map(\.value) ?? [value]).allSatisfy {
            [.null, "", .array([]), .object([:])].contains($0)
        }
    }

    private static func checkSource(_ checker: inout ConstraintChecker) {
        checker.object("FilterCriteria") { checker in
            let filters = checker.list("Filters", length: 0...5, print: { _ in "Filter" }) ?? []
            checker.objects(filters[...], of: "Filters") { $0.secret("Pattern", required: true, length: 0...4_096) }
        }
        checker.object("SqsQueueParameters") { checker in
            _ = checker.integer("BatchSize", range: 1...10_000)
            _ = checker.integer("MaximumBatchingWindowInSeconds", range: 0...300)
        }
    }

    private static func checkStage(_ checker: inout ConstraintChecker) {
        checker.secret("InputTemplate", length: 0...8_192)
        checker.object("HttpParameters", read: EndpointConstraints.checkTarget)
    }

    private static func checkTarget(_ checker: inout ConstraintChecker) {
        checkStage(&checker)
        for name in ["LambdaFunctionParameters", "StepFunctionStateMachineParameters"] {
            checker.object(name) { _ = $0.string("InvocationType", oneOf: ["REQUEST_RESPONSE", "FIRE_AND_FORGET"]) }
        }
        checker.object("KinesisStreamParameters") { $0.secret("PartitionKey", required: true, length: 0...256) }
        checker.object("SqsQueueParameters") { checker in
            for name in ["MessageGroupId", "MessageDeduplicationId"] { checker.secret(name, length: 0...100) }
        }
        checker.object("EventBridgeEventBusParameters") { checker in
            checker.secret("DetailType", length: 1...128)
            for name in ["Source", "Time"] { checker.secret(name, length: 1...256) }
            _ = checker.strings("Resources", length: 0...10, element: 1...1_600)
        }
        checker.object("CloudWatchLogsParameters") { checker in
            for name in ["LogStreamName", "Timestamp"] { checker.secret(name, length: 1...256) }
        }
    }
}
