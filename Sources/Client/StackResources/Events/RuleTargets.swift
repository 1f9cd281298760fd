import EventModel
import Expressions
import SansIO
import StackCalls
import StackTemplates
import TemplateTree

/// The targets of one rule.
struct RuleTargets {
    private static let fields: [PropertyRule] = [
        PropertyRule("Id", isRequired: true),
        PropertyRule("Arn", isRequired: true),
        PropertyRule("RoleArn"),
        PropertyRule("Input"),
        PropertyRule("InputPath"),
        PropertyRule(
            "InputTransformer",
            .object([PropertyRule("InputPathsMap", .map(.text)), PropertyRule("InputTemplate", isRequired: true)])
        ),
        TargetChecks.deadLetters,
        TargetChecks.retries,
        TargetChecks.http,
        PropertyRule("KinesisParameters", .object([PropertyRule("PartitionKeyPath", isRequired: true)])),
        PropertyRule("SqsParameters", .object([PropertyRule("MessageGroupId")])),
    ]

    static let shape: PropertyShape = .object(
        fields
            + TargetChecks.lacking(
                "AppSyncParameters",
                "BatchParameters",
                "EcsParameters",
                "RedshiftDataParameters",
                "RunCommandParameters",
                "SageMakerPipelineParameters"
            )
    )

    /// The targets or ids that one call takes.
    private static let batchSize: Int = 100

    private let rule: JSONObject
    private let caller: any AWSCaller
    private let acceptsGaps: Bool

    init(of spec: ResourceSpec, at site: ResourceSite) throws(CallFailure) {
        var key: JSONObject = ["Rule": .string(try spec.text("Name"))]
        key["EventBusName"] = spec.properties["EventBusName"]
        rule = key
        caller = site.caller
        acceptsGaps = site.acceptsGaps
    }

    static func id(_ target: JSONValue) -> String { target.object?["Id"]?.string ?? "" }

    static func counterpart(of target: JSONValue, in targets: [JSONValue]) -> JSONValue? {
        targets.first { $0.object?["Id"] == target.object?["Id"] }
    }

    static func errors(in targets: [StackValue]) -> [TemplateError] {
        var errors: [TemplateError] = []
        var ids: Set<TextKey> = []
        for target in targets {
            let arn: ARN? = TargetChecks.arn(target["Arn"])
            errors += target.secrecyErrors(in: ["Id"])
            errors += TargetChecks.errors(
                inARN: target["Arn"],
                as: "the target of a rule",
                services: TargetChecks.services
            )
            errors += TargetChecks.errors(
                inParameters: "KinesisParameters",
                of: target,
                target: arn,
                services: ["kinesis"]
            )
            errors += TargetChecks.errors(
                inParameters: "SqsParameters",
                of: target,
                target: arn,
                services: ["sns", "sqs"]
            )
            let endpoints: [String] = arn?.resource.hasBytePrefix("api-destination/") == true ? ["events"] : []
            errors += TargetChecks.errors(inParameters: "HttpParameters", of: target, target: arn, services: endpoints)
            if let headers = target["HttpParameters"]?["HeaderParameters"], !headers.isSecret {
                errors += (headers.members ?? []).flatMap { TargetChecks.errors(inHeaderName: $0.key, at: $0.value) }
            }
            if let letters = target["DeadLetterConfig"]?["Arn"], let queue = TargetChecks.arn(letters),
                queue.service != "sqs" || queue.resource.hasSuffix(".fifo")
            {
                errors.append(letters.error("the dead-letter queue of a target must be a standard queue"))
            }
            if let id = target["Id"], let text = id.publicText, !isID(text) {
                errors.append(id.error("the Id of a target must have 1 to 64 letters, digits and these signs: -_."))
            }
            if let id = target["Id"]?.text, !ids.insert(TextKey(id)).inserted {
                errors.append(target.error("two targets have the same Id"))
            }
            if let transformer = target["InputTransformer"] { errors += Self.errors(inExpressionOf: transformer) }
            let inputs: [StackValue] = ["Input", "InputPath", "InputTransformer"].compactMap { target[$0] }
            if inputs.count(where: { $0.content != .unknown && $0.text != "" }) > 1 {
                errors.append(target.error("a target can have only one of Input, InputPath and InputTransformer"))
            }
            if arn?.retainedBusName != nil {
                let settings: [StackValue] = inputs + [target["RetryPolicy"]].compactMap { $0 }
                errors += settings.filter { $0.json?.isBlank == false }.map {
                    $0.error("a retained bus as a target takes no input form and no RetryPolicy")
                }
            } else if arn?.service == "events", arn?.resource.hasBytePrefix("event-bus/") == true {
                errors += inputs.filter { $0.json?.isBlank == false }.map {
                    $0.error("a bus as a target gets the event unchanged, and takes no input form")
                }
            }
            errors += Self.errors(inGroupOf: target, arn: arn)
        }
        return errors
    }

    private static func errors(inGroupOf target: StackValue, arn: ARN?) -> [TemplateError] {
        guard let arn, arn.service == "sqs", arn.resource.hasSuffix(".fifo") else { return [] }
        let parameters: StackValue? = target["SqsParameters"]
        let group: StackValue? = parameters?["MessageGroupId"]
        guard parameters?.content != .unknown, group == nil || group?.text == "" else { return [] }
        return [target.error("a FIFO queue as a target needs SqsParameters with a MessageGroupId")]
    }

