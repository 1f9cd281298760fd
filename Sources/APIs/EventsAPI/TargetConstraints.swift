import AWSWire
import EventModel

/// The service model's constraints on a target of PutTargets (spec: control §4.3).
enum TargetConstraints {
    /// Parameters of kinds of targets that Busbar does not have. They are stored, and never used.
    static let unusedParameters: [String] = [
        "AppSync", "Batch", "Ecs", "RedshiftData", "RunCommand", "SageMakerPipeline",
    ].map { $0 + "Parameters" }

    static func check(_ checker: inout ConstraintChecker) {
        for name in unusedParameters { checker.limitLists(in: name) }
        _ = checker.string("Id", required: true, length: 1...64, pattern: .name)
        _ = checker.string("Arn", required: true, length: 1...1_600)
        _ = checker.string("RoleArn", length: 1...1_600)
        _ = checker.string("Input", length: 0...8_192)
        _ = checker.string("InputPath", length: 0...256)
        checker.object("InputTransformer", read: checkTransformer)
        checker.object("SqsParameters") { _ = $0.string("MessageGroupId", length: 0...100) }
        checker.object("KinesisParameters") { _ = $0.string("PartitionKeyPath", required: true, length: 0...256) }
        checker.object("HttpParameters", read: EndpointConstraints.checkTarget)
        checker.object("DeadLetterConfig") { _ = $0.string("Arn", length: 1...1_600) }
        checker.object("RetryPolicy") { checker in
            _ = checker.integer("MaximumRetryAttempts", range: 0...185)
            _ = checker.integer("MaximumEventAgeInSeconds", range: 60...86_400)
        }
    }

    private static func checkTransformer(_ checker: inout ConstraintChecker) {
        if let map = checker.object("InputPathsMap") {
            let place = checker.place(of: "InputPathsMap")
            if map.members.count > 100 {
                let pairs = map.members.map { "\($0.key)=\($0.value.string ?? $0.value.text)" }
                checker.check(
                    mapText: "{" + pairs.joined(separator: ", ") + "}",
                    at: place,
                    constraint: "Member must have length less than or equal to 100"
                )
            }
            for member in map.members {
                checker.check(member.key, at: place, length: 1...256, pattern: .inputPathKey)
                guard let value = member.value.string else {
                    checker.mistyped("InputPathsMap", "a map of strings")
                    return
                }
                checker.check(value, at: "\(place).\(member.key).member", length: 0...256)
            }
        }
        _ = checker.string("InputTemplate", required: true, length: 1...8_192)
    }
}
