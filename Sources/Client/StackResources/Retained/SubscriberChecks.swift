import EventModel
import EventPattern
import Expressions
import SansIO
import StackTemplates
import TemplateTree

/// Finds what every node would refuse in a subscriber. It passes over secrets and unknown values.
struct SubscriberChecks {
    private static let maximumFilterBytes: Int = 4_096

    let properties: StackValue
    let site: ResourceSite

    private var invocation: StackValue? { properties["InvokeConfiguration"] }
    private var target: ARN? { TargetChecks.arn(invocation?["TargetArn"]) }

    var errors: [TemplateError] {
        var errors: [TemplateError] = RetainedKind.errors(inLabelsOf: properties)
        errors += RetainedKind.errors(inBusARN: properties["EventBusArn"])
        errors += invocation?.secrecyErrors(in: ["TargetArn"]) ?? []
        errors += targetErrors + parameterErrors + transformerErrors + filterErrors + startErrors
        if let level = properties["LogConfiguration"]?["Level"], let text = level.publicText, text != "OFF" {
            errors.append(level.error("Busbar has no logs of subscribers. Set Level to OFF, or skip LogConfiguration"))
        }
        if let letters = properties["OnFailureConfiguration"]?["Arn"], let queue = TargetChecks.arn(letters),
            queue.service != "sqs" || !isOwn(queue)
        {
            errors.append(letters.error("OnFailureConfiguration.Arn must be a queue of the stack's account and region"))
        }
        return errors
    }

    private func isOwn(_ arn: ARN) -> Bool { arn.account == site.account && arn.region == site.region }

    private var targetErrors: [TemplateError] {
        guard let value = invocation?["TargetArn"], let text = value.publicText else { return [] }
        if text.contains(":aws-sdk:") { return [value.error("Busbar has no universal targets for subscribers")] }
        if text == properties["EventBusArn"]?.publicText {
            return [value.error("the target of a subscriber cannot be its own bus")]
        }
        return TargetChecks.errors(inARN: value, as: "the target of a subscriber", services: TargetChecks.services)
    }

    private var parameterErrors: [TemplateError] {
        let isEndpoint: Bool = target?.resource.hasBytePrefix("api-destination/") == true
        let blocks: KeyValuePairs<String, [String]> = [
            "EventBusV2Parameters": target?.retainedBusName == nil ? [] : ["events"],
            "HttpParameters": isEndpoint ? ["events"] : [], "KinesisParameters": ["kinesis"],
            "LambdaParameters": ["lambda"], "SnsParameters": ["sns"], "SqsParameters": ["sqs"],
            "StepFunctionsParameters": ["states"],
        ]
        return blocks.flatMap { (name: String, services: [String]) -> [TemplateError] in
            TargetChecks.errors(inParameters: name, of: invocation, target: target, services: services)
                + Self.errors(inExpressionsOf: invocation?[name])
        }
    }

    private var transformerErrors: [TemplateError] {
        guard let transformer = properties["Transformer"], transformer.isKnown, !transformer.containsSecret else {
            return []
        }
        let type: String = transformer["Type"]?.text ?? "RAW"
        let expression: StackValue? = transformer["JsonataConfiguration"]?["Expression"]
        if (type == "JSONATA") != (expression != nil) {
            return [transformer.error("JsonataConfiguration is needed for the Type JSONATA, and only for it")]
        }
        if type != "RAW", target?.resource.hasBytePrefix("event-bus/") == true {
            return [transformer.error("a classic bus as the target needs the transformer RAW")]
        }
        if let expression, !Expression.isExpression(expression.text ?? "") {
            return [expression.error("Expression must be enclosed in {% and %}")]
        }
        return Self.errors(inExpressionsOf: expression)
    }

    private static func errors(inExpressionsOf value: StackValue?) -> [TemplateError] {
        guard let value, !value.isSecret else { return [] }
        guard let text = value.text else { return value.children.flatMap { errors(inExpressionsOf: $0) } }
        guard Expression.isExpression(text) else { return [] }
        do {
            _ = try Expression(template: text)
            return []
        } catch {
            return [value.error("the expression is not valid: \(error)")]
        }
    }

    private var filterErrors: [TemplateError] {
        guard let list = properties["FilterConfiguration"]?["Filters"], let filters = list.list else { return [] }
        var errors: [TemplateError] = filters.flatMap(Self.errors(inFilter:))
        let scopes: [TextKey] = filters.compactMap { $0["Scope"]?.publicText }.map { TextKey($0) }
        if Set(scopes).count < scopes.count { errors.append(list.error("two filters have the same Scope")) }
        if filters.reduce(0, { $0 + ($1["Pattern"]?.publicText?.utf8.count ?? 0) }) > Self.maximumFilterBytes {
            errors.append(list.error("the patterns can have \(Self.maximumFilterBytes) bytes together"))
        }
        return errors
    }

    private static func errors(inFilter filter: StackValue) -> [TemplateError] {
        guard let value = filter["Pattern"], let text = value.publicText else { return [] }
        let pattern: Pattern
        do throws(PatternError) {
            pattern = try Pattern.parse(text, mode: .new, work: .ownerless)
        } catch {
            return [value.error(error.message)]
        }
        for alternative in pattern.conditions.flatMap(\.alternatives) {
            switch alternative {
            case .wildcard, .anythingBut(.wildcards): return [value.error("a filter cannot have wildcards")]
            default: continue
            }
        }
        guard filter["Scope"]?.publicText == "METADATA", let object = JSONObject(untrusted: Array(text.utf8)),
            !object.members.allSatisfy({ $0.value.array?.allSatisfy { $0.string != nil } == true })
        else { return [] }
        return [value.error("a filter of METADATA can have only lists of strings")]
    }

    private var startErrors: [TemplateError] {
        let position: StackValue? = properties["StartingPosition"]
        let point: StackValue? = properties["PointInTimeConfiguration"]
        guard position?.isKnown != false, point?.isKnown != false else { return [] }
        guard (position?.text == "POINT_IN_TIME") == (point?.json?.isBlank == false) else {
            let message: String = "PointInTimeConfiguration is needed for the StartingPosition POINT_IN_TIME"
            return [(point ?? position ?? properties).error("\(message), and only for it")]
        }
        guard let point, let fields = point.json?.object else { return [] }
        guard (fields["PointType"] == "TIMESTAMP") == (fields["StartingPoint"] != nil) else {
            return [point.error("StartingPoint is needed for the PointType TIMESTAMP, and only for it")]
        }
        guard (fields["PointType"] == "SEQUENCE") == (fields["StartingSequence"] != nil) else {
            return [point.error("StartingSequence is needed for the PointType SEQUENCE, and only for it")]
        }
        guard let start = fields["StartingPoint"]?.integer, let end = fields["EndPoint"]?.integer, end <= start else {
            return []
        }
        return [point.error("EndPoint must be after StartingPoint")]
    }
}