    private static func errors(inExpressionOf transformer: StackValue) -> [TemplateError] {
        guard let template = transformer["InputTemplate"], let text = template.publicText, Expression.isExpression(text)
        else { return [] }
        if let paths = transformer["InputPathsMap"], paths.members?.isEmpty == false {
            return [paths.error("an expression takes no InputPathsMap: it reads the event as $events.Data")]
        }
        do {
            _ = try Expression(template: text)
            return []
        } catch {
            return [template.error("the expression is not valid: \(error)")]
        }
    }

    private static func isID(_ text: String) -> Bool {
        (1...64).contains(text.utf8.count)
            && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-_.".contains($0)) }
    }

    /// Nil if a policy denies the call, and `mayBeDenied`.
    func read(mayBeDenied: Bool) throws(CallFailure) -> [JSONValue]? {
        do throws(CallFailure) {
            return try caller.list(.events, "ListTargetsByRule", rule, items: "Targets")
        } catch {
            guard mayBeDenied, error.code == "AccessDeniedException" else { throw error }
            return nil
        }
    }

    func put(_ targets: [JSONValue]) throws(CallFailure) {
        try send("PutTargets", "Targets", targets.map { .object($0.object?.withoutBlanks ?? [:]) })
    }

    func remove(_ targets: [JSONValue]) throws(CallFailure) {
        try send("RemoveTargets", "Ids", targets.map { .string(Self.id($0)) })
    }

    /// Puts the wanted targets, and returns the obsolete ones that are still there.
    func put(_ change: Change) throws(CallFailure) -> [JSONValue] {
        var obsolete: [JSONValue] = change.obsolete
        guard try !tryPutting(change.kept + change.added, hasObsolete: !obsolete.isEmpty) else { return obsolete }
        // The rule's quota has no place for both. Targets are exchanged one by one, and those that only get another id go last.
        try put(change.kept)
        for (index, target) in change.added.enumerated() {
            while try !tryPutting([target], hasObsolete: !obsolete.isEmpty) {
                let needed: [JSONValue?] = change.added[index...].map { $0.object?["Arn"] }
                let spare: Int? =
                    obsolete.firstIndex { !needed.contains($0.object?["Arn"]) }
                    ?? obsolete.firstIndex { $0.object?["Arn"] == target.object?["Arn"] }
                try remove([obsolete.remove(at: spare ?? 0)])
            }
        }
        return obsolete
    }

    /// False if the rule is full, and could do without one of its targets.
    private func tryPutting(_ targets: [JSONValue], hasObsolete: Bool) throws(CallFailure) -> Bool {
        do throws(CallFailure) {
            try put(targets)
            return true
        } catch {
            guard hasObsolete, error.code == "LimitExceededException" else { throw error }
            guard acceptsGaps else {
                let remedy: String = "Give a new target the Id of one that it replaces, or add --accept-risks."
                throw CallFailure(
                    .refused,
                    code: error.code,
                    "The rule has no capacity for both its former and its new targets, so events would miss one. \(remedy)"
                )
            }
            return false
        }
    }

    /// These operations can succeed and still have failed for an entry.
    private func send(_ operation: String, _ field: String, _ entries: [JSONValue]) throws(CallFailure) {
        for start in stride(from: 0, to: entries.count, by: Self.batchSize) {
            var input: JSONObject = rule
            input[field] = .array(Array(entries[start...].prefix(Self.batchSize)))
            guard let failed = try caller.call(.events, operation, input)["FailedEntries"]?.array?.first?.object else {
                continue
            }
            let id: String = failed["TargetId"]?.string ?? ""
            let message: String = failed["ErrorMessage"]?.string ?? ""
            throw CallFailure(
                .uncertain,
                code: failed["ErrorCode"]?.string ?? "",
                "\(operation) failed for \(id): \(message)"
            )
        }
    }
}

extension RuleTargets {
    /// What an update does to the targets. Those of others are in none of the lists.
    struct Change {
        /// The wanted targets whose ids the rule has.
        var kept: [JSONValue] = []
        var added: [JSONValue] = []
        var obsolete: [JSONValue] = []

        init(of live: JSONObject, from former: JSONObject, to wanted: JSONObject) throws(CallFailure) {
            let present: [JSONValue] = live["Targets"]?.array ?? []
            let own: [JSONValue] = former["Targets"]?.array ?? []
            let targets: [JSONValue] = wanted["Targets"]?.array ?? []
            for target in targets {
                guard let found = RuleTargets.counterpart(of: target, in: present) else {
                    added.append(target)
                    continue
                }
                guard RuleTargets.counterpart(of: target, in: own) != nil || RuleTargets.shape.matches(found, target)
                else {
                    throw CallFailure(
                        .conflict,
                        "The rule has a target \(RuleTargets.id(target)) that the stack has not added."
                    )
                }
                kept.append(target)
            }
            // The id alone does not tell: the rollback of an update that found an id taken names the target of another.
            obsolete = present.filter { target in
                guard RuleTargets.counterpart(of: target, in: targets) == nil,
                    let made = RuleTargets.counterpart(of: target, in: own)
                else { return false }
                return PropertyShape.text.matches(target.object?["Arn"], made.object?["Arn"])
            }
        }
    }
}
