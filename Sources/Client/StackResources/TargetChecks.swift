import EventModel
import EventPattern
import SansIO
import Schedules
import StackTemplates
import TemplateTree

/// What rules, schedules and pipes have in common. The checks find what every node would refuse, and pass over secrets.
enum TargetChecks {
    static let services: [String] = ["events", "firehose", "kinesis", "lambda", "logs", "sns", "sqs", "states"]

    static let deadLetters: PropertyRule = PropertyRule("DeadLetterConfig", .object([PropertyRule("Arn")]))

    static let retries: PropertyRule = PropertyRule(
        "RetryPolicy",
        .object([
            PropertyRule("MaximumEventAgeInSeconds", .integer, default: 86_400, allowed: .range(60...86_400)),
            PropertyRule("MaximumRetryAttempts", .integer, default: 185, allowed: .range(0...185)),
        ])
    )

    static let http: PropertyRule = PropertyRule(
        "HttpParameters",
        .object([
            PropertyRule("HeaderParameters", .map(.text)),
            PropertyRule("PathParameterValues", .list(.text)),
            PropertyRule("QueryStringParameters", .map(.text)),
        ])
    )

    /// The parameters of kinds of targets that Busbar does not have.
    static func lacking(_ names: String...) -> [PropertyRule] {
        names.map { PropertyRule($0, .unsupported("Busbar has no such targets")) }
    }

    static func arn(_ value: StackValue?) -> ARN? { value?.publicText.flatMap { ARN($0) } }

    /// Refuses a text that is no ARN of one of the services. `role` is such as "a target of a rule".
    static func errors(inARN value: StackValue?, as role: String, services: [String]) -> [TemplateError] {
        guard let value, let text = value.publicText else { return [] }
        guard let arn = ARN.ofResource(text) else { return [value.error("\(role) must be an ARN")] }
        guard !services.contains(arn.service) else { return [] }
        let list: String = services.joined(separator: ", ")
        return [value.error("Busbar does not support \(arn.service.prefix(40)) as \(role), only \(list)")]
    }

    /// Refuses parameters for another kind of target, which would have no effect.
    static func errors(inParameters name: String, of holder: StackValue?, target: ARN?, services: [String])
        -> [TemplateError]
    {
        guard let value = holder?[name], value.json?.isBlank != true, let target, !services.contains(target.service)
        else { return [] }
        return [value.error("\(name) does not apply to a target of \(target.service.prefix(40))")]
    }

    static func errors(inHeaderName name: String?, at value: StackValue) -> [TemplateError] {
        guard let name, !HTTPField.isName(name) else { return [] }
        return [value.error("'\(name.prefix(80))' is not the name of an HTTP header")]
    }

    static func errors(inPattern value: StackValue?) -> [TemplateError] {
        guard let value, !value.containsSecret, let pattern = value.json else { return [] }
        do throws(PatternError) {
            _ = try Pattern.parse(pattern.string ?? pattern.text, mode: .new, work: .ownerless)
            return []
        } catch {
            return [value.error(error.message)]
        }
    }

    static func errors(inSchedule value: StackValue?, dialect: ScheduleDialect, onDefaultBus: Bool = true)
        -> [TemplateError]
    {
        guard let value, let text = value.publicText, !text.isEmpty else { return [] }
        do throws(ScheduleError) {
            _ = try ScheduleExpression(text, dialect: dialect, onDefaultBus: onDefaultBus)
            return []
        } catch {
            return [value.error("ScheduleExpression is not valid: \(error.description)")]
        }
    }
}
